package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/parse/userfile"
	"github.com/ebbline/ebb/internal/saga"
)

// stepFlags holds the arguments and flags of every command that resolves steps. The arguments name one step. Without a
// destination, the filters select several.
type stepFlags struct {
	sagaFilter
	StepDestination string `arg:"" optional:"" name:"destination" help:"Destination of the step. Omit it to use filters."`
	StepDirection   string `arg:"" optional:"" name:"direction" help:"do (the default), or undo for a step such as a refund." enum:"do,undo" default:"do"`
	bulkFlags
	connFlags
}

// resolve applies r to the named step at once, or starts an operation for the selected steps.
func (f *stepFlags) resolve(e *env, r resolve.Request) error {
	if f.StepDestination != "" {
		r.Destination = f.StepDestination
		r.Direction = f.StepDirection
	}
	if err := r.Validate(); err != nil {
		return err
	}
	if f.StepDestination == "" {
		return f.startOperation(e, f.dbFlags, bulk.Selection{Action: bulk.Resolve, Filter: f.filter(), Resolution: r}, nil)
	}
	if f.Filter != (inspect.Filter{ID: f.Filter.ID}) || f.Rate != 0 {
		return cmderr.Usage(errors.New("filters and --rate cannot be combined with a destination argument"))
	}
	return decisionFlags{f.changeFlags, f.Wait}.decide(e, f.connFlags, f.Filter.ID, r)
}

type sagaRecordCmd struct {
	Happened    recordHappenedCmd    `cmd:"" help:"Record that Ebb's own call, which is in doubt, took effect."`
	NotHappened recordNotHappenedCmd `cmd:"" help:"Record that a call in doubt had no effect, and can no longer have one."`
	Rejected    recordRejectedCmd    `cmd:"" help:"Record that the destination declined a call that is pending or in doubt."`
	Manual      recordManualCmd      `cmd:"" help:"Record that you have made a call yourself, outside Ebb."`
	NotNeeded   recordNotNeededCmd   `cmd:"" help:"Record that a call which was given up is no longer needed."`
}

func (sagaRecordCmd) Help() string {
	return `Check the destination first, using the step's Idempotency-Key from "ebb saga show". Each command prints what it would
record and send, and asks for confirmation.

If several sagas of the aggregate have a step at the destination, pass a saga ID, which "ebb saga show" prints. Without a
destination argument, a command applies to every matching step that needs action, including undos unless you add
--direction do. That operation runs in the background, in growing batches like "ebb saga retry".`
}

type recordHappenedCmd struct {
	responseFlags
	stepFlags
}

func (recordHappenedCmd) Help() string {
	return `Ebb continues without sending it again. If the saga is being undone, or is undone later, Ebb undoes this call too. The
undo usually needs an ID from the destination's response, so pass that with --response.

The call must be in doubt or pending, or have a response that matches no rule. Ebb refuses one that was never sent, or
that the destination has declined. If you made the call yourself, use "ebb saga record manual".

Example:

  ebb saga record happened 21 billing --response charge.json --reason "found it"`
}

func (c *recordHappenedCmd) Run(e *env) error {
	r, err := c.readRequest(explain.Happened)
	if err != nil {
		return err
	}
	return c.resolve(e, r)
}

type recordNotHappenedCmd struct{ stepFlags }

func (recordNotHappenedCmd) Help() string {
	return `Check the destination first, because a wrong answer can charge or refund a customer twice.

Ebb sends the call again, unless its saga is being undone or you have skipped it. If a later event has overtaken the call,
or it was waiting for your approval, it needs action instead.

A pending call may still succeed, so cancel it at the destination first. Filters without an ID leave it out.

Ebb also sends an undo again, such as a refund. If that needs a new request, the undo waits for "ebb saga retry" instead.
The preview shows what Ebb would send.

Examples:

  ebb saga record not-happened 21 billing --reason "not in the gateway's report"
  ebb saga record not-happened 21 billing undo --reason "the gateway has no refund"
  ebb saga record not-happened --destination billing --direction do --error timeout --dry-run`
}

func (c *recordNotHappenedCmd) Run(e *env) error {
	return c.resolve(e, resolve.Request{Action: explain.NotHappened})
}

type recordRejectedCmd struct{ stepFlags }

func (recordRejectedCmd) Help() string {
	return `Ebb continues as after any rejection, which normally undoes the saga. With on_rejected: ignore, the saga goes on without
the call. With on_rejected: park, past a pivot or in a saga that has completed, the step needs action instead.

A declined undo leaves its call in effect. It needs action until you retry it, record it as manual or skip it.

Example:

  ebb saga record rejected 21 billing --reason "declined, says the dashboard"`
}

func (c *recordRejectedCmd) Run(e *env) error {
	return c.resolve(e, resolve.Request{Action: explain.Rejected})
}

type recordManualCmd struct {
	Reference string `help:"Record of your work, such as a ticket or transaction ID." required:"" placeholder:"WHERE"`
	responseFlags
	stepFlags
}

func (recordManualCmd) Help() string {
	return `Use this if you did the work yourself, for example by refunding in the provider's dashboard. If Ebb's own request took
effect, use "ebb saga record happened" instead. Both count the step as done, and Ebb does not send it. If the saga is undone,
Ebb undoes a manual call like any other, so pass its response with --response.

Unlike "happened", this says nothing about Ebb's own request. If that is pending or in doubt, the order needs action until
you have checked it. Cancel or reverse it at the destination if necessary, and then run "ebb saga dismiss-conflict".

A call that its order may not want is recorded only if you pass an ID or its --code. ` + describeApprovalCodes() + `

Example:

  ebb saga record manual 21 billing undo --reference R-4711 --reason "API closed"`
}

func (c *recordManualCmd) Run(e *env) error {
	r, err := c.readRequest(explain.Manual)
	if err != nil {
		return err
	}
	r.Reference = c.Reference
	return c.resolve(e, r)
}

type recordNotNeededCmd struct{ stepFlags }

func (recordNotNeededCmd) Help() string {
	return `Use this after "ebb saga skip" has given up on a call. Ebb stops reporting the call as missing, and sends the steps that
depend on it. If the call was in doubt or pending when you skipped it, first record whether it happened.

Filters select calls that were given up.

Example:

  ebb saga record not-needed 21 shipping --reason "the customer collected it"`
}

func (c *recordNotNeededCmd) Run(e *env) error {
	return c.resolve(e, resolve.Request{Action: explain.NotNeeded})
}

type sagaSkipCmd struct{ stepFlags }

func (sagaSkipCmd) Help() string {
	return `Skipping a required call gives it up. Its saga ends as partly completed, and a step that depends on it needs action.
A call in doubt may still have an effect.

Skipping an undo leaves its call in effect, and its saga ends as partly undone. If you skip a refund, the customer stays
charged. If you made the refund yourself, use "ebb saga record manual". The undos that waited for a skipped one are then
sent. To give them up too, use "ebb saga stop-undo".

Filters select the steps that need action, including undos. If --destination names a removed destination, they also select
its unsent calls. A call that its order may not want is skipped only if you pass an ID or its --code. ` + describeApprovalCodes() + `

Examples:

  ebb saga skip 21 shipping undo --reason "package delivered and paid for"
  ebb saga skip --destination loyalty --direction do --dry-run`
}

func (c *sagaSkipCmd) Run(e *env) error {
	return c.resolve(e, resolve.Request{Action: explain.Skip})
}

type sagaStopUndoCmd struct {
	sagaFilter
	StepDestination string `arg:"" optional:"" name:"destination" help:"Destination that rejected the undo. Omit it to use filters."`
	bulkFlags
	connFlags
}

func (sagaStopUndoCmd) Help() string {
	return `Use this to keep the money when an undo is refused. For example, a used ticket cannot be voided, and the refund waits for
that void. Ebb gives up both, so their calls stay in effect and the order ends as partly undone. Undos that do not wait
for the rejected one are still sent.

A later attempt of the order needs action, because it could charge a second time. Ebb changes nothing if one of the
undos may already have taken effect. Filters select rejected undos.

Example:

  ebb saga stop-undo 21 tickets --reason "the ticket was scanned"`
}

func (c *sagaStopUndoCmd) Run(e *env) error {
	flags := stepFlags{
		sagaFilter: c.sagaFilter, StepDestination: c.StepDestination, StepDirection: saga.Undo.String(),
		bulkFlags: c.bulkFlags, connFlags: c.connFlags,
	}
	return flags.resolve(e, resolve.Request{Action: explain.StopUndo})
}

type sagaSendNowCmd struct{ stepFlags }

func (sagaSendNowCmd) Help() string {
	return `The call still waits for the steps that it runs after. Filters select the calls that wait for their delay, or whose event has
no valid time for it.

Example:

  ebb saga send-now 21 reminder --reason "the guest arrives early"`
}

func (c *sagaSendNowCmd) Run(e *env) error {
	return c.resolve(e, resolve.Request{Action: explain.SendNow})
}

type sagaAcceptConflictCmd struct{ stepFlags }

func (sagaAcceptConflictCmd) Help() string {
	return `Confirm the delivered result at the destination first. What follows depends on that result:

  - A call or an undo succeeded after all. Ebb counts it as done, and undoes such a call if its saga is or was being undone.
  - A call failed after all. Ebb counts it as rejected. If its saga still needs it, retry it or undo the saga.
  - An undo failed after all. Ebb sends it again, with a new idempotency key.

Example:

  ebb saga accept-conflict 21 billing undo --reason "the bank returned the refund"`
}

func (c *sagaAcceptConflictCmd) Run(e *env) error {
	return c.resolve(e, resolve.Request{Action: explain.AcceptConflict})
}

type sagaDismissConflictCmd struct{ stepFlags }

func (sagaDismissConflictCmd) Help() string {
	return `The step is unchanged, and Ebb sends nothing to correct it. The order's waiting calls and undos are then
sent, so settle the difference at the destination first.

Example:

  ebb saga dismiss-conflict 21 billing --reason "charged again manually"`
}

func (c *sagaDismissConflictCmd) Run(e *env) error {
	return c.resolve(e, resolve.Request{Action: explain.DismissConflict})
}

// responseFlags supplies a destination response that was obtained outside of Ebb.
type responseFlags struct {
	Response string `help:"File with the destination's response body, or - for standard input. The undo and later steps read it." placeholder:"FILE" type:"existingfile"`
	Status   int    `help:"HTTP status of the response. Defaults to 200." name:"response-status" placeholder:"CODE"`

	WithoutResponse bool `help:"Continue without a response. An undo or a later step that reads it then needs action."`
}

// readRequest returns the request for an action, with the response that the flags name.
func (f responseFlags) readRequest(action explain.Action) (resolve.Request, error) {
	r := resolve.Request{Action: action, Status: f.Status, WithoutResponse: f.WithoutResponse}
	if f.Response == "" {
		return r, nil
	}
	body, err := readInput(f.Response, httpcall.MaxBody)
	if err != nil {
		return r, cmderr.Usage(fmt.Errorf("--response: %w", err))
	}
	r.Response = string(body)
	return r, nil
}

// readInput reads a file, or standard input if path is "-".
func readInput(path string, limit int) ([]byte, error) {
	if path == "-" {
		return userfile.ReadOpen(os.Stdin, limit)
	}
	return userfile.Read(path, limit)
}

// openInput opens a file, or standard input if path is "-".
func openInput(path string) (io.ReadCloser, error) {
	if path == "-" {
		return io.NopCloser(os.Stdin), nil
	}
	return os.Open(path)
}
