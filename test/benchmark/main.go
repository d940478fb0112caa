// Command benchmark runs load scenarios against the ebb binary and prints the results next to their
// targets. It must run in this module's root directory.
//
//	benchmark [flags] [SCENARIO... | all]
//
// Every run gets a fresh PostgreSQL server, and ends by comparing Ebb's tables with the ledger of the
// API that it called. A mismatch or a missed requirement fails the command; a missed performance
// target does not.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/ebbline/ebb/internal/embedded/pgserver"
)

// repository is the path of the enclosing repository.
const repository = "../.."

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

// options holds the command line.
type options struct {
	scenarios        []scenario
	rounds           int
	quick, list      bool
	json             string
	ebb              string // absolute path of a binary, or "" to build one
	baselineRevision string
	apiLatency       time.Duration
	// warmUp and window are the lengths of the phases of a run in containers.
	warmUp, window time.Duration

	// These are set by prepareVersions. baseline may be nil.
	current  version
	baseline *version
}

func parseOptions(args []string) (o options, err error) {
	flags := flag.NewFlagSet("benchmark", flag.ExitOnError)
	flags.BoolVar(&o.list, "list", false, "list the scenarios and exit")
	flags.BoolVar(&o.quick, "quick", false, "run scaled-down scenarios as a smoke test; performance figures are not meaningful")
	flags.IntVar(&o.rounds, "rounds", 3, "number of runs per scenario; with --quick, the default is 1")
	flags.StringVar(&o.json, "json", "", "also write the report to `file` as JSON")
	flags.Func("ebb", "use the ebb binary at `path` instead of building one", binaryFlag(&o.ebb))
	flags.StringVar(&o.baselineRevision, "baseline", "", "alternate with the Git `revision`, which must have the same sample schema")
	flags.DurationVar(&o.apiLatency, "api-latency", defaultAPILatency, "response time of the sample's APIs")
	flags.DurationVar(&o.warmUp, "warm-up", 2*time.Minute, "time at full load before a run in containers is measured")
	flags.DurationVar(&o.window, "window", 20*time.Second, "time for which such a run is measured at each rate; tripled at the lowest")
	_ = flags.Parse(args) // exits on error
	if o.quick {
		o.rounds = 1
		o.warmUp = time.Second
		o.window = time.Second
		_ = flags.Parse(args) // restores the explicit values
	}
	o.scenarios, err = selectScenarios(flags.Args())
	if err != nil {
		return o, err
	}
	if o.rounds < 1 {
		return o, errors.New("--rounds must be at least 1")
	}
	hasBaseline := func(s scenario) bool { return slices.Contains(pairedScenarios, s.name) }
	if o.baselineRevision != "" && !slices.ContainsFunc(o.scenarios, hasBaseline) {
		return o, fmt.Errorf("--baseline applies only to the scenarios %s", strings.Join(pairedScenarios, ", "))
	}
	return o, nil
}

// binaryFlag parses the name of an executable into an absolute path.
func binaryFlag(path *string) func(string) error {
	return func(name string) (err error) {
		name, err = exec.LookPath(name)
		if err == nil {
			*path, err = filepath.Abs(name)
		}
		return err
	}
}

func benchmark(ctx context.Context) error {
	o, err := parseOptions(os.Args[1:])
	if err != nil {
		return err
	}
	if o.list {
		for _, s := range scenarios {
			fmt.Printf("%-16s %s\n", s.name, s.summary)
		}
		return nil
	}
	dir, err := os.MkdirTemp("", "ebb-benchmark-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if err := o.prepareVersions(ctx, dir); err != nil {
		return err
	}
	return runScenarios(ctx, o)
}

// runScenarios prints each scenario's results as it finishes. A failed scenario does not stop the
// others.
func runScenarios(ctx context.Context, o options) error {
	r := newReport(o)
	fmt.Print(r)
	var errs []error
	for _, s := range o.scenarios {
		b := &bench{options: o, result: &result{Scenario: s.name}}
		started := time.Now()
		var err error
		for n := 0; n < o.rounds && err == nil; n++ {
			slog.Info("measuring", "scenario", s.name, "round", n+1, "of", o.rounds)
			b.round = n
			err = s.run(ctx, b)
		}
		b.Seconds = time.Since(started).Seconds()
		if err := errors.Join(err, b.unmet()); err != nil {
			b.Error = err.Error()
			errs = append(errs, fmt.Errorf("%s: %w", s.name, err))
		}
		r.Results = append(r.Results, b.result)
		fmt.Print(b.result)
		if ctx.Err() != nil {
			break
		}
	}
	if o.json != "" {
		errs = append(errs, r.save(o.json))
	}
	return errors.Join(errs...)
}
