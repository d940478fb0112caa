package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
)

// changeFlags are the flags of commands that change many steps or orders at once, or only print what they would do.
type changeFlags struct {
	DryRun bool   `help:"Only print what would be done."`
	Yes    bool   `help:"Skip the confirmation prompt. Required when standard input is not a terminal." short:"y"`
	Reason string `help:"Why; it is kept with all that is changed. Required without --dry-run." placeholder:"TEXT"`
}

func (f changeFlags) check() error {
	if f.Reason == "" && !f.DryRun {
		return &usageError{errors.New("missing --reason TEXT")}
	}
	return nil
}

// bulkFlags are the flags of commands that begin a bulk operation.
type bulkFlags struct {
	where
	changeFlags
	Rate int `help:"At most so many per second; 0: as many as are answered." placeholder:"N"`
}

// run prints the plan of an operation, or begins it. missing is returned where nothing limits the selection. learn is needed for a replay.
func (f bulkFlags) run(e *env, s bulk.Selection, missing string, learn bulk.Learn) error {
	if f.Rate < 0 {
		return &usageError{errors.New("--rate is negative")}
	}
	if err := f.check(); err != nil {
		return err
	}
	if !s.IsLimited() {
		return &usageError{errors.New(missing)}
	}
	r, err := e.read(f.where)
	if err != nil {
		return err
	}
	defer r.close()
	if err := s.Complete(e.ctx, r.store, learn); err != nil {
		return err
	}
	if f.DryRun || s.Action == bulk.Retry && s.ID != "" { // of one order it is said at once why it cannot be retried
		plan, err := bulk.PlanOf(e.ctx, r.pool, r.store, s, f.Rate)
		switch {
		case err != nil:
			return err
		case f.DryRun:
			return one(e, plan, printPlan)
		case len(plan.Steps) > 0 && !slices.ContainsFunc(plan.Steps, func(p bulk.Planned) bool { return p.Effect != bulk.Impossible }):
			return fmt.Errorf("%w that can be retried: %s: %s; see `ebb why %s`", bulk.ErrNothing, plan.Steps[0].Destination, plan.Steps[0].Reason, plain(s.ID))
		}
	}
	id, err := bulk.Begin(e.ctx, r.pool, s, f.Rate, e.action(f.Reason))
	if errors.Is(err, bulk.ErrNothing) {
		return fmt.Errorf("%w; see `ebb saga list`", err)
	}
	if err != nil {
		return err
	}
	o, err := bulk.Get(e.ctx, r.pool, id)
	if err != nil {
		return err
	}
	return one(e, o, func(w io.Writer, o bulk.Operation) {
		fmt.Fprintf(w, "operation %d: %s %s, %d in all; see `ebb operations show %d`\n", o.ID, o.Action, plain(o.Selection), o.Items, o.ID)
	})
}

func printPlan(w io.Writer, plan bulk.Plan) {
	rows := make([][]string, len(plan.Steps))
	for i, p := range plan.Steps {
		rows[i] = []string{dash(p.Destination), string(p.Effect), strconv.Itoa(p.Steps), dash(plain(p.Reason))}
	}
	table(w, "steps are selected", []string{"DESTINATION", "EFFECT", "STEPS", "REASON"}, rows)
	for _, o := range plan.Undone {
		fmt.Fprintf(w, "order %s: %s\n", plain(o.Order), plain(strings.Join(o.What, ", ")))
	}
	for _, x := range plan.Worth {
		fmt.Fprintln(w, strings.TrimSpace(fmt.Sprintf("orders: %d  %s %s", x.Orders, plain(x.Amount), plain(x.Currency))))
	}
	if plan.Seconds > 0 {
		fmt.Fprintf(w, "at least %s under the rate limits\n", time.Duration(plan.Seconds)*time.Second)
	}
}

// period selects by time.
type period struct {
	From string `help:"Only what was created since then: 09:00 (today, UTC), 2h (ago), or a time such as 2026-01-31T09:00:00Z." placeholder:"TIME"`
	To   string `help:"Only what was created before then." placeholder:"TIME"`
}

// in sets the times of a selection.
func (p period) in(s *bulk.Selection) (err error) {
	now := time.Now()
	if s.From, err = bulk.ParseTime(p.From, now); err != nil {
		return &usageError{fmt.Errorf("--from: %w", err)}
	}
	if s.Until, err = bulk.ParseTime(p.To, now); err != nil {
		return &usageError{fmt.Errorf("--to: %w", err)}
	}
	return nil
}

type retryCmd struct {
	ID          string `arg:"" optional:"" help:"Id of an order, or of one of its sagas."`
	Destination string `help:"Only steps of this destination." placeholder:"NAME"`
	Cause       string `help:"Only steps that are parked for a reason with this text in it." placeholder:"TEXT"`
	Since       string `help:"Only steps that were parked since then: 09:00 (today, UTC), 2h (ago), or a time such as 2026-01-31T09:00:00Z." placeholder:"TIME"`
	bulkFlags
}

func (retryCmd) Help() string {
	return `The compensator carries it out, also after this command has ended. It releases one step at a time until one has succeeded, and then more and more.
If three fail, or later a whole batch, it stops and skips the rest. A step that is refused again parks again: its order is not undone.

Examples:

  ebb retry 21 --reason "the gateway is back"
  ebb retry --destination billing --cause timeout --since 09:00 --dry-run
  ebb retry --destination billing --cause timeout --since 09:00 --reason "the gateway is back"`
}

func (c *retryCmd) Run(e *env) error {
	since, err := bulk.ParseTime(c.Since, time.Now())
	if err != nil {
		return &usageError{fmt.Errorf("--since: %w", err)}
	}
	return c.run(e, bulk.Selection{Action: bulk.Retry, ID: c.ID, Destination: c.Destination, Cause: c.Cause, From: since},
		"name an order, or say which steps with --destination, --cause or --since", nil)
}

type replayCmd struct {
	Destination string `arg:"" help:"Name of the destination."`
	ID          string `arg:"" optional:"" help:"Id of an order, or of one of its sagas."`
	period
	Again bool `help:"For a destination that has lost its data: send again what succeeded there from --from to --to, under the same keys." xor:"how"`
	Redo  bool `help:"For a wrong request: undo what was done for finished orders, and do it again with the destination's newest file." xor:"how"`
	recordFlags
	bulkFlags
}

func (replayCmd) Help() string {
	return `It sends events that the destination subscribes to and has never got, such as those from before it was added. Those for which there was no destination at
all are read from the topic first. Orders that were undone are left out, and whatever the destination answers, no order is undone because of it.

With --again, a destination that still has a call answers as it did, and one that has lost it does it anew. Later events of the same orders are sent
again, too. With --redo, a call is made again once its undo has succeeded, under a new key; calls on which others depend are left out.

Examples:

  ebb replay crm --from 2026-01-01T00:00:00Z --dry-run
  ebb replay crm --from 2026-01-01T00:00:00Z --rate 50 --reason "the CRM wants the orders of this year"
  ebb replay billing --again --from 09:00 --to 10:00 --reason "billing was restored from its backup of 09:00"
  ebb replay billing 21 --redo --reason "charged in the wrong currency"`
}

func (c *replayCmd) Run(e *env) error {
	s := bulk.Selection{Action: bulk.Replay, ID: c.ID, Destination: c.Destination}
	switch {
	case c.Again:
		s.Action = bulk.Again
	case c.Redo:
		s.Action = bulk.Redo
	}
	if err := c.in(&s); err != nil {
		return err
	}
	return c.run(e, s, "name an order, or say which events with --from or --to", func(ctx context.Context, v *sagastore.Version, from, until time.Time) error {
		w := c.where
		if err := w.fill(true, true); err != nil {
			return err
		}
		open, err := e.openSoon(w, 2)
		if err != nil {
			return err
		}
		defer open.close()
		return open.learner(c.envelope(), e.log)(ctx, v, from, until)
	})
}

// learner returns a function that reads from the topic the events for which there was no destination.
func (s *session) learner(envelope inbox.Envelope, log *slog.Logger) bulk.Learn {
	return func(ctx context.Context, v *sagastore.Version, from, until time.Time) error {
		client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(s.kafka.brokers...), kgo.ClientID("ebb-replay"), kgo.KeepControlRecords()}, s.kafka.options...)...)
		if err != nil {
			return err
		}
		defer client.Close()
		n, err := bulk.Topic{Client: client, Envelope: envelope, Decoder: s.codec, Store: s.store}.Learn(ctx, v, from, until)
		if n > 0 {
			log.InfoContext(ctx, "events for which there was no destination were read from the topic", "events", n)
		}
		return err
	}
}

type cancelCmd struct {
	ID       string `arg:"" optional:"" help:"Id of an order."`
	Customer string `help:"Only orders of this customer." placeholder:"ID"`
	period
	bulkFlags
}

func (cancelCmd) Help() string {
	return `With --dry-run it prints what would be undone for each order, and the sums. The order service carries the cancels out, also after this command has
ended: one order at a time until one is undone, and then more and more. If three fail, or later a whole batch, it stops and skips the rest.

Examples:

  ebb cancel 21 --reason "changed my mind"
  ebb cancel --customer c-1 --from 09:00 --to 11:00 --dry-run
  ebb cancel --customer c-1 --from 09:00 --to 11:00 --reason "a script has ordered"`
}

func (c *cancelCmd) Run(e *env) error {
	s := bulk.Selection{Action: bulk.Cancel, ID: c.ID, Customer: c.Customer}
	if err := c.in(&s); err != nil {
		return err
	}
	return c.run(e, s, "name an order, or say which ones with --customer, --from or --to", nil)
}
