package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Versions provides registered versions of destinations.
type Versions interface {
	VersionOf(ctx context.Context, name string, version int) (*sagastore.Version, error)
	Versions(ctx context.Context) ([]*sagastore.Version, error)
}

// Explain annotates unfinished sagas and their steps with a wait reason and a suggested command.
func Explain(ctx context.Context, db Database, store *sagastore.Store, sagas []sagastore.SagaView) error {
	if !slices.ContainsFunc(sagas, unfinished) {
		return nil
	}
	causes, err := waitCauses(ctx, db)
	if err != nil {
		return err
	}
	return explain(ctx, db, store, causes, sagas)
}

func explain(ctx context.Context, db Database, store *sagastore.Store, causes []Cause, sagas []sagastore.SagaView) error {
	before, err := predecessors(ctx, db, sagas)
	if err != nil {
		return err
	}
	aggregates, env, err := store.Snapshot(ctx, needingSnapshot(sagas, before))
	if err != nil {
		return err
	}
	idle, err := noCompensator(ctx, db, sagas)
	if err != nil {
		return err
	}
	for i := range sagas {
		v := &sagas[i]
		if !unfinished(*v) {
			continue
		}
		x := explainer{saga: *v, causes: causes, before: before[v.ID], noCompensator: idle}
		id, err := saga.ParseID(v.ID)
		if err != nil {
			return err
		}
		if a := aggregates[id]; a != nil {
			x.aggregate = a
			x.stored = a.Find(id)
		}
		if x.aggregate != nil && needsAttention(*v) {
			x.actions, err = allowedActions(ctx, store, x.aggregate, env, id)
			if err != nil {
				return err
			}
		}
		for j := range v.Steps {
			t := &v.Steps[j]
			x.rules = nil
			if version, err := store.VersionOf(ctx, t.Destination, t.Version); err == nil {
				x.rules = &version.Rules
			}
			t.Waits, t.Next = x.step(*t)
			if isParked(*t) {
				t.NextIsRetry = x.bestAction(*t).Action == Retry
				t.NextForAll = x.parkedForAll(*t)
			}
		}
		v.Waits, v.Next = x.sagaReason(v.Steps)
	}
	return nil
}

// noCompensator reports whether one of the sagas is FAILING while no compensator is running.
func noCompensator(ctx context.Context, db Database, sagas []sagastore.SagaView) (bool, error) {
	if !slices.ContainsFunc(sagas, func(v sagastore.SagaView) bool { return v.State == saga.Failing.String() }) {
		return false, nil
	}
	rows, err := db.Query(ctx, "SELECT NOT EXISTS (SELECT FROM ebb.workers WHERE worker_group LIKE 'undo %' "+
		"AND seen_at > statement_timestamp() - $1::interval)", heartbeatTimeout)
	if err != nil {
		return false, fmt.Errorf("read workers: %w", err)
	}
	return pgx.CollectExactlyOneRow(rows, pgx.RowTo[bool])
}

// needingSnapshot returns the sagas that require operator action, or may be waiting for a result or an earlier event.
func needingSnapshot(sagas []sagastore.SagaView, before map[string][]predecessor) (ids []saga.ID) {
	for _, v := range sagas {
		id, err := saga.ParseID(v.ID)
		if err != nil {
			continue
		}
		if needsAttention(v) || slices.ContainsFunc(v.Steps, isResolving) || len(before[v.ID]) > 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

func isResolving(t sagastore.StepView) bool { return t.State == saga.Resolving.String() }

func needsAttention(v sagastore.SagaView) bool {
	return v.Attention != "" || slices.ContainsFunc(v.Steps, isParked)
}

func isParked(t sagastore.StepView) bool { return t.State == saga.Parked.String() }

func unfinished(v sagastore.SagaView) bool {
	state, err := saga.ParseState(v.State)
	return err == nil && state.Open() || v.Attention != "" || slices.ContainsFunc(v.Steps, func(t sagastore.StepView) bool {
		state, err := saga.ParseStepState(t.State)
		return err == nil && !state.Terminal()
	})
}

// explainer determines the wait reasons of a saga's steps.
type explainer struct {
	saga   sagastore.SagaView
	causes []Cause
	before []predecessor
	rules  *saga.Rules // for the step's destination; nil if the version is unknown
	// stored and its aggregate are set only if needingSnapshot selects the saga.
	stored    *saga.Saga
	aggregate *saga.Aggregate
	actions   []AvailableAction // set only if the saga requires operator action
	// noCompensator is true if no process is running to compensate a FAILING saga.
	noCompensator bool
}

// sagaReason derives a saga's wait reason from those of its steps. A saga may be waiting for an
// operator, a destination or an earlier event of its aggregate.
func (x *explainer) sagaReason(steps []sagastore.StepView) (waits, next string) {
	for _, c := range x.causes {
		if c.Kind == Held && x.storedStep(sagastore.StepView{Destination: c.Destination, Direction: saga.Do.String()}).Held() {
			return c.What, c.Next
		}
	}
	for _, match := range []func(sagastore.StepView) bool{
		isParked,
		sagastore.StepView.HasConflict,
		func(t sagastore.StepView) bool { return t.State != saga.Waiting.String() && t.Waits != "" },
		func(t sagastore.StepView) bool { return t.Waits != "" },
	} {
		if i := slices.IndexFunc(steps, match); i >= 0 {
			return steps[i].Waits, steps[i].Next
		}
	}
	if x.saga.Attention != "" {
		return "operator action required: " + x.saga.Attention, x.decision()
	}
	switch {
	case x.saga.State != saga.Failing.String():
		return "", ""
	case x.noCompensator:
		return "no compensator is running", startHint(heartbeat.Compensator)
	}
	return "queued for compensation", ""
}

// decision returns the suggested command for a saga that requires operator action as a whole.
func (x *explainer) decision() string {
	best := x.first(func(AvailableAction) bool { return true })
	if best.Action != Keep {
		return best.Command
	}
	return best.Command + " # to undo nothing; to undo the completed steps: " + suggest.Compensate(x.saga.ID).Code()
}

// step returns a step's wait reason and the suggested command, if any.
func (x *explainer) step(t sagastore.StepView) (waits, next string) {
	if t.HasConflict() {
		return stepName(t) + " requires operator action: a delivered result contradicts the recorded one", x.conflict(t)
	}
	state, err := saga.ParseStepState(t.State)
	if err != nil {
		return "", ""
	}
	if state.Terminal() {
		return "", ""
	}
	cause := x.cause(t)
	stopped := cause != nil && cause.Kind != Busy
	switch {
	case state == saga.Parked:
		return stepName(t) + " requires operator action" + reasonSuffix(t.Reason) + x.blockedSuffix(t), x.parked(t)
	case state == saga.Waiting && t.Direction == saga.Undo.String():
		return x.undoWaitReason(t), ""
	case state == saga.Waiting:
		return x.doWaitReason(t)
	case state == saga.Calling && !t.Outage:
		return callName(t) + " is in progress", ""
	case x.storedStep(t).Response.Kind == saga.Awaited && x.stored.TimeoutCompensates(x.storedStep(t)):
		return callName(t) + " is pending and awaits a delivered result; it will time out" + dueSuffix(t), ""
	case x.storedStep(t).Response.Kind == saga.Awaited:
		return callName(t) + " is pending and awaits a delivered result; it will be parked" + dueSuffix(t), ""
	case stopped:
		return cause.What, cause.Next
	case state == saga.Expected:
		return "the " + t.Destination + " consumer has not read the event yet", ""
	case x.storedStep(t).Pending() && x.stored.NextIsAbort(x.storedStep(t)):
		return callName(t) + " is pending and will be aborted" + dueSuffix(t) + reasonSuffix(t.Reason), ""
	case x.storedStep(t).Pending():
		return callName(t) + " is pending and will be polled" + dueSuffix(t) + reasonSuffix(t.Reason), ""
	case state == saga.Resolving && x.hasLookup(t):
		return callName(t) + " is in doubt and will be looked up" + dueSuffix(t) + reasonSuffix(t.Reason), ""
	case t.Attempt > 0 || t.Outage || state == saga.Resolving:
		return callName(t) + " will be retried" + dueSuffix(t) + reasonSuffix(t.Reason), ""
	case cause != nil && cause.Aggregates > 1:
		return cause.What, ""
	}
	return callName(t) + " is queued", ""
}

func callName(t sagastore.StepView) string {
	if t.Direction == saga.Undo.String() {
		return "the undo call to " + t.Destination
	}
	return "the call to " + t.Destination
}

// cause returns the reason why calls to the step's destination are delayed, or nil if they are not.
func (x *explainer) cause(t sagastore.StepView) *Cause {
	for i, c := range x.causes {
		if c.Destination == t.Destination && c.Kind != Held && c.Kind != Rejecting && (c.Kind != Unattended || c.direction == t.Direction) {
			return &x.causes[i]
		}
	}
	return nil
}

func (x *explainer) hasLookup(t sagastore.StepView) bool {
	dir, err := saga.ParseDirection(t.Direction)
	return err == nil && x.rules != nil && x.rules.HasLookup(dir)
}

// storedStep returns the step as the state machine sees it, or the zero Step.
func (x *explainer) storedStep(t sagastore.StepView) *saga.Step {
	dir, _ := saga.ParseDirection(t.Direction)
	if x.stored == nil || x.stored.Step(t.Destination, dir) == nil {
		return &saga.Step{}
	}
	return x.stored.Step(t.Destination, dir)
}

func (x *explainer) bestAction(t sagastore.StepView) AvailableAction {
	return x.first(func(m AvailableAction) bool { return m.Destination == t.Destination && m.Direction == t.Direction })
}

// conflict returns the suggested command for a step with an open conflict.
func (x *explainer) conflict(t sagastore.StepView) string {
	best := x.bestAction(t)
	if best.Action != AcceptConflict {
		return best.Command + " # after reconciling it with " + t.Destination
	}
	return best.Command + " # if " + t.Destination + " confirms the delivered result; otherwise use --dismiss-conflict"
}

// command returns the command for an action on a step, or "" if the step does not allow it.
func (x *explainer) command(t sagastore.StepView, action Action) string {
	return x.first(func(m AvailableAction) bool {
		return m.Destination == t.Destination && m.Direction == t.Direction && m.Action == action
	}).Command
}

// parked returns the suggested command for a parked step.
func (x *explainer) parked(t sagastore.StepView) string {
	switch x.storedStep(t).Code {
	case saga.ReasonRepeated:
		return x.repeatedCreate(t)
	case saga.ReasonMissingResponse:
		return x.command(t, Manual) + " # after making the call yourself; if it is not needed: `" + x.command(t, Skip) +
			"`; if the earlier step has succeeded since: `" + x.command(t, Retry) + "`"
	}
	best := x.bestAction(t)
	if best.Action == Happened {
		return best.Command + " # if " + t.Destination + " processed the call; otherwise use --not-happened or --rejected" + x.dropResend(t)
	}
	if best.Action != Retry {
		return best.Command
	}
	step := x.storedStep(t)
	if step.Code == saga.ReasonCanceledFirst {
		return x.abandon(t) + " # if the cancel was meant for this create; if the create is new: `" + best.Command + "`"
	}
	retry := best.Command + retryHint(step) + x.dropResend(t)
	switch {
	case step.Code == saga.ReasonUnmatched && !t.InDoubt:
		return retry + ", or fixing the request"
	case step.Pending() && x.command(t, Rejected) != "":
		return retry + "; if " + t.Destination + " declined it: `" + x.command(t, Rejected) + "`"
	case x.command(t, NotHappened) != "":
		return retry + "; or, if " + t.Destination + " did not process the call: `" + x.command(t, NotHappened) + "`; if it did, use --happened"
	case t.Direction == saga.Do.String() && step.NeedsNewKey() && x.stored.AwaitsCompensation():
		return retry + "; if the rejection is valid: " + suggest.Compensate(x.saga.ID).Code()
	case t.Direction == saga.Undo.String() && x.command(t, Manual) != "":
		return retry + "; if it was already undone: `" + x.command(t, Manual) + "`"
	}
	return retry
}

// repeatedCreate returns the suggested command for a parked step of a repeat. One that is not superseded follows a cancel.
func (x *explainer) repeatedCreate(t sagastore.StepView) string {
	retry := suggest.RetrySaga(x.saga.ID)
	skip := suggest.SkipSaga(x.saga.ID)
	if x.storedStep(t).Superseded {
		return skip.String() + " # to dismiss the repeat; to send it as a change: " + retry.Code()
	}
	return retry.String() + " # if it is a new " + Noun([]string{x.saga.Aggregate}) + "; otherwise: " + skip.Code()
}

// abandon returns the command that keeps a step from being called.
func (x *explainer) abandon(t sagastore.StepView) string {
	compensate := x.first(func(m AvailableAction) bool { return m.Action == Compensate })
	return cmp.Or(compensate.Command, x.command(t, Skip))
}

// dropResend returns the part of a shell comment that offers to return a resent step to its earlier
// success, or "" if the resend may have had an effect of its own.
func (x *explainer) dropResend(t sagastore.StepView) string {
	skip := x.command(t, Skip)
	if skip == "" || !x.storedStep(t).PriorSuccess {
		return ""
	}
	return "; to keep the result from before the resend: `" + skip + "`"
}

// parkedForAll is like parked, for all steps that are parked for the same reason as t. An action
// that needs evidence about each step, such as its response, is suggested only for t.
func (x *explainer) parkedForAll(t sagastore.StepView) string {
	step := x.storedStep(t)
	switch step.Code {
	case saga.ReasonCanceledFirst, saga.ReasonRepeated, saga.ReasonMissingResponse: // each needs a decision of its own
		return t.Next
	}
	resolve := func(v suggest.Verdict) string {
		return suggest.ResolveAll(t.Destination, t.Direction, t.Reason, v).Code()
	}
	var next string
	switch x.bestAction(t).Action {
	case Retry:
		next = suggest.RetryAll(t.Destination, t.Reason).String() + retryHint(step)
	case Happened:
		next = x.parked(t)
	default:
		return t.Next
	}
	switch {
	case step.Pending() && x.command(t, Rejected) != "":
		return next + "; if " + t.Destination + " declined all of them: " + resolve(suggest.Rejected)
	case x.command(t, NotHappened) != "":
		return next + "; if " + t.Destination + " processed none of them: " + resolve(suggest.NotHappened)
	}
	return next
}

// retryHint returns a shell comment that says when a retry of a parked step helps.
func retryHint(t *saga.Step) string {
	switch {
	case t.Code == saga.ReasonUnmatched:
		return afterRuleHint
	case t.Pending():
		return " # to keep waiting"
	}
	return afterFixHint
}

// afterFixHint is appended to commands that only help once the cause is fixed. It is a shell
// comment, so the line can be run as is.
const afterFixHint = " # after fixing the cause"

// afterRuleHint is like afterFixHint, for a step with an unmatched response.
const afterRuleHint = " # after adding a result rule for the response"

// first returns the first action that matches, or the zero Move.
func (x *explainer) first(match func(AvailableAction) bool) AvailableAction {
	if i := slices.IndexFunc(x.actions, match); i >= 0 {
		return x.actions[i]
	}
	return AvailableAction{}
}

func stepName(t sagastore.StepView) string {
	if t.Direction == saga.Undo.String() {
		return "the undo of " + t.Destination
	}
	return t.Destination
}

func dueSuffix(t sagastore.StepView) string {
	if t.DueAt == nil {
		return ""
	}
	return " at " + formatTime(t.DueAt)
}

func reasonSuffix(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}
