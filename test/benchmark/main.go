// Command benchmark compares Ebb with a plain worker pool on one machine and prints a table.
//
// Both receive the same orders from one load generator, with a fresh PostgreSQL server and API
// process for each run. Because machine speed varies over time, the runs alternate, and the result
// is the ratio of the medians rather than the absolute numbers.
//
// After each run, the program's tables are compared with the API's counts. A mismatch fails the
// benchmark; poor performance does not.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/ebbline/ebb/embedded/pgserver"
)

func main() {
	pgserver.MaybeSupervise()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	run := benchmark
	if os.Getenv(apiEnv) != "" {
		run = serveAPI
	}
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "benchmark:", err)
		os.Exit(1)
	}
}

func benchmark(ctx context.Context) (err error) {
	rounds := flag.Int("rounds", 3, "number of runs per program")
	file := flag.String("json", "", "also write the report to `file` as JSON")
	quick := flag.Bool("quick", false, "run one short round as a smoke test; results are not meaningful")
	flag.Parse()
	if flag.NArg() > 0 || *rounds < 1 {
		return errors.New("usage: benchmark [--rounds N] [--json FILE] [--quick]; N must be at least 1")
	}
	window := 8 * time.Second
	if *quick {
		*rounds, window = 1, 1500*time.Millisecond
	}

	dir, err := os.MkdirTemp("", "ebb-benchmark-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	binary := filepath.Join(dir, "ebb")
	if err := buildEbb(ctx, binary); err != nil {
		return err
	}
	ebb := func(ctx context.Context, h host) (program, error) { return startEbb(ctx, binary, h) }
	r := &report{At: time.Now().UTC(), Quick: *quick, WindowSeconds: window.Seconds()}
	for n := range *rounds {
		var next round
		for _, p := range []struct {
			name   string
			start  func(context.Context, host) (program, error)
			result *result
		}{{"Ebb", ebb, &next.Ebb}, {"plain pool", startPool, &next.Pool}} {
			slog.Info("measuring", "program", p.name, "round", n+1, "of", *rounds)
			if *p.result, err = measure(ctx, p.start, window); err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
		}
		r.Rounds = append(r.Rounds, next)
	}
	if *file != "" {
		if err := r.save(*file); err != nil {
			return err
		}
	}
	return r.print(os.Stdout)
}
