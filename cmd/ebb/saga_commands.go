package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/ops/resolve"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// sagaArgs holds the arguments of commands that act on a whole saga.
type sagaArgs struct {
	connFlags
	ID     string `arg:"" help:"Saga ID, or an aggregate (TYPE/ID or ID) with exactly one matching saga."`
	Reason string `help:"Reason to record with the action." required:"" placeholder:"TEXT"`
}

// apply applies r to the saga identified by c.ID. If c.ID is an order ID, exactly one of the
// order's sagas must match.
func (c *sagaArgs) apply(e *env, match func(sagastore.SagaView) bool, r resolve.Request) (saga.ID, error) {
	if err := r.Validate(); err != nil {
		return saga.ID{}, err
	}
	s, err := e.openOperatorSession(c.connFlags)
	if err != nil {
		return saga.ID{}, err
	}
	defer s.Close()
	id, err := findSaga(e.ctx, inspectConfig(s.Pool, s.Store), c.ID, match)
	if err != nil {
		return id, err
	}
	if err := resolve.Apply(e.ctx, s.Store, id, r, e.auditInfo(c.Reason)); err != nil {
		return id, fmt.Errorf("%w; see `ebb saga show %s`", err, id)
	}
	return id, nil
}

// applyAndPrint applies the action and prints the result. message describes the effect on the saga.
func (c *sagaArgs) applyAndPrint(e *env, action inspect.Action, message string) error {
	id, err := c.apply(e, func(sagastore.SagaView) bool { return true }, resolve.Request{Action: action})
	if err != nil {
		return err
	}
	return printOne(e, actionResult{Saga: id.String(), Action: string(action)}, func(w io.Writer, m actionResult) {
		fmt.Fprintf(w, "saga %s %s\n", m.Saga, message)
	})
}

// stepArgs holds the arguments of commands that act on a single step.
type stepArgs struct {
	sagaArgs
	Destination string `arg:"" help:"Destination of the step."`
	Direction   string `arg:"" help:"Step direction: do or undo." enum:"do,undo" default:"do" optional:""`
}

// in reports whether s contains the selected step.
func (c *stepArgs) in(s sagastore.SagaView) bool {
	return slices.ContainsFunc(s.Steps, func(t sagastore.StepView) bool {
		return t.Destination == c.Destination && t.Direction == c.Direction
	})
}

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
	stepArgs
	Happened    bool   `help:"Confirm that the call took effect. The step is marked as done, and is undone if the saga is compensated." xor:"verdict" required:""`
	NotHappened bool   `help:"Confirm that the call had no effect and is not still in flight. The step is retried, or abandoned if the saga is being compensated." xor:"verdict" required:""`
	Manual      string `help:"Mark the step as completed manually outside Ebb, with a reference such as a ticket or transaction ID." xor:"verdict" required:"" placeholder:"TEXT"`
	Skip        bool   `help:"Skip the step as unnecessary, leaving the destination unchanged." xor:"verdict" required:""`

	DismissConflict bool `help:"Clear the alert for a delivered result that contradicts the recorded one. The step is unchanged." xor:"verdict" required:""`
	responseFlags
}

func (sagaResolveCmd) Help() string {
	return `Check the outcome at the destination first, using the step's Idempotency-Key from "ebb saga show".

Examples:

  ebb saga resolve 019347a0-6c5e-7c3a-9d55-0f2f4bd1a001 billing --happened --response charge.json --reason "found in the gateway dashboard"
  ebb saga resolve 21 billing --not-happened --reason "not in the daily gateway report"
  ebb saga resolve 21 billing undo --manual "refund 4711" --reason "gateway decommissioned"
  ebb saga resolve 21 shipping undo --skip --reason "package delivered and paid for"
  ebb saga resolve 21 billing --dismiss-conflict --reason "charged again manually"`
}

func (c *sagaResolveCmd) Run(e *env) error {
	r := resolve.Request{
		Destination: c.Destination, Direction: c.Direction, Reference: c.Manual, Status: c.Status, WithoutResponse: c.WithoutResponse,
	}
	var action, message string
	switch {
	case c.Happened:
		r.Action, action, message = inspect.Happened, "resolve as happened", "resolved as happened"
	case c.NotHappened:
		r.Action, action, message = inspect.NotHappened, "resolve as not happened", "resolved as not happened"
	case c.DismissConflict:
		r.Action, action, message = inspect.DismissConflict, "dismiss conflict", "conflict dismissed"
	case c.Skip:
		r.Action, action, message = inspect.Skip, "skip", "is skipped"
	default:
		r.Action, action, message = inspect.Manual, "resolve manually", "resolved manually"
	}
	if c.Response != "" {
		body, err := c.read()
		if err != nil {
			return cmderr.Usage(err)
		}
		r.Response = string(body)
	}
	id, err := c.apply(e, c.in, r)
	if errors.Is(err, resolve.ErrUnconfirmed) {
		return cmderr.Usage(fmt.Errorf("%w; pass it with --response FILE, or accept a manual undo with --without-response",
			resolve.ErrUnconfirmed))
	}
	if err != nil {
		return err
	}
	return printOne(e, actionResult{id.String(), c.Destination, c.Direction, action}, func(w io.Writer, m actionResult) {
		fmt.Fprintf(w, "saga %s: %s %s %s\n", m.Saga, m.Destination, m.Direction, message)
	})
}

type sagaCompensateCmd struct {
	sagaArgs
}

func (sagaCompensateCmd) Help() string {
	return `Example:

  ebb saga compensate 019347a0-6c5e-7c3a-9d55-0f2f4bd1a001 --reason "warehouse cannot fulfill the order"`
}

func (c *sagaCompensateCmd) Run(e *env) error {
	return c.applyAndPrint(e, inspect.Compensate, "is being compensated")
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
	return c.applyAndPrint(e, inspect.Keep, "is kept and will not be compensated")
}
