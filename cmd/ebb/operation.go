package main

import (
	"fmt"
	"io"
	"strconv"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/saga/sagastore"
)

type operationCmd struct {
	List   operationListCmd   `cmd:"" help:"List bulk operations, most recent first."`
	Show   operationShowCmd   `cmd:"" help:"Show an operation's progress, blockers, and failed or skipped items."`
	Pause  operationPauseCmd  `cmd:"" help:"Pause an operation. No more items start until it is resumed."`
	Resume operationResumeCmd `cmd:"" help:"Resume a paused operation."`
	Stop   operationStopCmd   `cmd:"" help:"Stop an operation. Items in progress finish, and the rest are skipped."`
}

type operationListCmd struct {
	connFlags
	Limit int `help:"Maximum number of operations to list." default:"20"`
}

func (operationListCmd) Help() string {
	return `Example:

  ebb operation list`
}

func (c *operationListCmd) Run(e *env) error {
	r, err := e.openReader(c.connFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	all, err := bulk.List(e.ctx, r.Pool, c.Limit)
	if err != nil {
		return err
	}
	return printList(e, all, printOperations)
}

func printOperations(w io.Writer, all []bulk.Operation) {
	rows := make([][]string, len(all))
	for i, o := range all {
		rows[i] = []string{strconv.FormatInt(o.ID, 10), o.Action, string(o.State), strconv.Itoa(o.Items)}
		for _, n := range []int{o.Pending, o.Released, o.Succeeded, o.Failed, o.Skipped} {
			rows[i] = append(rows[i], strconv.Itoa(n))
		}
		rows[i] = append(rows[i], formatTime(o.CreatedAt), o.Who, o.Selection)
	}
	printTable(w, "operations", []string{
		"ID", "ACTION", "STATE", "ITEMS", "PENDING", "RELEASED", "SUCCEEDED", "FAILED", "SKIPPED", "CREATED", "OPERATOR", "SELECTION",
	}, rows)
}

type operationShowCmd struct {
	connFlags
	ID int64 `arg:"" help:"Operation ID."`
}

func (operationShowCmd) Help() string {
	return `Examples:

  ebb operation show 7
  ebb operation show 7 --json | jq .succeeded`
}

func (c *operationShowCmd) Run(e *env) error {
	r, err := e.openReader(c.connFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	progress, err := bulk.GetProgress(e.ctx, r.Pool, r.Store, c.ID)
	if err != nil {
		return err
	}
	return printOne(e, progress, printOperation)
}

func printOperation(w io.Writer, o bulk.Progress) {
	fmt.Fprintf(w, "operation %d  %s %s  %s\n", o.ID, o.Action, escape(o.Selection), o.State)
	fmt.Fprintf(w, "  by %s, %s: %s\n", escape(o.Who), formatTime(o.CreatedAt), escape(o.Reason))
	if o.Note != "" {
		fmt.Fprintf(w, "  %s\n", escape(o.Note))
	}
	fmt.Fprintf(w, "  %d total: %d pending, %d released, %d succeeded, %d failed, %d skipped\n",
		o.Items, o.Pending, o.Released, o.Succeeded, o.Failed, o.Skipped)
	if o.WaitingFor != "" {
		fmt.Fprintf(w, "  waiting %s\n", escape(o.WaitingFor))
	}
	for _, i := range o.Examples {
		fmt.Fprintf(w, "  %s %s: %s %s %s: %s\n", i.Aggregate, escape(i.Order), i.Destination, i.Direction, i.State, escape(i.Reason))
	}
}

// operationArgs holds the arguments of the commands that change an operation.
type operationArgs struct {
	connFlags
	ID     int64  `arg:"" help:"Operation ID."`
	Reason string `help:"Reason to record with the operation." required:"" placeholder:"TEXT"`
}

func (c *operationArgs) apply(e *env, change func(*pgxpool.Pool, sagastore.Action) error) error {
	r, err := e.openReader(c.connFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	if err := change(r.Pool, e.auditInfo(c.Reason)); err != nil {
		return fmt.Errorf("%w; see `ebb operation list`", err)
	}
	o, err := bulk.Get(e.ctx, r.Pool, c.ID)
	if err != nil {
		return err
	}
	return printOne(e, o, func(w io.Writer, o bulk.Operation) { fmt.Fprintf(w, "operation %d is %s\n", o.ID, o.State) })
}

type operationPauseCmd struct{ operationArgs }

func (operationPauseCmd) Help() string {
	return `Example:

  ebb operation pause 7 --reason "the gateway is slow"`
}

func (c *operationPauseCmd) Run(e *env) error {
	return c.apply(e, func(pool *pgxpool.Pool, by sagastore.Action) error { return bulk.Pause(e.ctx, pool, c.ID, by) })
}

type operationResumeCmd struct{ operationArgs }

func (operationResumeCmd) Help() string {
	return `Example:

  ebb operation resume 7 --reason "gateway latency recovered"`
}

func (c *operationResumeCmd) Run(e *env) error {
	return c.apply(e, func(pool *pgxpool.Pool, by sagastore.Action) error { return bulk.Resume(e.ctx, pool, c.ID, by) })
}

type operationStopCmd struct{ operationArgs }

func (operationStopCmd) Help() string {
	return `Example:

  ebb operation stop 7 --reason "the wrong orders were selected"`
}

func (c *operationStopCmd) Run(e *env) error {
	return c.apply(e, func(pool *pgxpool.Pool, by sagastore.Action) error { return bulk.Stop(e.ctx, pool, c.ID, by) })
}
