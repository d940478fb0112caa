package main

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/retention"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// retentionFlags holds the retention period flag.
type retentionFlags struct {
	Keep time.Duration `help:"Retention period for finished aggregates and their events, requests, responses and outbox rows. Expired aggregates cannot be undone or replayed. A source file can extend it." default:"90d" env:"EBB_KEEP"`
}

type retentionCmd struct {
	kafkaFlags
	retentionFlags
	slotFlag
}

func (retentionCmd) Help() string {
	return `Immediately deletes data older than --keep and prints the row count for each table. Unfinished work and outbox rows that
the replication slot has not confirmed are retained. The monitor does this automatically every hour. The
database role must own the tables.

Rows of ebb.outbox are deleted sooner if Ebb's topics have a shorter retention. Without broker addresses, only --keep
applies.

Examples:

  ebb admin retention
  ebb admin retention --keep 30d --json`
}

func (c *retentionCmd) Run(e *env) error {
	conn := c.conn()
	if err := conn.resolveAddrs(false); err != nil {
		return err
	}
	env, err := e.dialer(c.withSlot(conn)).Connect(e.ctx, 2)
	if err != nil {
		return err
	}
	defer env.Pool.Close()
	if err := checkOrders(e.ctx, env); err != nil {
		return err
	}
	cleaner, err := retention.New(retention.Config{Env: env, Keep: c.Keep})
	if err != nil {
		return cmderr.Usage(err)
	}
	by := e.auditInfo("older than " + yamlfile.FormatDuration(c.Keep))
	if err := sagastore.RecordAction(e.ctx, env.Pool, "delete", "expired data", by); err != nil {
		return err
	}
	outcomes, err := cleaner.Run(e.ctx)
	return errors.Join(printList(e, outcomes, printOutcomes), err)
}

func printOutcomes(w io.Writer, outcomes []retention.Outcome) {
	rows := make([][]string, len(outcomes))
	for i, o := range outcomes {
		rows[i] = []string{o.Table, string(o.Action), strconv.FormatInt(o.Rows, 10), orDash(o.Reason)}
	}
	if len(rows) == 0 {
		fmt.Fprintln(w, "no expired data")
		return
	}
	printTable(w, "tables", []string{"TABLE", "ACTION", "ROWS", "REASON"}, rows)
}
