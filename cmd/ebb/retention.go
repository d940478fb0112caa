package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/ops/retention"
)

// retentionFlags holds the retention period flag.
type retentionFlags struct {
	Keep time.Duration `help:"Retention period for finished orders and their events, requests, responses and outbox rows. Expired orders cannot be compensated or replayed." default:"2160h"`
}

func (k retentionFlags) retentionConfig(pool *pgxpool.Pool, slot string, log *slog.Logger, outboxes ...string) retention.Config {
	return retention.Config{Pool: pool, Slot: slot, Outboxes: append(cdc.DefaultTables(), outboxes...), Keep: k.Keep, Logger: log}
}

type retentionCmd struct {
	connFlags
	retentionFlags
	outboxFlags
}

// outboxFlags names the outboxes and the slot that streams them.
type outboxFlags struct {
	slotFlag
	Outbox []string `help:"Additional outbox table to apply retention to." placeholder:"SCHEMA.TABLE"`
}

func (retentionCmd) Help() string {
	return `Immediately deletes data older than --keep and prints the row count for each table. Unfinished work and outbox rows that
the replication slot has not confirmed are retained. "ebb up" and "ebb monitor" do this automatically every hour. The
database role must own the tables.

Examples:

  ebb retention
  ebb retention --keep 720h --json`
}

func (c *retentionCmd) Run(e *env) error {
	if err := c.resolveAddrs(false, false); err != nil {
		return err
	}
	pool, err := e.dialer(c.connFlags).Pool(e.ctx, 2)
	if err != nil {
		return err
	}
	defer pool.Close()
	cleaner, err := retention.New(c.retentionConfig(pool, c.slot(c.connFlags), e.log, c.Outbox...))
	if err != nil {
		return cmderr.Usage(err)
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
