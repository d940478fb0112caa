package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/ops/resolve"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// sagaMove holds the arguments of commands that act on a whole saga.
type sagaMove struct {
	where
	ID     string `arg:"" help:"Id of the saga, or of its order if that names one saga only."`
	Reason string `help:"Why; it is kept with the move." required:"" placeholder:"TEXT"`
}

// act applies r to the saga identified by c.ID. If c.ID is an order ID, exactly one of the order's
// sagas must match.
func (c *sagaMove) act(e *env, has func(sagastore.SagaView) bool, r resolve.Request) (saga.ID, error) {
	if err := r.Validate(); err != nil {
		return saga.ID{}, err
	}
	s, err := e.operate(c.where)
	if err != nil {
		return saga.ID{}, err
	}
	defer s.Close()
	id, err := sagaMeant(e.ctx, s.Store, c.ID, has)
	if err != nil {
		return id, err
	}
	if err := resolve.Apply(e.ctx, s.Store, id, r, e.action(c.Reason)); err != nil {
		return id, fmt.Errorf("%w; see `ebb saga show %s`", err, id)
	}
	return id, nil
}

// make applies the action and prints the result. says describes the effect on the saga.
func (c *sagaMove) make(e *env, action inspect.Action, says string) error {
	id, err := c.act(e, func(sagastore.SagaView) bool { return true }, resolve.Request{Action: action})
	if err != nil {
		return err
	}
	return one(e, move{Saga: id.String(), Action: string(action)}, func(w io.Writer, m move) {
		fmt.Fprintf(w, "saga %s %s\n", m.Saga, says)
	})
}

// stepMove holds the arguments of commands that act on a single step.
type stepMove struct {
	sagaMove
	Destination string `arg:"" help:"Destination of the step."`
	Direction   string `arg:"" help:"do or undo." enum:"do,undo" default:"do" optional:""`
}

// in reports whether s contains the selected step.
func (c *stepMove) in(s sagastore.SagaView) bool {
	return slices.ContainsFunc(s.Steps, func(t sagastore.StepView) bool { return t.Destination == c.Destination && t.Direction == c.Direction })
}

// move is the output of an operator action.
type move struct {
	Saga        string `json:"saga"`
	Destination string `json:"destination,omitempty"`
	Direction   string `json:"direction,omitempty"`
	Action      string `json:"action"`
}

// replyFlags supplies a destination response that was obtained outside of Ebb.
type replyFlags struct {
	Reply  string `help:"File with the body of the destination's answer, - for standard input: the undo request and later steps are made of it." placeholder:"FILE" type:"existingfile"`
	Status int    `help:"Status of that answer; 200 by default." placeholder:"CODE"`

	WithoutReply bool `help:"There is no such answer: if the saga is undone, the undo has to be done by hand."`
}

// maxReply is the maximum size of a destination response in bytes.
const maxReply = 1 << 20

func (f replyFlags) read() ([]byte, error) {
	in := io.Reader(os.Stdin)
	if f.Reply != "-" {
		file, err := os.Open(f.Reply)
		if err != nil {
			return nil, fmt.Errorf("--reply: %w", err)
		}
		defer file.Close()
		in = file
	}
	body, err := io.ReadAll(io.LimitReader(in, maxReply+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("--reply: %w", err)
	case len(body) > maxReply:
		return nil, fmt.Errorf("--reply: longer than %d bytes, which no answer may be", maxReply)
	}
	return body, nil
}

type sagaResolveCmd struct {
	stepMove
	Happened    bool   `help:"It happened: it counts as done, and is undone if its saga is undone." xor:"verdict" required:""`
	NotHappened bool   `help:"It did not happen and cannot any more: it is tried again, or given up if its saga is undone." xor:"verdict" required:""`
	ByHand      string `help:"You have done it outside of Ebb; this is where it is on record, such as a ticket or a booking." xor:"verdict" required:"" placeholder:"TEXT"`
	Waive       bool   `help:"It is needless: what it should have done, or undone, stays as it is." xor:"verdict" required:""`
	replyFlags
}

func (sagaResolveCmd) Help() string {
	return `Look at the destination first, with the step's Idempotency-Key from ` + "`ebb saga show`" + `.

Examples:

  ebb saga resolve 019347a0-6c5e-7c3a-9d55-0f2f4bd1a001 billing --happened --reply charge.json --reason "seen in the gateway's list"
  ebb saga resolve 21 billing --not-happened --reason "not in the gateway's list of the day"
  ebb saga resolve 21 billing undo --by-hand "refund 4711" --reason "the gateway is closed for good"
  ebb saga resolve 21 shipping undo --waive --reason "the parcel has arrived and is paid for"`
}

func (c *sagaResolveCmd) Run(e *env) error {
	r := resolve.Request{Destination: c.Destination, Direction: c.Direction, Where: c.ByHand, Status: c.Status, WithoutReply: c.WithoutReply}
	var action, says string
	switch {
	case c.Happened:
		r.Action, action, says = inspect.Happened, "resolve as happened", "happened"
	case c.NotHappened:
		r.Action, action, says = inspect.NotHappened, "resolve as not happened", "did not happen"
	case c.Waive:
		r.Action, action, says = inspect.Waive, "waive", "is waived"
	default:
		r.Action, action, says = inspect.ByHand, "resolve as done by hand", "is done"
	}
	if c.Reply != "" {
		body, err := c.read()
		if err != nil {
			return &usageError{err}
		}
		r.Reply = string(body)
	}
	id, err := c.act(e, c.in, r)
	if errors.Is(err, resolve.ErrUnconfirmed) {
		return &usageError{fmt.Errorf("%w; pass it with --reply FILE, or accept a manual undo with --without-reply", resolve.ErrUnconfirmed)}
	}
	if err != nil {
		return err
	}
	return one(e, move{id.String(), c.Destination, c.Direction, action}, func(w io.Writer, m move) {
		fmt.Fprintf(w, "saga %s: %s %s %s\n", m.Saga, m.Destination, m.Direction, says)
	})
}

type sagaCompensateCmd struct {
	sagaMove
}

func (sagaCompensateCmd) Help() string {
	return `Example:

  ebb saga compensate 019347a0-6c5e-7c3a-9d55-0f2f4bd1a001 --reason "the warehouse has burnt down"`
}

func (c *sagaCompensateCmd) Run(e *env) error {
	return c.make(e, inspect.Compensate, "is undone")
}

type sagaKeepCmd struct {
	sagaMove
}

func (sagaKeepCmd) Help() string {
	return `A cancel that comes after a saga's pivot undoes nothing by itself: the saga gets attention, and the order stays CANCELLING until a
person keeps the saga or undoes it with ` + "`ebb saga compensate`" + `.

Example:

  ebb saga keep 019347a0-6c5e-7c3a-9d55-0f2f4bd1a001 --reason "the parcel has left the house"`
}

func (c *sagaKeepCmd) Run(e *env) error {
	return c.make(e, inspect.Keep, "stays")
}
