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

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

// statusFlags holds the flags that locate the pipeline to inspect.
type statusFlags struct {
	connFlags
	slotFlag
}

// inspectConfig returns the configuration for a command's queries. Whoever runs a command has access
// to the database, and so counts as an admin.
func inspectConfig(env process.Env, store *sagastore.Store) inspect.StatusConfig {
	return inspect.StatusConfig{Env: env, Store: store, Admin: true}
}

// open opens the saga store and returns the configuration for reading the pipeline's status.
func (c *statusFlags) open(e *env) (*dial.Reader, inspect.StatusConfig, error) {
	if err := c.resolveAddrs(false, false); err != nil {
		return nil, inspect.StatusConfig{}, err
	}
	r, err := e.dialer(c.withSlot(c.connFlags)).Reader(e.ctx)
	if err != nil {
		return nil, inspect.StatusConfig{}, err
	}
	cfg := inspectConfig(r.Env, r.Store)
	if len(c.Brokers) > 0 {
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
	statusFlags
	connectFlags
	All          bool   `help:"Also check the setup, and list the checks that pass."`
	CDCRole      string `help:"Database role that streams the outboxes, if different from the role in --dsn." name:"cdc-role" env:"EBB_CDC_USER" placeholder:"ROLE"`
	Destinations string `help:"Directory of destination files." default:"${destinations}" type:"path"`
	Prune        bool   `help:"Stop reporting dead services that will not be restarted."`
	Watch        bool   `help:"Refresh every 2 seconds until interrupted, then exit 0. With --json, print one line per refresh." short:"w"`
}

func (statusCmd) Help() string {
	return `Groups blocked orders by destination and cause, showing their count, age, total value and a suggested command. It then
shows the status of each component and the order latency.

Also reports dead, frozen or unready services, stalled consumer backlogs, required or unfinished recoveries, and checks
that could not run. Exits 0 if there are no problems, 1 if there are any, and 3 if the database is unreachable.

Examples:

  ebb status
  ebb status --watch
  ebb status --json | jq -r '.problems[].next'`
}

func (c *statusCmd) Run(e *env) error {
	if c.All {
		return c.runAll(e)
	}
	r, cfg, err := c.open(e)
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
	if err := printOne(e, s, printStatus); err != nil || len(s.Problems) == 0 {
		return err
	}
	return fmt.Errorf("problems found: %d", len(s.Problems))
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

type whyCmd struct {
	statusFlags
	ID string `arg:"" help:"Aggregate (TYPE/ID or ID), customer, search, event or call ID, a client's Idempotency-Key, or an ID from a destination request or response."`
}

func (whyCmd) Help() string {
	return `Examples:

  ebb why 21
  ebb why booking/77
  ebb why customer-7
  ebb why CHARGE-1-2`
}

func (c *whyCmd) Run(e *env) error {
	r, cfg, err := c.open(e)
	if err != nil {
		return err
	}
	defer r.Close()
	a, err := inspect.Why(e.ctx, cfg, c.ID)
	if err != nil {
		return err
	}
	err = printOne(e, a, func(w io.Writer, a inspect.Explanation) {
		fmt.Fprintln(w, escape(a.Why))
		printLine(w, "  ", "next", a.Next)
		printLine(w, "  ", "event", a.Event)
		if a.AggregateID != "" {
			printLine(w, "  ", "more", suggest.ShowSaga(a.Ref()).String())
		}
		if len(a.Matches) > 1 {
			for _, m := range a.Matches {
				printLine(w, "  ", "match", m.Ref()+", "+m.Location())
			}
		}
		if a.Incomplete {
			printLine(w, "  ", "note", "the search reached its time or result limit, or lacks an encryption key; others may match too")
		}
	})
	if err == nil && a.Ambiguous() {
		return cmderr.Usage(fmt.Errorf("the ID is ambiguous; specify the type, as in %s", suggest.Why(a.Matches[0].Ref()).Code()))
	}
	return err
}
