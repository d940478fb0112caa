package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// sagaCmd has one subcommand for each action, named after the verb of the console's button. Those
// that record a fact use the words of an answer sheet. Releasing a hold is separate from undo,
// because it takes filters.
type sagaCmd struct {
	List sagaListCmd `cmd:"" group:"Look" help:"List sagas and what they are waiting for, most recent first."`
	Show sagaShowCmd `cmd:"" group:"Look" help:"Show the steps, attempts and blockers of a saga, or of all sagas for an aggregate."`

	Retry    sagaRetryCmd    `cmd:"" group:"Act on steps" help:"Retry the steps that need action in the selected sagas."`
	Record   sagaRecordCmd   `cmd:"" group:"Act on steps" help:"Record what became of a call."`
	Skip     sagaSkipCmd     `cmd:"" group:"Act on steps" help:"End a step without sending it."`
	StopUndo sagaStopUndoCmd `cmd:"" group:"Act on steps" help:"Give up a rejected undo and the undos that wait for it, such as a refund."`
	SendNow  sagaSendNowCmd  `cmd:"" group:"Act on steps" help:"Send a call without waiting for its delay."`

	AcceptConflict  sagaAcceptConflictCmd  `cmd:"" group:"Act on steps" help:"Replace a recorded result with the delivered one that contradicts it."`
	DismissConflict sagaDismissConflictCmd `cmd:"" group:"Act on steps" help:"Keep a recorded result, and stop reporting its conflict."`

	Sheet  sagaSheetCmd  `cmd:"" group:"Answer for many calls in doubt" help:"Print an answer sheet, with one row for each call in doubt at a destination."`
	Answer sagaAnswerCmd `cmd:"" group:"Answer for many calls in doubt" help:"Record the answers of a sheet that you have filled in."`

	Cancel   sagaCancelCmd   `cmd:"" group:"Act on whole sagas" help:"Cancel aggregates and undo their completed steps."`
	Undo     sagaUndoCmd     `cmd:"" group:"Act on whole sagas" help:"Undo the completed steps of one saga, even past its pivot."`
	Keep     sagaKeepCmd     `cmd:"" group:"Act on whole sagas" help:"Keep the completed steps of a saga that was canceled after its pivot."`
	UndoHeld sagaUndoHeldCmd `cmd:"" group:"Act on whole sagas" help:"Release a destination's compensation hold, and undo the sagas in it."`
}

type sagaListCmd struct {
	sagaFilter
	After string `help:"ID of the last saga on the previous page." placeholder:"ID"`
	limitFlag
	dbFlags
}

func (sagaListCmd) Help() string {
	return `The filters mean the same for the other commands of "ebb saga", and for "ebb replay". Each of those acts on the listed
sagas whose state allows it. --destination, --direction, --step, --code and --error must match the same step. The
exception is "ebb replay --mode resend", whose time range selects calls instead of events.

--status and --customer select whole aggregates, so the list includes their finished sagas. To list only the sagas with a
step that needs action, use --step PARKED.

Examples:

  ebb saga list --status needs-action
  ebb saga list --status undone --since 1d
  ebb saga list --step PARKED --error 409 --since 2h
  ebb saga list --state COMPENSATING --json | jq -r .sagaId`
}

func (c *sagaListCmd) Run(e *env) error {
	var after saga.ID
	if c.After != "" {
		var err error
		after, err = saga.ParseID(c.After)
		if err != nil {
			return cmderr.Usage(fmt.Errorf("--after: %w; use the last ID from the previous page", err))
		}
	}
	r, err := e.openOrders(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	sagas, err := inspect.ListSagas(e.ctx, inspectConfig(r.Env, r.Store), c.filter(), after, int(c.Limit))
	if err != nil {
		return err
	}
	return printList(e, sagas, func(w io.Writer, sagas []sagastore.SagaView) {
		rows := make([][]string, len(sagas))
		types := make([]string, len(sagas))
		for i, s := range sagas {
			types[i] = s.Aggregate.Type
			status := explain.StatusOf(s).Title()
			rows[i] = []string{s.Key().String(), s.EventType, status, stepProgress(s.Steps), formatTime(s.CreatedAt), s.Headline.String()}
		}
		printTable(w, "sagas", []string{strings.ToUpper(explain.IDHeading(types)), "EVENT", "STATUS", "STEPS", "CREATED", "WHAT HAPPENED"}, rows)
		if len(sagas) == int(c.Limit) {
			fmt.Fprintf(w, "more: --after %s\n", sagas[len(sagas)-1].ID)
		}
	})
}

// stepProgress formats the number of finished steps out of the total.
func stepProgress(steps []sagastore.StepView) string {
	finished := 0
	for _, t := range steps {
		if t.State.Terminal() {
			finished++
		}
	}
	return fmt.Sprintf("%d/%d", finished, len(steps))
}

type sagaShowCmd struct {
	dbFlags
	ID    string `arg:"" help:"Aggregate (SOURCE/ID or ID) or saga ID."`
	Calls bool   `help:"Include requests and successful responses, with sensitive values masked. Always included with --json."`
}

func (sagaShowCmd) Help() string {
	return `Examples:

  ebb saga show 21
  ebb saga show booking/77 --calls
  ebb saga show 019347a0-6c5e-7c3a-9d55-0f2f4bd1a001
  ebb saga show 21 --json | jq '.steps[] | {destination, state, waits}'`
}

func (c *sagaShowCmd) Run(e *env) error {
	r, err := e.openOrders(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	target, err := inspect.Resolve(e.ctx, inspectConfig(r.Env, r.Store), c.ID)
	if err != nil {
		return err
	}
	sagas, err := target.Sagas(e.ctx, r.Store.Views)
	if err != nil {
		return err
	}
	if err := annotateSagas(e.ctx, r, sagas, !c.Calls && !e.json); err != nil {
		return err
	}
	key := sagas[0].Key()
	undelivered, err := inspect.UndeliveredEvents(e.ctx, inspectConfig(r.Env, r.Store), []sagastore.Key{key})
	if err != nil {
		return err
	}
	return printList(e, sagas, func(w io.Writer, sagas []sagastore.SagaView) {
		printMatch(w, c.ID, target)
		if event, exists := undelivered[key]; exists {
			printUndelivered(w, key, event)
		}
		printSagas(w, sagas)
	})
}

// annotateSagas adds wait reasons and step attempts to sagas.
func annotateSagas(ctx context.Context, r *dial.Reader, sagas []sagastore.SagaView, brief bool) error {
	if err := inspect.Explain(ctx, r.Pool, r.Store, sagas); err != nil {
		return err
	}
	return inspect.Details(ctx, r.Pool, r.Store, brief, sagas)
}

type sagaRetryCmd struct {
	sagaFilter
	bulkFlags
	dbFlags
}

func (sagaRetryCmd) Help() string {
	return `To see the selected sagas, run "ebb saga list" with the same filters.

The compensator runs the operation in the background. It retries one step at a time until one succeeds, then increases
the batch size. If the first three fail, or an entire later batch fails, the operation stops and skips the rest. A step
that is rejected again needs action again, and its saga is not undone.

A call in doubt is retried only if Ebb can look it up or resend it safely. Otherwise, use "ebb saga record".
A pending call only keeps waiting.

A call that its order may not want is retried only if you pass its saga ID or its --code. ` + describeApprovalCodes() + `

Examples:

  ebb saga retry 21 --reason "gateway recovered"
  ebb saga retry --destination billing --error timeout --dry-run
  ebb saga retry --destination billing --error timeout --yes --wait --reason "gateway recovered"`
}

// describeApprovalCodes returns a sentence that lists the codes of the calls that their orders may not want.
func describeApprovalCodes() string {
	var codes []string
	for _, code := range saga.ApprovalCodes() {
		codes = append(codes, string(code))
	}
	return "Those codes are " + wording.List(codes) + "."
}

func (c *sagaRetryCmd) Run(e *env) error {
	return c.startOperation(e, c.dbFlags, bulk.Selection{Action: bulk.Retry, Filter: c.filter()}, nil)
}

type sagaCancelCmd struct {
	AcceptLoss bool  `help:"Cancel nothing, and stop reporting the aggregates that an earlier cancel has left in effect."`
	Operation  int64 `help:"Operation of that earlier cancel, for --accept-loss." placeholder:"ID"`
	sagaFilter
	bulkFlags
	dbFlags
}

func (sagaCancelCmd) Help() string {
	return `Cancels the aggregates whose sagas "ebb saga list" shows for the same filters. An aggregate that was created outside the
time range is not canceled. --destination and --direction require an ID, --step, --code or --error.

Prints the steps to undo for each aggregate and asks for confirmation. The operation runs in the background. It cancels
one aggregate at a time until one is undone, then increases the batch size. If the first three fail, or an entire
later batch fails, the operation stops and skips the rest.

An aggregate that has a new event or result after the preview, such as a shipment, is not canceled. "ebb status" reports
it, and any that a stopped operation never reached, until you cancel it again or pass --accept-loss.

The compensator undoes the create event's saga and the later ones. Ebb does not change the service's tables, so the
service learns of the cancel from the outcome. If a pivot has succeeded or has an unknown result, the cancel waits for
"ebb saga keep" or "ebb saga undo". If the source has operators_cancel: false, only its service can cancel.

Examples:

  ebb saga cancel booking/77 --yes --wait --reason "guest request"
  ebb saga cancel --destination shipping --step PARKED --dry-run
  ebb saga cancel --customer c-1 --since 09:00Z --until 11:00Z --reason "placed by a bot"
  ebb saga cancel --accept-loss --operation 7 --reason "the skipped bookings should stay"`
}

func (c *sagaCancelCmd) Run(e *env) error {
	s := bulk.Selection{Action: bulk.Cancel, Filter: c.filter()}
	if c.AcceptLoss || c.Operation != 0 {
		return c.acceptLoss(e, s)
	}
	return c.startOperation(e, c.dbFlags, s, nil)
}

// skippedCancels is what --accept-loss gives up on.
type skippedCancels struct {
	Operation  int64    `json:"operation"`
	Aggregates []string `json:"aggregates"`
}

// count returns the number of aggregates with their noun, or "nothing".
func (s skippedCancels) count() string {
	if len(s.Aggregates) == 0 {
		return "nothing"
	}
	types := make([]string, len(s.Aggregates))
	for i, ref := range s.Aggregates {
		types[i], _, _ = strings.Cut(ref, "/")
	}
	return explain.Count(len(types), types)
}

func (s skippedCancels) print(w io.Writer) {
	fmt.Fprintf(w, "operation %d has left %s in effect\n", s.Operation, s.count())
	for _, aggregate := range s.Aggregates {
		fmt.Fprintf(w, "  %s\n", escape(aggregate))
	}
}

// acceptLoss ends the finding about an operation's skipped cancels, after confirmation.
func (c *sagaCancelCmd) acceptLoss(e *env, s bulk.Selection) error {
	if !c.AcceptLoss || c.Operation == 0 {
		return cmderr.Usage(errors.New("--accept-loss and --operation ID must be used together"))
	}
	if s.HasFilters() || c.Plan != "" || c.Rate != 0 || c.Wait {
		return cmderr.Usage(errors.New("--accept-loss cannot be combined with filters, --plan, --rate or --wait"))
	}
	if err := c.confirmFlags.check(); err != nil {
		return err
	}
	r, err := e.openOrders(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	aggregates, err := bulk.SkippedCancels(e.ctx, r.Pool, c.Operation)
	if err != nil {
		return err
	}
	skipped := skippedCancels{c.Operation, aggregates}
	if c.DryRun || len(aggregates) == 0 {
		return printOne(e, skipped, func(w io.Writer, s skippedCancels) { s.print(w) })
	}
	summary := "Give up on canceling " + skipped.count()
	if err := c.requireConfirmation(e, preview{bulk.Header{Summary: summary}, skipped, skipped.print}); err != nil {
		return err
	}
	if err := bulk.AcceptLoss(e.ctx, r.Pool, c.Operation, e.auditInfo(c.Reason)); err != nil {
		return err
	}
	return printOne(e, skipped, func(w io.Writer, _ skippedCancels) { fmt.Fprintln(w, "The loss is accepted.") })
}
