package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/ops/reconcile"
)

type reconcileCmd struct {
	where
	served
	slotFlag
	Since  time.Duration `help:"Maximum age of the outbox rows to compare." default:"24h"`
	Wait   time.Duration `help:"Maximum time to wait for the replication slot to confirm the latest rows." default:"1m"`
	Outbox []string      `help:"Additional outbox table to compare." placeholder:"SCHEMA.TABLE"`
	Every  time.Duration `help:"Repeat at this interval and export metrics. Use 0 to run once." default:"0"`
}

func (reconcileCmd) Help() string {
	return `Verifies that every committed outbox row has a Kafka record. Lists any missing rows and exits 1, unless Kafka retention
explains their absence. Run "ebb recover --since TIME" to republish them with their original IDs.

Examples:

  ebb reconcile
  ebb reconcile --since 168h --json | jq -r '.missing[].id'
  ebb reconcile --every 5m --since 1h --ops 127.0.0.1:8089`
}

func (c *reconcileCmd) Run(e *env) error {
	if c.Since <= 0 || c.Every < 0 {
		return &usageError{errors.New("--since must be above zero, and --every must not be negative")}
	}
	if err := c.fill(true, false); err != nil {
		return err
	}
	at, err := e.checkKafka(c.where)
	if err != nil {
		return err
	}
	pool, err := e.connect(c.where, 2)
	if err != nil {
		return err
	}
	defer pool.Close()
	compare := func(ctx context.Context) (*reconcile.Report, error) {
		return reconcile.Run(ctx, reconcile.Config{
			Pool: pool, Brokers: at.Brokers, KafkaOptions: at.Options, Slot: c.slot(c.where), Outboxes: append([]string{"orders.outbox", "ebb.outbox"}, c.Outbox...),
			Wait: c.Wait,
		}, time.Now().Add(-c.Since))
	}
	if c.Every > 0 {
		return c.watch(e, compare, pool.Ping)
	}
	report, err := compare(e.ctx)
	if err != nil {
		return c.kafkaAway(err)
	}
	if err := one(e, report, printCompared); err != nil {
		return err
	}
	if n := lost(report); n > 0 {
		return fmt.Errorf("%d rows are missing in Kafka: stop every role, then `ebb recover --since %s` publishes them", n, c.Since)
	}
	return nil
}

// lost counts the missing rows that Kafka retention cannot explain.
func lost(report *reconcile.Report) (n int) {
	for _, m := range report.Missing {
		if !m.Deleted {
			n++
		}
	}
	return n
}

// shownRows is the maximum number of rows to print. It does not apply to --json.
const shownRows = 50

func printCompared(w io.Writer, c *reconcile.Report) {
	fmt.Fprintf(w, "%d rows from %s to %s, %d records read\n", c.Rows, stamp(c.From), stamp(c.To), c.Records)
	if len(c.Missing) == 0 {
		fmt.Fprintln(w, "nothing is missing")
		return
	}
	rows := [][]string{}
	for _, m := range c.Missing[:min(shownRows, len(c.Missing))] {
		note := "lost"
		if m.Deleted {
			note = "older than what Kafka keeps"
		}
		rows = append(rows, []string{m.ID.String(), m.Table, m.AggregateType + " " + m.AggregateID, m.Type, stamp(m.CreatedAt), note})
	}
	table(w, "missing rows", []string{"ID", "OUTBOX", "AGGREGATE", "TYPE", "WRITTEN", ""}, rows)
	if more := len(c.Missing) - shownRows; more > 0 {
		fmt.Fprintf(w, "and %d more: --json has all\n", more)
	}
	fmt.Fprintf(w, "%d missing, %d of them lost for certain\n", len(c.Missing), lost(c))
}

// watch runs the comparison periodically.
func (c *reconcileCmd) watch(e *env, compare func(context.Context) (*reconcile.Report, error), ping func(context.Context) error) error {
	var g lifecycle.Group
	ops := lifecycle.NewOps()
	ops.Check("postgres", ping)
	missing := prometheus.NewGauge(prometheus.GaugeOpts{Name: "ebb_reconcile_missing", Help: "Committed rows of the window that are not in Kafka."})
	ops.Registry.MustRegister(missing)
	var failure atomic.Pointer[error] // error from the latest comparison
	failure.Store(new(error))
	ops.Check("comparison", func(context.Context) error { return *failure.Load() })
	if err := c.serve(e, &g, ops); err != nil {
		return err
	}
	g.Add("reconcile", func(ctx context.Context) error {
		every(ctx, c.Every, func() {
			report, err := compare(ctx)
			failure.Store(&err)
			switch {
			case ctx.Err() != nil:
			case err != nil:
				e.log.WarnContext(ctx, "the outboxes were not compared with Kafka", "error", err)
			default:
				n := lost(report)
				missing.Set(float64(n))
				if n > 0 {
					e.log.ErrorContext(ctx, "rows are missing in Kafka: ebb reconcile lists them", "missing", n, "rows", report.Rows, "first", report.Missing[0].ID)
				}
			}
		})
		return nil
	})
	return e.runService("reconcile", c.DSN, &g, ops)
}
