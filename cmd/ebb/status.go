package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

// inspectConfig returns the configuration for a command's queries. Whoever runs a command has access
// to the database, and so counts as an admin.
func inspectConfig(env process.Env, store *sagastore.Store) inspect.StatusConfig {
	return inspect.StatusConfig{Env: env, Store: store, Admin: true}
}

// openStatus opens the saga store and returns the configuration for reading the pipeline's status.
func (e *env) openStatus(ctx context.Context, w connFlags) (*dial.Reader, inspect.StatusConfig, error) {
	if err := w.resolveAddrs(false, false); err != nil {
		return nil, inspect.StatusConfig{}, err
	}
	r, err := e.dialer(w).Reader(ctx)
	if err != nil {
		return nil, inspect.StatusConfig{}, err
	}
	cfg := inspectConfig(r.Env, r.Store)
	if len(w.Brokers) > 0 {
		r.KafkaClient, err = r.Kafka.NewMetadataClient()
		if err != nil {
			r.Close()
			return nil, cfg, err
		}
		cfg.KafkaClient = r.KafkaClient
		cfg.Identity = services.IdentityCheck(r.Env)
	}
	return r, cfg, nil
}

type statusCmd struct {
	connFlags
	slotFlag
	connectFlags
	All          bool   `help:"Also check the setup, and list the checks that pass." xor:"prune,watch"`
	CDCRole      string `help:"With --all, the database role that streams the outboxes, if different from the role in --dsn." name:"cdc-role" env:"EBB_CDC_USER" placeholder:"ROLE"`
	Destinations string `help:"With --all, the directory of destination files." env:"EBB_DESTINATIONS" default:"${destinations}" type:"path"`
	Prune        bool   `help:"Stop reporting dead services that will not be restarted." xor:"prune"`
	Watch        bool   `help:"Refresh every 2 seconds until interrupted, then exit 0. With --json, print one line per refresh." short:"w" xor:"watch"`
}

func (statusCmd) Help() string {
	return `Groups blocked aggregates by destination and cause, showing their count, age, total value and a suggested command. It then
shows the status of each component and the saga latency.

Also reports dead, frozen or unready services, stalled consumer backlogs, required or unfinished recoveries, and checks
that could not run. Exits 0 if there are no problems, 1 if there are any, and 3 if the database is unreachable.

With --all, it also runs read-only checks on the database (publication, replication slot and outboxes), Kafka and its
topics, the schema registry, Kafka Connect and the destination files. It lists each finding with an ID, a level (ok,
warn, error or skip) and a suggested fix. Components without an address are skipped. Every problem is an error, and so
is a check that cannot run. Warnings do not affect the exit code.

Examples:

  ebb status
  ebb status --all --connect http://127.0.0.1:8083 --cdc-role cdc
  ebb status --watch
  ebb status --json | jq -r '.problems[].next'`
}

func (c *statusCmd) Run(e *env, command *kong.Context) error {
	if c.All {
		return c.runAll(e)
	}
	for _, p := range command.Path { // unlike the environment, which all commands share
		if p.Flag != nil && slices.Contains([]string{"connect", "name", "cdc-role", "destinations"}, p.Flag.Name) {
			return cmderr.Usage(fmt.Errorf("--%s requires --all", p.Flag.Name))
		}
	}
	r, cfg, err := e.openStatus(e.ctx, c.withSlot(c.connFlags))
	if err != nil {
		return err
	}
	defer r.Close()
	if c.Prune {
		ctx, cancel := context.WithTimeout(e.ctx, dial.Timeout)
		defer cancel()
		if err := heartbeat.Prune(ctx, r.Pool); err != nil {
			return err
		}
	}
	if c.Watch {
		return watchStatus(e, 2*time.Second, func() (inspect.Status, error) { return readStatus(e.ctx, cfg) })
	}
	s, err := readStatus(e.ctx, cfg)
	if err != nil {
		return err
	}
	if err := printOne(e, s, printStatus); err != nil {
		return err
	}
	if len(s.Problems) > 0 {
		return fmt.Errorf("problems found: %d", len(s.Problems))
	}
	return nil
}

func readStatus(ctx context.Context, cfg inspect.StatusConfig) (inspect.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, dial.Timeout)
	defer cancel()
	s, err := inspect.ReadStatus(ctx, cfg)
	if errors.Is(err, context.DeadlineExceeded) {
		err = cmderr.Unreachable(fmt.Errorf("the database did not respond within %s: %w", dial.Timeout, err))
	}
	return s, err
}

// watchStatus prints the status at each interval until the command is interrupted. It reports a
// failed read and continues, because operators watch the status during outages.
func watchStatus(e *env, interval time.Duration, read func() (inspect.Status, error)) error {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		s, err := read()
		if e.ctx.Err() != nil {
			return nil
		}
		if e.live {
			fmt.Fprint(e.stdout, clearScreen)
		}
		if err != nil {
			e.fail(err)
		} else if err := printOne(e, s, printWatchedStatus); err != nil {
			return err
		}
		select {
		case <-ticker.C:
		case <-e.ctx.Done():
			return nil
		}
	}
}

func printWatchedStatus(w io.Writer, s inspect.Status) {
	fmt.Fprintf(w, "status at %s\n\n", formatTime(s.CheckedAt))
	printStatus(w, s)
	fmt.Fprintln(w)
}

func printStatus(w io.Writer, s inspect.Status) {
	for _, p := range s.Problems {
		what := p.What
		for _, currency := range slices.Sorted(maps.Keys(p.Amounts)) {
			what += ", " + p.Amounts[currency] + " " + currency
		}
		if p.UnknownAmounts > 0 {
			what += fmt.Sprintf(", %d with unknown amount", p.UnknownAmounts)
		}
		fmt.Fprintf(w, "%s\n  next: %s\n", escape(what), escape(p.Next))
	}
	if len(s.Problems) == 0 {
		fmt.Fprintln(w, "no problems found")
	}
	fmt.Fprintln(w)
	for _, p := range s.Pipeline {
		fmt.Fprintf(w, "%-13s %s\n", p.Name, p.State)
	}
	destinations := make([]string, len(s.Destinations))
	for i, p := range s.Destinations {
		destinations[i] = destinationState(p)
	}
	fmt.Fprintf(w, "destinations  %s\n", orDash(strings.Join(destinations, ", ")))
	o := s.Sagas
	summary := fmt.Sprintf("%d open, none finished in the last hour", o.Open)
	if o.Finished > 0 {
		summary = fmt.Sprintf("%d open, %d finished since %s (%.3g per second, %d compensated)",
			o.Open, o.Finished, formatTime(o.Since), o.PerSecond, o.Compensated)
	}
	if o.P99 > 0 {
		summary += fmt.Sprintf(", p50 %s, p99 %s", seconds(o.Median), seconds(o.P99))
	}
	if o.OldestSince != nil {
		summary += fmt.Sprintf("; oldest open %s is %s, since %s", o.OldestAggregate, escape(o.Oldest), formatTime(*o.OldestSince))
	}
	fmt.Fprintf(w, "sagas         %s\n", summary)
}

func destinationState(p inspect.DestinationState) string {
	if text := p.Summary(); text != "ok" {
		return p.Name + " (" + text + ")"
	}
	return p.Name
}

func seconds(s float64) time.Duration { return roundMillis(time.Duration(s * float64(time.Second))) }
