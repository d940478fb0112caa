package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/saga/sagastore"
)

// bulkFlags holds the flags shared by commands that start a bulk operation.
type bulkFlags struct {
	Source   string `help:"Filter by aggregate type." placeholder:"TYPE" nonempty:""`
	Customer string `help:"Filter by customer ID." placeholder:"ID" nonempty:""`
	connFlags
	changeFlags
	Rate int `help:"Maximum items per second. By default, the operation runs as fast as the destination responds." placeholder:"N"`
}

// approveSelection calls approve with the plan for s. A replay requires learn.
func (f changeFlags) approveSelection(e *env, r *dial.Reader, s bulk.Selection, rate int, scan bulk.Backfill) (string, error) {
	return f.approve(e, r.Pool, s.Action, s.Target(), func() (preview, error) {
		plan, err := bulk.Preview(e.ctx, inspectConfig(r.Pool, r.Store), s, rate, scan)
		if blocked := plan.Blocked(); blocked != nil && !f.DryRun {
			err = fmt.Errorf("%w; see %s", blocked, suggest.Why(plan.Aggregate().String()).Code())
		}
		return previewOf(plan), err
	})
}

func previewOf(plan bulk.Plan) preview {
	return preview{plan.Header, plan, func(w io.Writer) { printPlan(w, plan) }}
}

// run previews an operation and starts it after confirmation.
func (f bulkFlags) run(e *env, s bulk.Selection, scan bulk.Backfill) error {
	s.Source, s.Customer = f.Source, f.Customer
	if err := f.check(s.HasFilters() || f.Rate != 0); err != nil {
		return err
	}
	if err := s.Validate(); err != nil && f.Plan == "" {
		return err
	}
	r, err := e.openReader(f.connFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	plan, err := f.approveSelection(e, r, s, f.Rate, scan)
	if err != nil || plan == "" {
		return err
	}
	id, err := bulk.Start(e.ctx, r.Pool, plan, e.auditInfo(f.Reason))
	if err != nil {
		return err
	}
	o, err := bulk.Get(e.ctx, r.Pool, id)
	if err != nil {
		return err
	}
	err = printOne(e, o, func(w io.Writer, o bulk.Operation) {
		fmt.Fprintf(w, "operation %d: %s %s, %d total; see %s\n",
			o.ID, o.Action, escape(o.Selection), o.Items, suggest.ShowOperation(o.ID).Code())
		if s.Action == bulk.Cancel {
			fmt.Fprintln(w, "Anything that changes before its turn is not canceled, and is reported by `ebb status`.")
		}
	})
	if err != nil || !e.live || f.Yes { // a script must not wait, even on a terminal
		return err
	}
	return followOperation(e, time.Second, id, func() (bulk.Progress, error) { return bulk.GetProgress(e.ctx, r.Pool, r.Store, id) })
}

func printPlan(w io.Writer, plan bulk.Plan) {
	rows := make([][]string, len(plan.Steps))
	for i, p := range plan.Steps {
		rows[i] = []string{orDash(p.Destination), string(p.Effect), strconv.Itoa(p.Steps), orDash(escape(p.Reason))}
	}
	printTable(w, "steps selected", []string{"DESTINATION", "EFFECT", "STEPS", "REASON"}, rows)
	for _, o := range plan.Undone {
		fmt.Fprintf(w, "%s %s: %s\n", o.Aggregate, escape(o.Order), escape(strings.Join(o.Calls, ", ")))
	}
	for _, x := range plan.Totals {
		fmt.Fprintf(w, "%s: %d  %s\n", plan.Noun(), x.Aggregates, cmp.Or(strings.TrimSpace(x.Amount+" "+x.Currency), "amount unknown"))
	}
	if plan.Seconds > 0 {
		fmt.Fprintf(w, "estimated duration: at least %s due to rate limits\n", time.Duration(plan.Seconds)*time.Second)
	}
}

// timeRangeFlags holds the flags that filter by time range.
type timeRangeFlags struct {
	Since time.Time `help:"Select items created at or after this time, such as ${times}." placeholder:"TIME" nonempty:""`
	Until time.Time `help:"Select items created before this time." placeholder:"TIME" nonempty:""`
}

// parkedFlags holds the flags that filter parked steps.
type parkedFlags struct {
	Destination string    `help:"Filter by destination." placeholder:"NAME" nonempty:""`
	Direction   string    `help:"Filter by direction: do or undo." placeholder:"DIRECTION" nonempty:""`
	Cause       string    `help:"Select parked steps whose reason contains this text." placeholder:"TEXT" nonempty:""`
	Since       time.Time `help:"Select steps parked at or after this time, such as ${times}." placeholder:"TIME" nonempty:""`
	Until       time.Time `help:"Select steps parked before this time." placeholder:"TIME" nonempty:""`
}

func (f parkedFlags) selection(action bulk.Action) bulk.Selection {
	return bulk.Selection{Action: action, Destination: f.Destination, Direction: f.Direction, Cause: f.Cause, From: f.Since, Until: f.Until}
}

type sagaRetryCmd struct {
	ID string `arg:"" optional:"" help:"Aggregate (TYPE/ID or ID) or saga ID." nonempty:""`
	parkedFlags
	bulkFlags
}

func (sagaRetryCmd) Help() string {
	return `The compensator runs the operation in the background. It retries one step at a time until one succeeds, then increases
the batch size. If the first three fail, or an entire later batch fails, the operation stops and skips the rest. A step
that is rejected again is parked again, and its order is not compensated.

Examples:

  ebb saga retry 21 --reason "gateway recovered"
  ebb saga retry --destination billing --cause timeout --since 09:00 --dry-run
  ebb saga retry --destination billing --cause timeout --since 09:00 --reason "gateway recovered"`
}

func (c *sagaRetryCmd) Run(e *env) error {
	s := c.selection(bulk.Retry)
	s.ID = c.ID
	return c.run(e, s, nil)
}

type replayCmd struct {
	Destination string `arg:"" help:"Destination name."`
	ID          string `arg:"" optional:"" help:"Aggregate (TYPE/ID or ID) or saga ID." nonempty:""`
	timeRangeFlags
	Mode string `help:"What to send: missed events, the same calls again (resend), or an undo and a corrected call (redo)." enum:"missed,resend,redo" default:"missed"`
	bulkFlags
}

func (replayCmd) Help() string {
	return `Sends events that the destination subscribes to but never received, such as events from before it was added. Events that
Ebb has not stored are read from the Kafka topic first. Compensated orders are skipped, and responses to replayed calls
never trigger compensation.

With --mode resend, the destination returns its original response if it still has a record of the call, and executes the call
otherwise. Later events for the same orders are also resent.

With --mode redo, each call is repeated with a new idempotency key after its undo succeeds. Calls that other calls depend on
are skipped.

Examples:

  ebb replay crm --since 2026-01-01 --dry-run
  ebb replay crm --since 2026-01-01 --rate 50 --reason "backfill this year's orders"
  ebb replay billing --mode resend --since 09:00 --until 10:00 --reason "billing restored from its 09:00 backup"
  ebb replay billing 21 --mode redo --reason "charged in the wrong currency"`
}

func (c *replayCmd) Run(e *env) error {
	s := bulk.Selection{Action: bulk.Replay, ID: c.ID, Destination: c.Destination, From: c.Since, Until: c.Until}
	switch c.Mode {
	case "resend":
		s.Action = bulk.Again
	case "redo":
		s.Action = bulk.Redo
	}
	return c.run(e, s, func(ctx context.Context, v *sagastore.Version, from, until time.Time) error {
		w := c.connFlags
		if err := w.resolveAddrs(true, true); err != nil {
			return err
		}
		open, err := e.dialer(w).Session(e.ctx, 2)
		if err != nil {
			return err
		}
		defer open.Close()
		return services.TopicScanner(open, e.log)(ctx, v, from, until)
	})
}

type sagaCancelCmd struct {
	ID          string `arg:"" optional:"" help:"Aggregate, as TYPE/ID or ID." nonempty:""`
	Destination string `help:"Select aggregates with a parked step at this destination." placeholder:"NAME" nonempty:""`
	Cause       string `help:"Select aggregates with a parked step whose reason contains this text." placeholder:"TEXT" nonempty:""`
	timeRangeFlags
	bulkFlags
}

func (sagaCancelCmd) Help() string {
	return `Prints the steps to undo for each aggregate and asks for confirmation. The operation runs in the background. It cancels
one aggregate at a time until one is compensated, then increases the batch size. If the first three fail, or an entire
later batch fails, the operation stops and skips the rest.

An aggregate that changes after the preview, for example by completing another step, is not canceled. "ebb status" reports
it until you cancel it again, or for a day.

The sample's orders are canceled by the order service. For any other source, the compensator compensates the create
event's saga and the later ones. Ebb does not change the service's tables, so the service learns of the cancel from the
outcome.

Examples:

  ebb saga cancel 21 --reason "customer request"
  ebb saga cancel booking/77 --reason "guest request"
  ebb saga cancel --customer c-1 --since 09:00 --until 11:00 --dry-run
  ebb saga cancel --customer c-1 --since 09:00 --until 11:00 --reason "orders placed by a bot"`
}

func (c *sagaCancelCmd) Run(e *env) error {
	s := bulk.Selection{Action: bulk.Cancel, ID: c.ID, Destination: c.Destination, Cause: c.Cause, From: c.Since, Until: c.Until}
	return c.run(e, s, nil)
}
