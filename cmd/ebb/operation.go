package main

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

type operationCmd struct {
	List   operationListCmd   `cmd:"" help:"List bulk operations, most recent first."`
	Show   operationShowCmd   `cmd:"" help:"Show an operation's progress, blockers, and failed or skipped items."`
	Wait   operationWaitCmd   `cmd:"" help:"Wait until an operation ends, and exit 1 if an item failed."`
	Pause  operationPauseCmd  `cmd:"" help:"Pause an operation. No more items start until it is resumed."`
	Resume operationResumeCmd `cmd:"" help:"Resume a paused operation."`
	Stop   operationStopCmd   `cmd:"" help:"Stop an operation. Items in progress finish, and the rest are skipped."`
}

type operationListCmd struct {
	dbFlags
	limitFlag
}

func (operationListCmd) Help() string {
	return `Example:

  ebb operation list`
}

func (c *operationListCmd) Run(e *env) error {
	r, err := e.openOrders(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	all, err := bulk.List(e.ctx, r.Pool, 0, int(c.Limit))
	if err != nil {
		return err
	}
	return printList(e, all, printOperations)
}

func printOperations(w io.Writer, all []bulk.Operation) {
	rows := make([][]string, len(all))
	for i, o := range all {
		rows[i] = []string{
			strconv.FormatInt(o.ID, 10), o.Verb(), o.Title(), fmt.Sprintf("%d/%d", o.Succeeded, o.Items),
			strconv.Itoa(o.Failed), strconv.Itoa(o.Skipped), formatTime(o.CreatedAt), o.Who, o.Selection,
		}
	}
	printTable(w, "operations", []string{"ID", "ACTION", "STATE", "SUCCEEDED", "FAILED", "SKIPPED", "CREATED", "OPERATOR", "SELECTION"}, rows)
}

type operationShowCmd struct {
	dbFlags
	ID int64 `arg:"" help:"Operation ID."`
}

func (operationShowCmd) Help() string {
	return `Examples:

  ebb operation show 7
  ebb operation show 7 --json | jq .succeeded`
}

func (c *operationShowCmd) Run(e *env) error {
	r, err := e.openOrders(c.dbFlags)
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
	fmt.Fprintf(w, "operation %d  %s %s  %s\n", o.ID, o.Verb(), escape(o.Selection), o.Title())
	fmt.Fprintf(w, "  by %s, %s: %s\n", escape(o.Who), formatTime(o.CreatedAt), escape(o.Reason))
	if o.Note != "" {
		fmt.Fprintf(w, "  %s\n", escape(o.Note))
	}
	printItems(w, o)
}

// printItems prints the counts of the items, and examples of those that did not succeed.
func printItems(w io.Writer, o bulk.Progress) {
	words := func(state string) string { return strings.ToLower(o.ItemTitle(state)) }
	count := func(n int, state string) string { return strconv.Itoa(n) + " " + words(state) }
	fmt.Fprintf(w, "  %d total: %s, %s, %s, %s, %s\n", o.Items, count(o.Pending, "PENDING"), count(o.Released, "RELEASED"),
		count(o.Succeeded, "SUCCEEDED"), count(o.Failed, "FAILED"), count(o.Skipped, "SKIPPED"))
	if o.WaitingFor != "" {
		fmt.Fprintf(w, "  waiting %s\n", escape(o.WaitingFor))
	}
	for _, i := range o.Examples {
		step := strings.TrimSpace(i.Destination + " " + i.Direction + " " + words(i.State))
		if i.State == "SUCCEEDED" {
			step += ", but more is left to you"
		}
		fmt.Fprintf(w, "  %s %s: %s: %s\n", i.Aggregate, escape(wording.Shorten(i.AggregateID)), step, escape(wording.Shorten(i.Reason)))
		if i.State == "FAILED" && o.LeftToOperator() > 0 {
			why := suggest.Why(sagastore.Key{Type: i.Aggregate, ID: i.AggregateID}.String())
			printFix(w, "    ", why.WithNote("the cancel is recorded, and continues after you act"))
		}
	}
}

type operationWaitCmd struct {
	ID int64 `arg:"" help:"Operation ID."`
	dbFlags
}

func (operationWaitCmd) Help() string {
	return `Exits 0 if the operation finishes without failures. Exits 1 if it is paused or stopped, if an item failed or changed after
the preview, or if an aggregate was not canceled. An interrupt leaves the operation running.

Example:

  ebb operation wait 7`
}

func (c *operationWaitCmd) Run(e *env) error {
	r, err := e.openOrders(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	return e.awaitOperation(c.ID, bulk.TrackOperation(r.Pool, r.Store, c.ID))
}

// awaitOperation waits until an operation stops running, prints it and returns its failure, if any.
func (e *env) awaitOperation(id int64, track bulk.Tracker) error {
	p, err := e.follow(track)
	switch {
	case e.ctx.Err() != nil:
		return fmt.Errorf("operation %d is still running; see %s", id, suggest.ShowOperation(id).Code())
	case errors.Is(err, bulk.ErrNoOperation):
		return err
	case err != nil:
		return fmt.Errorf("the progress of operation %d is unavailable: %w; see %s", id, err, suggest.ShowOperation(id).Code())
	}
	if err := printOne(e, p, printOperation); err != nil {
		return err
	}
	if err := p.Err(); err != nil {
		return fmt.Errorf("operation %d: %w", id, err)
	}
	return nil
}

// operationArgs holds the arguments of the commands that change an operation.
type operationArgs struct {
	dbFlags
	ID     int64  `arg:"" help:"Operation ID."`
	Reason string `help:"Reason to record with the operation." required:"" placeholder:"TEXT"`
}

func (c *operationArgs) apply(e *env, change bulk.Change) error {
	r, err := e.openOrders(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	if err := change(e.ctx, r.Pool, c.ID, e.auditInfo(c.Reason)); err != nil {
		return fmt.Errorf("%w; see `ebb operation list`", err)
	}
	o, err := bulk.Get(e.ctx, r.Pool, c.ID)
	if err != nil {
		return err
	}
	return printOne(e, o, func(w io.Writer, o bulk.Operation) {
		fmt.Fprintf(w, "operation %d is %s\n", o.ID, strings.ToLower(o.Title()))
	})
}

type operationPauseCmd struct{ operationArgs }

func (operationPauseCmd) Help() string {
	return `Example:

  ebb operation pause 7 --reason "the gateway is slow"`
}

func (c *operationPauseCmd) Run(e *env) error { return c.apply(e, bulk.Pause) }

type operationResumeCmd struct{ operationArgs }

func (operationResumeCmd) Help() string {
	return `Example:

  ebb operation resume 7 --reason "gateway latency recovered"`
}

func (c *operationResumeCmd) Run(e *env) error { return c.apply(e, bulk.Resume) }

type operationStopCmd struct{ operationArgs }

func (operationStopCmd) Help() string {
	return `Stopping gives up on nothing. Steps that needed action still do, and "ebb status" reports the aggregates that a
stopped cancel has left in effect.

Example:

  ebb operation stop 7 --reason "the wrong sagas were selected"`
}

func (c *operationStopCmd) Run(e *env) error { return c.apply(e, bulk.Stop) }
