package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// decisionFlags holds the flags of a command that executes its plan at once, without an operation.
type decisionFlags struct {
	changeFlags
	Wait bool `help:"Wait until each saga has finished, and exit 1 if one needs action." xor:"dry-run"`
}

type sagaUndoCmd struct {
	ID string `arg:"" help:"Aggregate (SOURCE/ID or ID) or saga ID." nonempty:""`
	decisionFlags
	connFlags
}

func (sagaUndoCmd) Help() string {
	return `Ebb makes no more calls for the saga, and undoes its completed steps in reverse order. This cannot be reversed. It also
undoes the sagas that build on this one or, for a create event, the later events of its aggregate. A call that has no undo
stays in effect.

Ebb refuses to undo a later event alone if it still owes a call with on_rejected: park, or has made one that has no undo.
If the source has operators_cancel: false, you can undo only a saga for which Ebb has left that decision to you, for example
after a rejection, or after its service has canceled it past the pivot.

Example:

  ebb saga undo 21 --reason "the warehouse cannot fulfill it"`
}

func (c *sagaUndoCmd) Run(e *env) error {
	return c.decide(e, c.connFlags, c.ID, resolve.Request{Action: explain.Compensate})
}

type sagaKeepCmd struct {
	ID string `arg:"" help:"Aggregate (SOURCE/ID or ID) or saga ID." nonempty:""`
	decisionFlags
	connFlags
}

func (sagaKeepCmd) Help() string {
	return `Dismisses the cancel. Nothing is undone or refunded, and the remaining steps continue. To apply the cancel instead, use
"ebb saga undo". If the aggregate has several sagas, pass the ID of the one that waits for this decision.

If Ebb has already begun to undo the order, and an undo was rejected, use "ebb saga stop-undo" to keep the rest.

Example:

  ebb saga keep 21 --reason "package already shipped"`
}

func (c *sagaKeepCmd) Run(e *env) error {
	return c.decide(e, c.connFlags, c.ID, resolve.Request{Action: explain.Keep})
}

// decide previews r for the saga that ref identifies, and applies it after confirmation.
func (f decisionFlags) decide(e *env, conn connFlags, ref string, r resolve.Request) error {
	if err := f.check(false); err != nil {
		return err
	}
	s, err := e.openOperatorSession(conn)
	if err != nil {
		return err
	}
	defer s.Close()
	cfg := inspectConfig(s.Env, s.Store)
	id, err := inspect.ResolveSaga(e.ctx, cfg, ref, r.Destination, r.Direction)
	if multiple, ok := errors.AsType[*inspect.MultipleSagasError](err); ok {
		return cmp.Or(checkKeep(r, multiple.Matches[0]), withSagaChoices(multiple))
	}
	if err != nil {
		return err
	}
	target, err := s.Store.Views.SagaOf(e.ctx, id)
	if err != nil {
		return err
	}
	if err := checkKeep(r, target); err != nil {
		return err
	}
	d := bulk.Decision{Saga: id, Request: r}
	plan, err := f.approve(e, s.Pool, bulk.Decide, d.Target(), func() (preview, error) {
		plan, err := d.Preview(e.ctx, cfg)
		return previewOf(plan), withDecisionHint(err, target.Key())
	})
	if err != nil {
		return err
	}
	if plan == "" {
		return nil
	}
	if err := d.Apply(e.ctx, cfg, plan, e.auditInfo(f.Reason)); err != nil {
		return withDecisionHint(err, target.Key())
	}
	result := actionResult{id.String(), r.Destination, r.Direction, string(r.Action)}
	if err := printOne(e, result, func(w io.Writer, _ actionResult) { printDecision(w, d, target) }); err != nil {
		return err
	}
	return f.awaitSagas(e, s.Pool, s.Store, plan)
}

// checkKeep returns an error that leads to "ebb saga stop-undo" if r is a Keep, and only that command can keep anything in
// the aggregate of v.
func checkKeep(r resolve.Request, v sagastore.SagaView) error {
	awaitsDecision := func(s *saga.Saga) bool { return s.PendingDecision != "" }
	if r.Action != explain.Keep || slices.ContainsFunc(v.Aggregate.Sagas, awaitsDecision) {
		return nil
	}
	stop := explain.StopUndoCommand(v.Aggregate)
	if stop.IsZero() {
		return nil
	}
	return fmt.Errorf("%w, but an undo is blocked; to preview keeping what it holds back, run %s",
		saga.ErrNoPendingDecision, stop.DryRun().Code())
}

// withSagaChoices adds the sagas to choose from to the error.
func withSagaChoices(multiple *inspect.MultipleSagasError) error {
	var choices strings.Builder
	for _, s := range multiple.Matches {
		fmt.Fprintf(&choices, "\n  %s  %s, version %d  %s", s.ID, s.EventType, s.Version, explain.StatusOf(s).Title())
		if s.Attention != "" {
			fmt.Fprintf(&choices, ": %s", escape(s.Attention))
		}
	}
	return cmderr.Usage(fmt.Errorf("%w; nothing was changed: specify a saga ID%s", multiple, choices.String()))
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

type sagaUndoHeldCmd struct {
	sagaFilter
	decisionFlags
	connFlags
}

func (sagaUndoHeldCmd) Help() string {
	return `Requires --destination. First investigate the failures, and pause the destination if it is still failing. Sagas that fail
after the preview stay on hold. If the destination rejected valid requests, fix it and run "ebb saga retry --step HELD" instead.

Example:

  ebb saga undo-held --destination billing --reason "the card issuer shut down"`
}

func (c *sagaUndoHeldCmd) Run(e *env) error {
	s := bulk.Selection{Action: bulk.Compensate, Filter: c.filter()}
	if s.Step != "" && s.Step != inspect.StepHeld {
		return cmderr.Usage(errors.New("undo-held applies only to steps that are on hold"))
	}
	s.Step = inspect.StepHeld
	// The checks and the preview are those of an operation without a rate.
	flags := bulkFlags{changeFlags: c.changeFlags}
	if err := flags.checkSelection(s); err != nil {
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
	plan, err := flags.approveSelection(e, inspectConfig(session.Env, session.Store), s, nil)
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
func (f decisionFlags) awaitSagas(e *env, pool *pgxpool.Pool, store *sagastore.Store, plan string) error {
	if !f.Wait {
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
	case errors.Is(err, resolve.ErrNotSuccess):
		return cmderr.Usage(fmt.Errorf("%w; pass the right --response or --response-status, or record another result", err))
	case errors.Is(err, resolve.ErrUnconfirmed):
		if unusable, ok := errors.AsType[*resolve.UnusableError](err); ok && unusable.Missing != "" {
			err = fmt.Errorf("%w (the destination file reads %s)", err, unusable.Missing)
		}
		const advice = "pass the response with --response FILE, or accept a manual undo with --without-response"
		return cmderr.Usage(fmt.Errorf("nothing was changed: %w; %s", err, advice))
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
