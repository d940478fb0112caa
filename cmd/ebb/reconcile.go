package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/reconcile"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/schemas"
)

type reconcileCmd struct {
	connFlags
	serverFlags
	slotFlag
	Since  time.Time     `help:"Compare outbox rows written since this time, such as ${times}. With --every, the time window moves forward on each run." default:"24h" placeholder:"TIME"`
	Wait   time.Duration `help:"Maximum time to wait for the replication slot to confirm the latest rows." default:"1m"`
	Source string        `help:"Compare only this source, and exit 1 if it cannot be compared." placeholder:"NAME"`
	Every  time.Duration `help:"Repeat at this interval and export metrics. Use 0 to run once." default:"0"`
}

func (reconcileCmd) Help() string {
	return `Verifies that every committed outbox row has a Kafka record. Lists any missing rows and exits 1, unless Kafka retention
explains their absence.

Ebb's own outbox and the table of each source are checked, except for rows that predate the source. A source is listed
as not compared if it is an external topic, deletes its rows, or has a connection string that is not set here. Such a
source fails the command only if you select it with --source.

Examples:

  ebb recover --dry-run
  ebb recover --dry-run --source booking
  ebb recover --dry-run --since 7d --json | jq -r '.missing[].eventId'
  ebb recover --dry-run --every 5m --since 1h --ops 127.0.0.1:8089`
}

func (c *reconcileCmd) Run(e *env) error {
	window := time.Since(c.Since)
	if window <= 0 || c.Every < 0 {
		return cmderr.Usage(errors.New("--since must be in the past and --every must not be negative"))
	}
	if err := c.resolveAddrs(true, false); err != nil {
		return err
	}
	env, err := e.dialer(c.withSlot(c.withPool(c.connFlags))).ConnectAll(e.ctx, 2)
	if err != nil {
		return err
	}
	defer env.Pool.Close()
	var decoder inbox.Decoder
	if len(c.Registry) > 0 {
		registry, err := e.registryClient(c.connFlags)
		if err != nil {
			return cmderr.Usage(err)
		}
		defer registry.Close()
		decoder = schemas.NewCodec(registry)
	}
	compare := func(ctx context.Context) (*reconcile.Report, error) {
		since := c.Since
		if c.Every > 0 {
			since = time.Now().Add(-window)
		}
		return reconcile.Run(ctx, reconcile.Config{Env: env, Source: c.Source, Decoder: decoder, Wait: c.Wait}, since)
	}
	if c.Every > 0 {
		return c.watch(e, env, compare)
	}
	report, err := compare(e.ctx)
	if err != nil {
		return e.dialer(c.connFlags).KafkaError(err)
	}
	if err := printOne(e, report, printReconcileReport); err != nil {
		return err
	}
	return c.failure(report)
}

// failure returns an error for each stream that has lost rows or should have been compared.
func (c *reconcileCmd) failure(report *reconcile.Report) error {
	lost := map[string]int{}
	for _, m := range report.Missing {
		if !m.Deleted {
			lost[m.Source]++
		}
	}
	var problems []error
	for _, source := range slices.Sorted(maps.Keys(lost)) {
		fix := "run " + suggest.RecoverSince(source, report.From).Code()
		if source == "" {
			fix = "stop all services, then " + fix
		}
		problems = append(problems, fmt.Errorf("%d rows are missing from Kafka: %s to republish them", lost[source], fix))
	}
	for _, s := range report.Skipped {
		if s.Failed || c.Source != "" {
			problems = append(problems, fmt.Errorf("source %s was not compared", s.Source))
		}
	}
	return errors.Join(problems...)
}

// maxPrintedRows is the maximum number of rows to print. It does not apply to --json.
const maxPrintedRows = 50

func printReconcileReport(w io.Writer, c *reconcile.Report) {
	fmt.Fprintf(w, "%d rows from %s to %s, %d records read\n", c.Rows, formatTime(c.From), formatTime(c.To), c.Records)
	scope := ""
	for _, s := range c.Skipped {
		fmt.Fprintf(w, "source %s was not compared: %s\n", s.Source, s.Reason)
		scope = " in the compared outboxes"
	}
	if len(c.Missing) == 0 {
		fmt.Fprintln(w, "no missing rows"+scope)
		return
	}
	rows := [][]string{}
	for _, m := range c.Missing[:min(maxPrintedRows, len(c.Missing))] {
		note := "lost"
		if m.Deleted {
			note = "past Kafka retention"
		}
		written := "unknown"
		if !m.CreatedAt.IsZero() {
			written = formatTime(m.CreatedAt)
		}
		rows = append(rows, []string{m.ID, m.Table, m.AggregateType + "/" + m.AggregateID, m.Type, written, note})
	}
	printTable(w, "missing rows", []string{"ID", "OUTBOX", "AGGREGATE", "TYPE", "WRITTEN", ""}, rows)
	if more := len(c.Missing) - maxPrintedRows; more > 0 {
		fmt.Fprintf(w, "and %d more; use --json to list all\n", more)
	}
	fmt.Fprintf(w, "%d missing, %d confirmed lost\n", len(c.Missing), c.Lost())
}

// watch runs the comparison periodically.
func (c *reconcileCmd) watch(e *env, env process.Env, compare func(context.Context) (*reconcile.Report, error)) error {
	var g lifecycle.Group
	ops := lifecycle.NewOps()
	ops.Check("postgres", env.Pool.Ping)
	run := services.Reconciler(ops, c.Every, compare, e.log)
	if err := c.serveOps(e, &g, ops); err != nil {
		return err
	}
	g.Add("reconcile", run)
	return e.runService("reconcile", env, &g, ops)
}
