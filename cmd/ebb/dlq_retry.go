package main

import (
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/ebbline/ebb/ops/bulk"
)

// deadLetterArgs holds the arguments of the commands that act on dead letters.
type deadLetterArgs struct {
	connFlags
	ID    *int64    `arg:"" optional:"" help:"Dead letter ID."`
	Topic string    `help:"Filter by topic." placeholder:"TOPIC" nonempty:""`
	Cause string    `help:"Select records whose reason contains this text." placeholder:"TEXT" nonempty:""`
	Since time.Time `help:"Select records stored at or after this time, such as ${times}." placeholder:"TIME" nonempty:""`
	changeFlags
}

type dlqRetryCmd struct{ deadLetterArgs }

func (dlqRetryCmd) Help() string {
	return `Each record is reprocessed once for all destinations that should have received it. It is read with the current version
of its source file, so correct that first. Records that are still unreadable remain dead letters. Rerunning the
command does not send duplicates.

A record that reuses the ID of an event but has different content is sent as a new event, with its own idempotency keys.
If it is only another copy of that event, dismiss it instead.

Ebb retries a delayed outcome by itself. A redrive retries it now, and it stays a dead letter until it is delivered.
Dismissing it releases the later outcomes of its aggregate.

Examples:

  ebb dlq retry --dry-run
  ebb dlq retry --topic outbox.event.order --reason "corrected fields.id"`
}

func (c *dlqRetryCmd) Run(e *env) error { return c.run(e, bulk.Redrive) }

type dlqDismissCmd struct{ deadLetterArgs }

func (dlqDismissCmd) Help() string {
	return `Example:

  ebb dlq dismiss 7 --reason "test record"`
}

func (c *dlqDismissCmd) Run(e *env) error { return c.run(e, bulk.Dismiss) }

func (c *deadLetterArgs) run(e *env, action bulk.Action) error {
	letters := bulk.DeadLetterFilter{ID: c.ID, Topic: c.Topic, Cause: c.Cause, Since: c.Since}
	if err := c.check(letters != bulk.DeadLetterFilter{}); err != nil {
		return err
	}
	bar := e.newProgressBar()
	s, err := e.openOperatorSession(c.connFlags)
	if err != nil {
		return err
	}
	defer s.Close()
	r := bulk.Redriver{Env: s.Env, Store: s.Store, Decoder: s.Codec}
	target, err := r.Target(e.ctx, action)
	if err != nil {
		return err
	}
	plan, err := c.approve(e, s.Pool, action, target, func() (preview, error) {
		r.Progress = func(done, total int) { bar.update(done, total, "checking dead letters") }
		defer bar.clear()
		plan, err := r.Preview(e.ctx, action, letters)
		return preview{plan.Header, plan, func(w io.Writer) { printRedriveResults(w, plan.Results) }}, err
	})
	if err != nil || plan == "" {
		return err
	}
	r.Progress = func(done, total int) { bar.update(done, total, "processing dead letters") }
	results, err := r.Execute(e.ctx, action, plan, e.auditInfo(c.Reason))
	bar.clear()
	if err != nil {
		return fmt.Errorf("%w; see `ebb dlq list`", err)
	}
	return printList(e, results, printRedriveResults)
}

func printRedriveResults(w io.Writer, results []bulk.RedriveResult) {
	rows := make([][]string, len(results))
	for i, d := range results {
		rows[i] = []string{orDash(d.Topic), strconv.Itoa(d.Records), d.Action, orDash(d.Result)}
	}
	printTable(w, "dead letters", []string{"TOPIC", "RECORDS", "ACTION", "RESULT"}, rows)
}
