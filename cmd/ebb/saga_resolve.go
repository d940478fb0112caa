package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/export"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

type sagaResolveCmd struct {
	sagaFilter
	StepDestination string `arg:"" optional:"" name:"destination" help:"Destination of the step. Omit it to select steps with filters."`
	StepDirection   string `arg:"" optional:"" name:"direction" help:"Step direction: do or undo." enum:"do,undo" default:"do"`

	Happened    bool   `help:"Confirm that the call took effect. The step is marked as done, and is undone along with its saga." xor:"verdict" required:""`
	NotHappened bool   `help:"Confirm that the call had no effect and is not still in flight. The step is retried, or abandoned if the saga is being undone." xor:"verdict" required:""`
	Rejected    bool   `help:"Confirm that the destination declined a call that is pending or in doubt. The saga is undone. A declined undo needs action until you retry it." xor:"verdict" required:""`
	Manual      string `help:"Mark the step as completed manually outside Ebb, with a reference such as a ticket or transaction ID." xor:"verdict" required:"" placeholder:"WHERE"`
	Skip        bool   `help:"End the step without a call. Skipping a required call gives it up, and leaves its saga partly completed." xor:"verdict" required:""`
	NotNeeded   bool   `help:"Record that a call which was given up is no longer needed. The steps that depend on it are sent." xor:"verdict" required:""`
	SendNow     bool   `help:"Send a call without waiting for its delay. With filters, it selects the steps that are asleep or have no valid time." xor:"verdict" required:""`

	AcceptConflict  bool `help:"Replace the recorded result with the delivered one that contradicts it. A late success is undone if its saga was, and a failed undo is sent again." xor:"verdict" required:""`
	DismissConflict bool `help:"Clear the alert for a delivered result that contradicts the recorded one. The step is unchanged." xor:"verdict" required:""`

	Keep       bool `help:"Keep an aggregate that was canceled after a pivot, instead of undoing it." xor:"verdict" required:""`
	Compensate bool `help:"Undo an unfinished or completed saga, even past its pivot. Also undo the sagas that depend on it or, for a create event, its whole lifecycle." xor:"verdict" required:""`
	responseFlags
	exportFlags
	bulkFlags
	connFlags
}

func (sagaResolveCmd) Help() string {
	return `Check the outcome at the destination first, using the step's Idempotency-Key from "ebb saga show". The command
prints what it would record and send, and asks for confirmation.

Without a destination argument, it resolves every step that matches the filters and is blocked or has a conflict. That
operation runs in the background, in growing batches like "ebb saga retry".

To answer for many calls in doubt, pass the destination's own list of them to --export, with --happened or --rejected. Each
row supplies its call's response. A call without a row stays in doubt, unless --complete confirms that it did not happen.
Take the destinations in the order in which "ebb status" lists them. For undos, add --direction undo.

If several sagas of the aggregate have a step at the destination, pass a saga ID, which "ebb saga show" prints.

--keep and --compensate apply to a whole saga. A cancel after a pivot requires one of them, on the create's saga. If the
source has operators_cancel: false, only a saga that a destination rejected, or whose service canceled it after the
pivot, can be undone.

A step that was rejected under on_rejected: park is still owed. Retry it, settle it yourself and use --manual, or give it
up with --skip. Later events then continue, but a step that depends on the given-up call needs action. You can record that
call later with --manual or --not-needed. With filters, --not-needed selects given-up calls instead of blocked steps.

--compensate with --destination NAME --step HELD releases the destination's compensation hold. First investigate the
failures, and pause the destination if it is still failing. Sagas that fail after the preview stay on hold. If the
destination rejected valid requests, fix it and run "ebb saga retry" with the same filters instead.

For a single saga or a hold, --wait waits until each saga has finished, and exits 1 if one requires operator action.

Examples:

  ebb saga resolve 21 billing --happened --response charge.json --reason "found in the gateway dashboard"
  ebb saga resolve 21 billing --not-happened --reason "not in the daily gateway report"
  ebb saga resolve 21 billing undo --manual "refund 4711" --reason "gateway decommissioned"
  ebb saga resolve 21 shipping undo --skip --reason "package delivered and paid for"
  ebb saga resolve 21 shipping --not-needed --reason "the customer collected it"
  ebb saga resolve 21 billing --rejected --reason "the gateway dashboard shows it as declined"
  ebb saga resolve 21 billing undo --accept-conflict --reason "the bank returned the refund"
  ebb saga resolve 21 billing --dismiss-conflict --reason "charged again manually"
  ebb saga resolve --destination billing --direction do --error timeout --not-happened --dry-run
  ebb saga resolve --destination billing --happened --export charges.csv --match order --where status=paid --complete 912 --dry-run
  ebb saga resolve 21 --keep --reason "package already shipped"
  ebb saga resolve 21 --compensate --reason "the warehouse cannot fulfill it"
  ebb saga resolve --compensate --destination billing --step HELD --reason "the card issuer shut down"`
}

func (c *sagaResolveCmd) Run(e *env) error {
	r := resolve.Request{Action: c.action(), Reference: c.Manual, Status: c.Status, WithoutResponse: c.WithoutResponse}
	if c.Response != "" {
		body, err := readInputFile("--response", c.Response, maxResponseBytes)
		if err != nil {
			return cmderr.Usage(err)
		}
		r.Response = string(body)
	}
	if c.Export != "" || !c.ExportOptions.IsZero() {
		return c.resolveFromExport(e, r)
	}
	if err := r.Validate(); err != nil {
		return err
	}
	f := c.filter()
	switch {
	case c.StepDestination != "":
		r.Destination = c.StepDestination
		r.Direction = c.StepDirection
		return c.decide(e, r)
	case c.Compensate && (f.Step == inspect.StepHeld || f.ID == "" && c.Plan != ""):
		return c.releaseHold(e, bulk.Selection{Action: bulk.Compensate, Filter: f})
	case c.Keep || c.Compensate:
		return c.decide(e, r)
	}
	return c.startOperation(e, c.dbFlags, bulk.Selection{Action: bulk.Resolve, Filter: f, Resolution: r}, nil)
}

// exportFlags supplies a destination's own list of the calls that it has processed.
type exportFlags struct {
	Export string `help:"File in which the destination lists its calls, as CSV, a JSON array or JSON lines, or - for standard input." placeholder:"FILE" nonempty:""`

	ExportOptions export.Options `embed:""`
}

func (c *sagaResolveCmd) resolveFromExport(e *env, r resolve.Request) error {
	switch {
	case c.Export == "":
		return cmderr.Usage(errors.New("--match, --where, --field and --complete require --export FILE"))
	case c.StepDestination != "":
		return cmderr.Usage(errors.New("--export takes --destination NAME instead of a destination argument"))
	case c.Plan != "":
		return cmderr.Usage(errors.New("the plan already has the export's answers, so leave out --export and its options"))
	}
	data, err := readInputFile("--export", c.Export, export.MaxBytes)
	if err != nil {
		return cmderr.Usage(err)
	}
	options := c.ExportOptions
	options.ExportedAt = modificationTime(c.Export)
	file, err := export.Parse(data, options)
	if err != nil {
		return err
	}
	s := bulk.Selection{Action: bulk.Resolve, Filter: c.filter(), Resolution: r, Export: file}
	s.Direction = cmp.Or(s.Direction, "do")
	return c.startOperation(e, c.dbFlags, s, nil)
}

// modificationTime returns when an input file was last written. It is zero if that is unknown, as for a pipe.
func modificationTime(path string) time.Time {
	info, err := os.Stat(path)
	if path == "-" {
		info, err = os.Stdin.Stat()
	}
	if err != nil {
		return time.Time{}
	}
	if !info.Mode().IsRegular() {
		return time.Time{}
	}
	return info.ModTime()
}

func (c *sagaResolveCmd) action() explain.Action {
	switch {
	case c.Happened:
		return explain.Happened
	case c.NotHappened:
		return explain.NotHappened
	case c.Rejected:
		return explain.Rejected
	case c.AcceptConflict:
		return explain.AcceptConflict
	case c.DismissConflict:
		return explain.DismissConflict
	case c.Keep:
		return explain.Keep
	case c.Compensate:
		return explain.Compensate
	case c.NotNeeded:
		return explain.NotNeeded
	case c.SendNow:
		return explain.SendNow
	case c.Skip:
		return explain.Skip
	}
	return explain.Manual
}

// checkDecision validates the flags of a decision about one saga.
func (c *sagaResolveCmd) checkDecision(r resolve.Request) error {
	single := c.Filter.ID != "" && c.Filter == inspect.Filter{ID: c.Filter.ID} && c.Rate == 0
	switch {
	case !single && c.StepDestination != "":
		return cmderr.Usage(errors.New("filters and --rate cannot be combined with a destination argument"))
	case !single && c.Keep:
		return cmderr.Usage(errors.New("--keep requires an ID, and takes no filters or --rate"))
	case !single:
		return cmderr.Usage(errors.New("--compensate requires either an ID without filters or --rate, or --destination NAME --step HELD"))
	}
	if err := c.check(false); err != nil {
		return err
	}
	return r.Validate()
}

// decide previews r for the saga that the ID argument identifies, and applies it after confirmation.
func (c *sagaResolveCmd) decide(e *env, r resolve.Request) error {
	if err := c.checkDecision(r); err != nil {
		return err
	}
	s, err := e.openOperatorSession(c.connFlags)
	if err != nil {
		return err
	}
	defer s.Close()
	cfg := inspectConfig(s.Env, s.Store)
	id, err := inspect.ResolveSaga(e.ctx, cfg, c.Filter.ID, r.Destination, r.Direction)
	if err != nil {
		return withSagaChoices(err)
	}
	target, err := s.Store.Views.SagaOf(e.ctx, id)
	if err != nil {
		return err
	}
	d := bulk.Decision{Saga: id, Request: r}
	plan, err := c.approve(e, s.Pool, bulk.Decide, d.Target(), func() (preview, error) {
		plan, err := d.Preview(e.ctx, cfg)
		return previewOf(plan), withDecisionHint(err, target.Key())
	})
	if err != nil {
		return err
	}
	if plan == "" {
		return nil
	}
	if err := d.Apply(e.ctx, cfg, plan, e.auditInfo(c.Reason)); err != nil {
		return withDecisionHint(err, target.Key())
	}
	result := actionResult{id.String(), r.Destination, r.Direction, string(r.Action)}
	if err := printOne(e, result, func(w io.Writer, _ actionResult) { printDecision(w, d, target) }); err != nil {
		return err
	}
	return c.awaitSagas(e, s.Pool, s.Store, plan)
}

// withSagaChoices lists the sagas to choose from if err reports that several match.
func withSagaChoices(err error) error {
	multiple, ok := errors.AsType[*inspect.MultipleSagasError](err)
	if !ok {
		return err
	}
	var choices strings.Builder
	for _, s := range multiple.Matches {
		fmt.Fprintf(&choices, "\n  %s  %s, version %d  %s", s.ID, s.EventType, s.Version, explain.StatusOf(s).Title())
		if s.Attention != "" {
			fmt.Fprintf(&choices, ": %s", escape(s.Attention))
		}
	}
	return cmderr.Usage(fmt.Errorf("%w; nothing was changed: specify a saga ID%s", err, choices.String()))
}

func printDecision(w io.Writer, d bulk.Decision, target sagastore.SagaView) {
	var result string
	switch d.Action {
	case explain.Keep:
		result = target.EventType + " is kept and will not be undone"
	case explain.Compensate:
		result = target.EventType + " is being undone"
	default:
		result = d.Destination + " " + d.Direction + " " + d.Verdict()
	}
	fmt.Fprintf(w, "%s %s: %s\n", target.Aggregate.Type, escape(target.Aggregate.Key), escape(result))
}

// releaseHold previews the compensation of a destination's held sagas, and starts it after
// confirmation.
func (c *sagaResolveCmd) releaseHold(e *env, s bulk.Selection) error {
	if c.Rate != 0 {
		return cmderr.Usage(errors.New("--rate does not apply to --compensate"))
	}
	if err := c.checkSelection(s); err != nil {
		return err
	}
	session, err := e.openOperatorSession(c.connFlags)
	if err != nil {
		return err
	}
	defer session.Close()
	if s.Destination == "" { // --plan replaces it
		s.Destination, err = bulk.TargetOf(e.ctx, session.Pool, c.Plan)
		if err != nil {
			return err
		}
	}
	plan, err := c.approveSelection(e, inspectConfig(session.Env, session.Store), s, nil)
	if err != nil {
		return err
	}
	if plan == "" {
		return nil
	}
	result, err := bulk.ReleaseHold(e.ctx, session.Pool, session.Store.Compensations, s.Destination, plan, e.auditInfo(c.Reason))
	if err != nil {
		return err
	}
	if err := printOne(e, result, printHoldRelease); err != nil {
		return err
	}
	return c.awaitSagas(e, session.Pool, session.Store, plan)
}

func printHoldRelease(w io.Writer, h sagastore.HoldRelease) {
	fmt.Fprintf(w, "sagas released to be undone: %d\n", h.Released)
	if h.Held == 0 {
		fmt.Fprintf(w, "%s is no longer on hold\n", h.Destination)
		return
	}
	fmt.Fprintf(w, "still on hold: %d that were not selected, or failed or changed after the preview; see %s\n",
		h.Held, suggest.CompensateHeld(h.Destination).DryRun().Code())
}

// awaitSagas applies --wait to a plan that was executed without an operation.
func (c *sagaResolveCmd) awaitSagas(e *env, pool *pgxpool.Pool, store *sagastore.Store, plan string) error {
	if !c.Wait {
		return nil
	}
	track, err := bulk.TrackSagas(e.ctx, pool, store, plan)
	if err != nil {
		return err
	}
	p, err := e.follow(track)
	if err != nil {
		return fmt.Errorf("the decision was applied, but its outcome is unknown: %w", err)
	}
	if !e.json {
		printItems(e.stdout, p)
	}
	return p.Err()
}

// withDecisionHint adds the next step to the error of a decision, if there is one.
func withDecisionHint(err error, aggregate sagastore.Key) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, resolve.ErrUnconfirmed):
		return cmderr.Usage(fmt.Errorf("%w; pass it with --response FILE, or accept a manual undo with --without-response", err))
	}
	return fmt.Errorf("%w; see %s", err, suggest.ShowSaga(aggregate.String()).Code())
}

// actionResult is the output of an operator action.
type actionResult struct {
	Saga        string `json:"sagaId"`
	Destination string `json:"destination,omitempty"`
	Direction   string `json:"direction,omitempty"`
	Action      string `json:"action"`
}

// responseFlags supplies a destination response that was obtained outside of Ebb.
type responseFlags struct {
	Response string `help:"File containing the destination's response body, or - for standard input. Used to build the undo request and later steps." placeholder:"FILE" type:"existingfile"`
	Status   int    `help:"HTTP status code of the response. Defaults to 200." name:"response-status" placeholder:"CODE"`

	WithoutResponse bool `help:"Resolve without a response. If the saga is undone later, the step must be undone manually."`
}

// maxResponseBytes is the maximum size of a destination response in bytes.
const maxResponseBytes = 1 << 20

// readInputFile reads the file that a flag names, or standard input if path is "-". limit is in bytes.
func readInputFile(flag, path string, limit int) ([]byte, error) {
	in := io.Reader(os.Stdin)
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", flag, err)
		}
		defer file.Close()
		in = file
	}
	body, err := io.ReadAll(io.LimitReader(in, int64(limit)+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", flag, err)
	case len(body) > limit:
		return nil, fmt.Errorf("%s: exceeds the limit of %d bytes", flag, limit)
	}
	return body, nil
}
