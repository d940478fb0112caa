package main

import (
	"cmp"
	"fmt"
	"io"
	"strconv"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// deadLetterArgs holds the arguments of the commands that act on dead letters.
type deadLetterArgs struct {
	IDs    []int64                  `arg:"" optional:"" name:"id" help:"Dead letter IDs, in the order in which to process them."`
	Filter inspect.DeadLetterFilter `embed:"" group:"Filters"`
	changeFlags
	Wait bool `help:"Also wait for delayed outcomes, and exit 1 if a selected record is still a dead letter." xor:"dry-run"`
	connFlags
}

type dlqRetryCmd struct{ deadLetterArgs }

func (dlqRetryCmd) Help() string {
	return `Each record is reprocessed once for all destinations that should have received it. It is read with the current version
of its source file, so correct that first. Records that are still unreadable remain dead letters. Rerunning the
command does not send duplicates. --wait does not wait for the sagas that the records start.

A record that reuses the ID of an event but has different content is sent as a new event, with its own idempotency keys.
If it is only another copy of that event, dismiss it instead.

Ebb retries a delayed outcome by itself. This command retries it now, and it stays a dead letter until it is delivered.
Dismissing it releases the later outcomes of its aggregate.

An event that a recovery has held is released only if you select it by ID, or with --cause held. All held
events of an aggregate are released together, and the later events that wait behind them follow. If there are several and
they have no versions, Ebb does not know their order. Name all of their IDs, in the order in which your service committed
them. An event without a version must also be named if Ebb has processed other events of its aggregate, which may be later.
The command exits 5 if an event stays held although you named it or the preview listed it for release.

Examples:

  ebb dlq retry --dry-run
  ebb dlq retry 8 7 --reason "the booking was changed, and then canceled"
  ebb dlq retry --topic outbox.event.booking --reason "corrected fields.id"`
}

func (c *dlqRetryCmd) Run(e *env) error { return c.run(e, bulk.RetryDeadLetters) }

type dlqDismissCmd struct{ deadLetterArgs }

func (dlqDismissCmd) Help() string {
	return `An event that a recovery has held is dismissed only if you select it by ID, or with --cause held. It is
then never sent. The later events of its aggregate are sent as soon as no held event precedes them.

Example:

  ebb dlq dismiss 7 --reason "test record"`
}

func (c *dlqDismissCmd) Run(e *env) error { return c.run(e, bulk.Dismiss) }

func (c *deadLetterArgs) run(e *env, action bulk.Action) error {
	letters := c.Filter
	letters.IDs = c.IDs
	if err := c.check(!letters.IsZero()); err != nil {
		return err
	}
	bar := e.newProgressBar()
	s, err := e.openOperatorSession(c.connFlags)
	if err != nil {
		return err
	}
	defer s.Close()
	r := bulk.DeadLetterResolver{Env: s.Env, Store: s.Store, Decoder: s.Codec}
	target, err := r.Target(e.ctx, action)
	if err != nil {
		return err
	}
	skipped := 0
	var refusal error
	plan, err := c.approve(e, s.Pool, action, target, func() (preview, error) {
		r.Progress = func(done, total int) { bar.update(done, total, "checking dead letters") }
		defer bar.clear()
		plan, err := r.Preview(e.ctx, action, letters)
		skipped = bulk.CountSkipped(plan.Results)
		if len(c.IDs) > 0 { // a filter is expected to leave some events held
			refusal = checkReleased(plan.Records)
		}
		return preview{plan.Header, plan, func(w io.Writer) { printDeadLetterResults(w, plan.Results) }}, err
	})
	if err != nil {
		return err
	}
	if plan == "" {
		return cmp.Or(refusal, c.checkRemaining(skipped))
	}
	r.Progress = func(done, total int) { bar.update(done, total, "processing dead letters") }
	records, err := r.Execute(e.ctx, action, plan, e.auditInfo(c.Reason))
	bar.clear()
	if err != nil {
		return fmt.Errorf("%w; see `ebb dlq list`", err)
	}
	if err := printList(e, bulk.CountResults(records), printDeadLetterResults); err != nil {
		return err
	}
	refusal = cmp.Or(refusal, checkReleased(records))
	if !c.Wait {
		return refusal
	}
	failed, err := e.awaitDeadLetters(s.Pool, plan)
	if err != nil {
		return fmt.Errorf("the dead letters were processed, but their outcome is unknown: %w; see `ebb dlq list`", err)
	}
	return cmp.Or(refusal, c.checkRemaining(skipped+failed))
}

// checkReleased returns an error if an event among the records stays held, because its aggregate then still waits.
func checkReleased(records []bulk.RecordResult) error {
	for _, r := range records {
		if r.Code == sagastore.DeadLetterHeld && r.Action == string(bulk.Skip) {
			return cmderr.Rejected(fmt.Errorf("dead letter %d stays held: %s; see %s", r.ID, r.Result, suggest.ShowDeadLetter(r.ID).Code()))
		}
	}
	return nil
}

// awaitDeadLetters waits until no dead letter of an executed plan is being retried, and returns the
// number that are still open.
func (e *env) awaitDeadLetters(pool *pgxpool.Pool, plan string) (int, error) {
	track, err := bulk.TrackDeadLetters(e.ctx, pool, plan)
	if err != nil {
		return 0, err
	}
	p, err := e.follow(track)
	return p.Failed, err
}

// checkRemaining returns the error of --wait if n selected records are still dead letters.
func (c *deadLetterArgs) checkRemaining(n int) error {
	if c.Wait && n > 0 {
		return fmt.Errorf("dead letters remaining: %d; see `ebb dlq list`", n)
	}
	return nil
}

func printDeadLetterResults(w io.Writer, results []bulk.DeadLetterResult) {
	rows := make([][]string, len(results))
	for i, d := range results {
		rows[i] = []string{orDash(d.Topic), strconv.Itoa(d.Records), d.Action, orDash(d.Result)}
	}
	printTable(w, "dead letters", []string{"TOPIC", "RECORDS", "ACTION", "RESULT"}, rows)
}
