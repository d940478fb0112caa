package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/ops/resolve"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// sagaArgs holds the arguments of commands that act on a whole saga.
type sagaArgs struct {
	connFlags
	ID string `arg:"" help:"Saga ID, or an aggregate (TYPE/ID or ID) with exactly one matching saga."`
	changeFlags
}

// decide previews r for the saga identified by c.ID, applies it after confirmation, and prints
// message. If c.ID is an order ID, exactly one of the order's sagas must match.
func (c sagaArgs) decide(e *env, match func(sagastore.SagaView) bool, r resolve.Request, message string) error {
	if err := c.check(false); err != nil {
		return err
	}
	if err := r.Validate(); err != nil {
		return err
	}
	s, err := e.openOperatorSession(c.connFlags)
	if err != nil {
		return err
	}
	defer s.Close()
	cfg := inspectConfig(s.Pool, s.Store)
	id, err := findSaga(e.ctx, cfg, c.ID, match)
	if err != nil {
		return err
	}
	d := bulk.Decision{Saga: id, Request: r}
	plan, err := c.approve(e, s.Pool, bulk.Decide, d.Target(), func() (preview, error) {
		plan, err := d.Preview(e.ctx, cfg)
		return previewOf(plan), withDecisionHint(err, id)
	})
	if err != nil {
		return err
	}
	if plan == "" {
		return nil
	}
	if err := d.Apply(e.ctx, cfg, plan, e.auditInfo(c.Reason)); err != nil {
		return withDecisionHint(err, id)
	}
	return printOne(e, actionResult{id.String(), r.Destination, r.Direction, string(r.Action)}, func(w io.Writer, m actionResult) {
		if m.Destination == "" {
			fmt.Fprintf(w, "saga %s %s\n", m.Saga, message)
			return
		}
		fmt.Fprintf(w, "saga %s: %s %s %s\n", m.Saga, m.Destination, m.Direction, message)
	})
}

// withDecisionHint adds the next step to the error of a decision, if there is one.
func withDecisionHint(err error, id saga.ID) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, resolve.ErrUnconfirmed):
		return cmderr.Usage(fmt.Errorf("%w; pass it with --response FILE, or accept a manual undo with --without-response", err))
	}
	return fmt.Errorf("%w; see %s", err, suggest.ShowSaga(id.String()).Code())
}

func anySaga(sagastore.SagaView) bool { return true }

// actionResult is the output of an operator action.
type actionResult struct {
	Saga        string `json:"saga"`
	Destination string `json:"destination,omitempty"`
	Direction   string `json:"direction,omitempty"`
	Action      string `json:"action"`
}

// responseFlags supplies a destination response that was obtained outside of Ebb.
type responseFlags struct {
	Response string `help:"File containing the destination's response body, or - for standard input. Used to build the undo request and later steps." placeholder:"FILE" type:"existingfile"`
	Status   int    `help:"HTTP status code of the response. Defaults to 200." placeholder:"CODE"`

	WithoutResponse bool `help:"Resolve without a response. If the saga is compensated, the step must be undone manually."`
}

// maxResponseBytes is the maximum size of a destination response in bytes.
const maxResponseBytes = 1 << 20

func (f responseFlags) read() ([]byte, error) {
	in := io.Reader(os.Stdin)
	if f.Response != "-" {
		file, err := os.Open(f.Response)
		if err != nil {
			return nil, fmt.Errorf("--response: %w", err)
		}
		defer file.Close()
		in = file
	}
	body, err := io.ReadAll(io.LimitReader(in, maxResponseBytes+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("--response: %w", err)
	case len(body) > maxResponseBytes:
		return nil, fmt.Errorf("--response: exceeds the limit of %d bytes", maxResponseBytes)
	}
	return body, nil
}

type sagaResolveCmd struct {
	ID              string `arg:"" optional:"" help:"Saga ID, or an aggregate (TYPE/ID or ID) with exactly one matching saga." nonempty:""`
	StepDestination string `arg:"" optional:"" name:"destination" help:"Destination of the step. Omit it to select steps with filters."`
	StepDirection   string `arg:"" optional:"" name:"direction" help:"Step direction: do or undo." enum:"do,undo" default:"do"`

	Happened    bool   `help:"Confirm that the call took effect. The step is marked as done, and is undone if the saga is compensated." xor:"verdict" required:""`
	NotHappened bool   `help:"Confirm that the call had no effect and is not still in flight. The step is retried, or abandoned if the saga is being compensated." xor:"verdict" required:""`
	Rejected    bool   `help:"Confirm that the destination declined a call that is pending or in doubt. The saga is compensated, or an undo is parked for a retry." xor:"verdict" required:""`
	Manual      string `help:"Mark the step as completed manually outside Ebb, with a reference such as a ticket or transaction ID." xor:"verdict" required:"" placeholder:"WHERE"`
	Skip        bool   `help:"Skip the step as unnecessary, leaving the destination unchanged." xor:"verdict" required:""`

	AcceptConflict  bool `help:"Replace the recorded result with the delivered one that contradicts it. A late success is undone if the saga was compensated, and a failed undo is sent again." xor:"verdict" required:""`
	DismissConflict bool `help:"Clear the alert for a delivered result that contradicts the recorded one. The step is unchanged." xor:"verdict" required:""`
	responseFlags
	parkedFlags
	bulkFlags
}

func (sagaResolveCmd) Help() string {
	return `Check the outcome at the destination first, using the step's Idempotency-Key from "ebb saga show". The command
prints what it would record and send, and asks for confirmation.

Without a destination argument, it resolves every step that matches the filters and is parked or has a conflict. That
operation runs in the background, in growing batches like "ebb saga retry".

Examples:

  ebb saga resolve 019347a0-6c5e-7c3a-9d55-0f2f4bd1a001 billing --happened --response charge.json --reason "found in the gateway dashboard"
  ebb saga resolve 21 billing --not-happened --reason "not in the daily gateway report"
  ebb saga resolve 21 billing undo --manual "refund 4711" --reason "gateway decommissioned"
  ebb saga resolve 21 shipping undo --skip --reason "package delivered and paid for"
  ebb saga resolve 21 billing --rejected --reason "the gateway dashboard shows it as declined"
  ebb saga resolve 21 billing undo --accept-conflict --reason "the bank returned the refund"
  ebb saga resolve 21 billing --dismiss-conflict --reason "charged again manually"
  ebb saga resolve --destination billing --direction do --cause timeout --not-happened --dry-run`
}

func (c *sagaResolveCmd) Run(e *env) error {
	r := resolve.Request{Action: c.action(), Reference: c.Manual, Status: c.Status, WithoutResponse: c.WithoutResponse}
	if c.Response != "" {
		body, err := c.read()
		if err != nil {
			return cmderr.Usage(err)
		}
		r.Response = string(body)
	}
	s := c.selection(bulk.Resolve)
	if c.StepDestination == "" {
		s.ID = c.ID
		s.Resolution = r
		return c.run(e, s, nil)
	}
	if s.HasFilters() || c.Source != "" || c.Customer != "" || c.Rate != 0 {
		return cmderr.Usage(errors.New("filters and --rate cannot be combined with a destination argument"))
	}
	r.Destination = c.StepDestination
	r.Direction = c.StepDirection
	return sagaArgs{c.connFlags, c.ID, c.changeFlags}.decide(e, c.hasStep, r, r.Verdict())
}

func (c *sagaResolveCmd) action() inspect.Action {
	switch {
	case c.Happened:
		return inspect.Happened
	case c.NotHappened:
		return inspect.NotHappened
	case c.Rejected:
		return inspect.Rejected
	case c.AcceptConflict:
		return inspect.AcceptConflict
	case c.DismissConflict:
		return inspect.DismissConflict
	case c.Skip:
		return inspect.Skip
	}
	return inspect.Manual
}

// hasStep reports whether s contains the step that the arguments name.
func (c *sagaResolveCmd) hasStep(s sagastore.SagaView) bool {
	return slices.ContainsFunc(s.Steps, func(t sagastore.StepView) bool {
		return t.Destination == c.StepDestination && t.Direction == c.StepDirection
	})
}

type sagaCompensateCmd struct {
	sagaArgs
}

func (sagaCompensateCmd) Help() string {
	return `Prints the steps to undo and asks for confirmation. If the source has operators_cancel: false, only a saga that a
destination rejected, or whose service canceled it after the pivot, can be compensated.

Example:

  ebb saga compensate 019347a0-6c5e-7c3a-9d55-0f2f4bd1a001 --reason "warehouse cannot fulfill the order"`
}

func (c *sagaCompensateCmd) Run(e *env) error {
	return c.decide(e, anySaga, resolve.Request{Action: inspect.Compensate}, "is being compensated")
}

type sagaKeepCmd struct {
	sagaArgs
}

func (sagaKeepCmd) Help() string {
	return `A saga that is canceled after its pivot is not compensated automatically. It is flagged for attention, and the order
remains CANCELING until an operator keeps the saga or runs "ebb saga compensate".

Example:

  ebb saga keep 019347a0-6c5e-7c3a-9d55-0f2f4bd1a001 --reason "package already shipped"`
}

func (c *sagaKeepCmd) Run(e *env) error {
	return c.decide(e, anySaga, resolve.Request{Action: inspect.Keep}, "is kept and will not be compensated")
}
