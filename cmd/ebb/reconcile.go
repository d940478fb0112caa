package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/ops/reconcile"
)

type reconcileCmd struct {
	connFlags
	serverFlags
	slotFlag
	Since  time.Duration `help:"Maximum age of the outbox rows to compare." default:"24h"`
	Wait   time.Duration `help:"Maximum time to wait for the replication slot to confirm the latest rows." default:"1m"`
	Outbox []string      `help:"Outbox table that must be compared, even if it is not published." placeholder:"SCHEMA.TABLE"`
	Every  time.Duration `help:"Repeat at this interval and export metrics. Use 0 to run once." default:"0"`
}

func (reconcileCmd) Help() string {
	return `Verifies that every committed outbox row has a Kafka record. Lists any missing rows and exits 1, unless Kafka retention
explains their absence. Run "ebb recover --since TIME" to republish them with their original IDs.

All outboxes of the publication are checked. Those without the columns and UUIDv7 IDs of a producer/outbox table are
listed as not compared, which causes exit code 1 only if --outbox names them.

Examples:

  ebb reconcile
  ebb reconcile --since 168h --json | jq -r '.missing[].id'
  ebb reconcile --every 5m --since 1h --ops 127.0.0.1:8089`
}

func (c *reconcileCmd) Run(e *env) error {
	if c.Since <= 0 || c.Every < 0 {
		return cmderr.Usage(errors.New("--since must be positive and --every must not be negative"))
	}
	if err := c.resolveAddrs(true, false); err != nil {
		return err
	}
	kafka, err := e.checkKafka(c.connFlags)
	if err != nil {
		return err
	}
	pool, err := e.dialer(c.connFlags).Pool(e.ctx, 2)
	if err != nil {
		return err
	}
	defer pool.Close()
	compare := func(ctx context.Context) (*reconcile.Report, error) {
		return reconcile.Run(ctx, reconcile.Config{
			Pool: pool, Brokers: kafka.Brokers, KafkaOptions: kafka.Options, Slot: c.slot(c.connFlags),
			Outboxes: append(cdc.DefaultTables(), c.Outbox...),
			Wait:     c.Wait,
		}, time.Now().Add(-c.Since))
	}
	if c.Every > 0 {
		return c.watch(e, compare, pool.Ping)
	}
	report, err := compare(e.ctx)
	if err != nil {
		return e.dialer(c.connFlags).KafkaError(err)
	}
	if err := printOne(e, report, printReconcileReport); err != nil {
		return err
	}
	if n := report.Lost(); n > 0 {
		return fmt.Errorf("%d rows are missing from Kafka: stop all services, then run `ebb recover --since %s` to republish them", n, c.Since)
	}
	return nil
}

// maxPrintedRows is the maximum number of rows to print. It does not apply to --json.
const maxPrintedRows = 50

func printReconcileReport(w io.Writer, c *reconcile.Report) {
	fmt.Fprintf(w, "%d rows from %s to %s, %d records read\n", c.Rows, formatTime(c.From), formatTime(c.To), c.Records)
	scope := ""
	for _, s := range c.Skipped {
		fmt.Fprintf(w, "outbox %s was not compared: %s\n", s.Table, s.Reason)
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
		rows = append(rows, []string{m.ID.String(), m.Table, m.AggregateType + " " + m.AggregateID, m.Type, formatTime(m.CreatedAt), note})
	}
	printTable(w, "missing rows", []string{"ID", "OUTBOX", "AGGREGATE", "TYPE", "WRITTEN", ""}, rows)
	if more := len(c.Missing) - maxPrintedRows; more > 0 {
		fmt.Fprintf(w, "and %d more; use --json to list all\n", more)
	}
	fmt.Fprintf(w, "%d missing, %d confirmed lost\n", len(c.Missing), c.Lost())
}

// watch runs the comparison periodically.
func (c *reconcileCmd) watch(e *env, compare func(context.Context) (*reconcile.Report, error), ping func(context.Context) error) error {
	var g lifecycle.Group
	ops := lifecycle.NewOps()
	ops.Check("postgres", ping)
	run := services.Reconciler(ops, c.Every, compare, e.log)
	if err := c.serveOps(e, &g, ops); err != nil {
		return err
	}
	g.Add("reconcile", run)
	return e.runService("reconcile", c.DSN, &g, ops)
}
