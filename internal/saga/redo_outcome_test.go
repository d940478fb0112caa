package saga_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// labeled is an order whose label was bought at A. Its edit, e2, voids that label at B, and sends a notice at C.
type labeled struct {
	*saga.Aggregate
	t   *testing.T
	env saga.Env
}

var (
	labelRules  = saga.Rules{Idempotency: saga.SameResponse, MaxAttempts: 3}
	voidRules   = saga.Rules{UndoNone: true, ParkRejections: true, MaxAttempts: 3}
	noticeRules = saga.Rules{UndoNone: true, IgnoreRejections: true, MaxAttempts: 3}
)

func newLabeled(t *testing.T, r saga.Rules) *labeled {
	t.Helper()
	a, _, env := done(t, r)
	env.Now = early.Add(time.Hour)
	return &labeled{Aggregate: a, t: t, env: env}
}

func (o *labeled) step(e int, dest string) *saga.Step { return o.Find(eventID(e)).Step(dest, saga.Do) }

func (o *labeled) succeed(e int, dest string, dir saga.Direction) {
	o.t.Helper()
	epoch, err := o.Claim(o.env, eventID(e), dest, dir, "w", o.env.Now)
	require.NoError(o.t, err)
	require.NoError(o.t, o.Record(o.env, eventID(e), dest, dir, epoch, saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned}))
}

func (o *labeled) startRedo() {
	o.t.Helper()
	require.NoError(o.t, o.Redo(o.env, eventID(0), saga.Planned{Dest: "A", SpecVersion: 2, Rules: &labelRules}))
}

func (o *labeled) finishRedo() {
	o.t.Helper()
	o.succeed(0, "A", saga.Undo)
	o.succeed(0, "A", saga.Do)
}

// edit ingests the edit, which the service wrote at a time.
func (o *labeled) edit(writtenAt saga.Instant) {
	plan := []saga.Planned{{Dest: "B", SpecVersion: 1, Rules: &voidRules}, {Dest: "C", SpecVersion: 1, Rules: &noticeRules}}
	for _, p := range plan {
		o.Ingest(o.env, saga.Event{ID: eventID(1), Kind: saga.Change, Version: 20, OutcomesUntil: writtenAt}, plan, p.Dest, 0)
	}
}

func TestRedo_RefusesACallWithoutUndo(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		old, latest saga.Rules
		want        error
	}{
		"a refund":                  {voidRules, voidRules, saga.ErrRedoWithoutUndo},
		"its file now has an undo":  {voidRules, labelRules, saga.ErrRedoWithoutUndo},
		"its file is now a notice":  {voidRules, noticeRules, saga.ErrRedoWithoutUndo},
		"its file is no notice now": {noticeRules, voidRules, saga.ErrRedoWithoutUndo},
		"its route has no undo":     {labelRules, labelRules, saga.ErrRedoWithoutUndo},
		"a notice":                  {noticeRules, noticeRules, nil},
	} {
		a, s, env := done(t, c.old)
		s.Steps[0].UndoMode = saga.UndoNone
		require.ErrorIs(t, a.Redo(env, s.ID, saga.Planned{Dest: "A", SpecVersion: 2, Rules: &c.latest}), c.want, name)
	}
}

func TestRedo_ParksAnEventThatWasWrittenWithoutItsOutcome(t *testing.T) {
	t.Parallel()
	for writtenAfter, want := range map[time.Duration]saga.StepState{
		-time.Minute:                   saga.Parked,
		time.Second:                    saga.Parked,
		saga.OutcomeTime:               saga.Parked,
		saga.OutcomeTime + time.Second: saga.Ready,
	} {
		o := newLabeled(t, labelRules)
		o.startRedo()
		o.finishRedo()
		writtenAt := o.env.Now.Add(writtenAfter)
		o.env.Now = o.env.Now.Add(24 * time.Hour) // only the time of writing counts
		o.edit(writtenAt)
		require.Equal(t, want, o.step(1, "B").State, writtenAfter)
		require.Equal(t, saga.Ready, o.step(1, "C").State, "a notice is sent")
	}
}

func TestRedo_ParkedEventIsSentOnceAnOperatorSaysSo(t *testing.T) {
	t.Parallel()
	o := newLabeled(t, labelRules)
	o.startRedo()
	o.edit(o.env.Now.Add(time.Hour)) // the service's clock is ahead
	o.finishRedo()
	void := o.step(1, "B")
	require.Equal(t, []any{saga.ReasonWrittenDuringRedo, "A"}, []any{void.Code, void.CodeArg})

	require.NoError(t, o.RetryAndPark(o.env, eventID(1), "B", saga.Do))
	o.succeed(1, "B", saga.Do)
}

// The saga publishes the new ID only when its last step has finished.
func TestRedo_OutcomeWaitsForOtherSteps(t *testing.T) {
	t.Parallel()
	o := newLabeled(t, labelRules)
	o.startRedo()
	require.NoError(t, o.Join(o.env, saga.Event{ID: eventID(0)}, saga.Planned{Dest: "D", SpecVersion: 1, Rules: &labelRules}))
	o.finishRedo()
	o.env.Now = o.env.Now.Add(time.Hour)

	before := &labeled{Aggregate: o.Clone(), t: t, env: o.env}
	before.edit(o.env.Now)
	require.Equal(t, saga.Parked, before.step(1, "B").State)

	o.succeed(0, "D", saga.Do)
	o.edit(o.env.Now)
	require.Equal(t, saga.Parked, o.step(1, "B").State)
}

func TestRedo_OutcomeIsPublishedWhenTheLastStepIsSkipped(t *testing.T) {
	t.Parallel()
	o := newLabeled(t, labelRules)
	o.startRedo()
	require.NoError(t, o.Join(o.env, saga.Event{ID: eventID(0)}, saga.Planned{Dest: "D", SpecVersion: 1, Rules: &noticeRules}))
	o.finishRedo()
	o.env.Now = o.env.Now.Add(time.Hour)
	o.TakeEmissions()

	require.NoError(t, o.SkipStep(o.env, eventID(0), "D", saga.Do, "not needed"))
	published := o.TakeEmissions()
	require.Len(t, published, 1)
	require.Equal(t, saga.SagaCompleted, published[0].Kind)
	o.edit(o.env.Now)
	require.Equal(t, saga.Parked, o.step(1, "B").State)
}

// A recovery stores the events of the lost period before it learns of the redo.
func TestRedo_RestoredRedoParksLaterEvents(t *testing.T) {
	t.Parallel()
	o := newLabeled(t, labelRules)
	seq := o.step(0, "A").Seq
	o.edit(o.env.Now)
	history := saga.PublishedHistory{Lost: lostHour, Steps: []saga.PublishedStep{
		{Saga: eventID(0), Dest: "A", Kind: saga.StepUndone, Seq: seq, Redo: true},
		{Saga: eventID(0), Dest: "A", Kind: saga.StepSucceeded, Seq: seq + 1, Since: 2, UndoMode: saga.UndoPinned},
	}}
	o.Restore(afterLoss, history)
	require.Equal(t, afterLoss.Now, o.step(0, "A").RedoneAt)
	require.Equal(t, saga.ReasonWrittenDuringRedo, o.step(1, "B").Code)

	require.NoError(t, o.ResolveNotHappened(afterLoss, eventID(1), "B", saga.Do))
	require.Equal(t, saga.Parked, o.step(1, "B").State, "that it was not sent does not say that it should be")

	require.NoError(t, o.RetryAndPark(afterLoss, eventID(1), "B", saga.Do))
	o.Restore(afterLoss, history)
	require.NotEqual(t, saga.ReasonWrittenDuringRedo, o.step(1, "B").Code, "the answer stands")
}

// A ticket was given up, so nothing keeps its seat from being redone.
func TestRedo_RefusesManualWorkUntilItHasFinished(t *testing.T) {
	t.Parallel()
	o := newLabeled(t, labelRules)
	ticketed := addDependent(t, o.Aggregate, o.env, saga.Rules{ParkRejections: true}, saga.OutcomeRejected)
	require.NoError(t, o.SkipStep(o.env, ticketed, "B", saga.Do, "gave up"))
	o.startRedo()
	require.ErrorIs(t, o.ResolveManually(o.env, ticketed, "B", saga.Do, saga.UndoPinned, "by hand"), saga.ErrBeingRedone)

	o.finishRedo()
	require.NoError(t, o.ResolveManually(o.env, ticketed, "B", saga.Do, saga.UndoPinned, "by hand"))
}

func TestRedo_AsksIfALaterEventHasACallToMake(t *testing.T) {
	t.Parallel()
	o := newLabeled(t, labelRules)
	o.edit(o.env.Now)
	o.startRedo()
	undo := o.Find(eventID(0)).Step("A", saga.Undo)
	require.True(t, undo.AsksIfStillNeeded())
	require.Equal(t, "B", undo.CodeArg)

	require.ErrorIs(t, o.ResolveHappened(o.env, eventID(0), "A", saga.Undo, 0), saga.ErrStillNeeded, "it was never sent")

	dropped := o.Clone()
	require.NoError(t, dropped.SkipStep(o.env, eventID(0), "A", saga.Undo, "the edit voids it"))
	require.False(t, dropped.Find(eventID(0)).Unfinished())

	require.NoError(t, o.RetryAndPark(o.env, eventID(0), "A", saga.Undo))
	o.finishRedo()
}

func TestResend_AsksWhetherTheOrderStillNeedsTheCall(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rules saga.Rules
		// ifNeeded is the step's state after a retry, and ifCanceled after a cancel.
		ifNeeded, ifCanceled saga.StepState
	}{
		"idempotent":     {labelRules, saga.Ready, saga.Succeeded},
		"lookup":         {saga.Rules{Lookup: true}, saga.Resolving, saga.Resolving},
		"not idempotent": {saga.Rules{}, saga.Parked, saga.Parked},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newLabeled(t, c.rules)
			id := eventID(0)
			o.edit(o.env.Now)
			o.succeed(1, "B", saga.Do)
			o.succeed(1, "C", saga.Do)
			require.NoError(t, o.Resend(o.env, id, "A", saga.Do))
			label := o.step(0, "A")
			require.True(t, label.AsksIfStillNeeded())
			require.Equal(t, "B", label.CodeArg)
			require.ErrorIs(t, o.ResolveNotHappened(o.env, id, "A", saga.Do), saga.ErrStillNeeded, "that is another question")
			require.ErrorIs(t, o.ResolveRejected(o.env, id, "A", saga.Do, ""), saga.ErrStillNeeded)

			skipped := o.Clone()
			require.NoError(t, skipped.SkipStep(o.env, id, "A", saga.Do, "it was voided"))
			require.Equal(t, "COMPLETED", skipped.Sagas[0].ReportedState())
			require.False(t, skipped.Sagas[0].Unfinished())

			canceled := o.Clone()
			canceled.Cancel(o.env, 99, "changed my mind")
			require.Equal(t, c.ifCanceled, canceled.Sagas[0].Step("A", saga.Do).State)
			require.False(t, canceled.Sagas[0].Step("A", saga.Do).AsksIfStillNeeded())

			require.NoError(t, o.RetryAndPark(o.env, id, "A", saga.Do))
			require.Equal(t, c.ifNeeded, label.State)
			require.Equal(t, c.ifNeeded == saga.Parked, label.AwaitsConfirmation())
		})
	}
}

func TestResend_PrecedesTheCallsThatLaterEventsHaveYetToMake(t *testing.T) {
	t.Parallel()
	o := newLabeled(t, labelRules)
	o.edit(o.env.Now)
	o.succeed(1, "C", saga.Do)
	require.NoError(t, o.Resend(o.env, eventID(0), "A", saga.Do))
	require.True(t, o.step(0, "A").AsksIfStillNeeded(), "the edit may name the ID that the resend replaces")
	require.ErrorIs(t, o.ResolveManually(o.env, eventID(0), "A", saga.Do, saga.UndoPinned, "by hand"), saga.ErrStillNeeded)
	require.NoError(t, o.RetryAndPark(o.env, eventID(0), "A", saga.Do))
	_, err := o.Claim(o.env, eventID(1), "B", saga.Do, "w", o.env.Now)
	require.ErrorIs(t, err, saga.ErrNotClaimable)

	o.succeed(0, "A", saga.Do)
	o.succeed(1, "B", saga.Do)
}

func TestResend_WithNewIDParksLaterEvents(t *testing.T) {
	t.Parallel()
	for responseChanged, want := range map[bool]saga.StepState{false: saga.Ready, true: saga.Parked} {
		for _, arrivesMeanwhile := range []bool{false, true} {
			o := newLabeled(t, labelRules)
			require.NoError(t, o.Resend(o.env, eventID(0), "A", saga.Do))
			epoch, err := o.Claim(o.env, eventID(0), "A", saga.Do, "w", o.env.Now)
			require.NoError(t, err)
			if arrivesMeanwhile {
				o.edit(o.env.Now)
			}
			success := saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned, ResponseChanged: responseChanged}
			require.NoError(t, o.Record(o.env, eventID(0), "A", saga.Do, epoch, success))
			o.edit(o.env.Now)
			require.Equal(t, want, o.step(1, "B").State)
		}
	}
}

func TestResend_WithNewIDFromOperatorParksLaterEvents(t *testing.T) {
	t.Parallel()
	id := eventID(0)
	o := newLabeled(t, saga.Rules{MaxAttempts: 3})
	require.NoError(t, o.Resend(o.env, id, "A", saga.Do))
	o.edit(o.env.Now)

	found := o.Clone()
	require.NoError(t, found.ResolveHappened(o.env, id, "A", saga.Do, saga.UndoPinned))
	require.Equal(t, saga.Ready, found.Find(eventID(1)).Step("B", saga.Do).State, "the provider has kept the label")

	byHand := o.Clone()
	require.NoError(t, byHand.ResolveManually(o.env, id, "A", saga.Do, saga.UndoPinned, "by hand"))
	require.Equal(t, saga.ReasonWrittenDuringRedo, byHand.Find(eventID(1)).Step("B", saga.Do).Code)

	require.NoError(t, o.ResolveNotHappened(o.env, id, "A", saga.Do))
	epoch, err := o.Claim(o.env, id, "A", saga.Do, "w", o.env.Now)
	require.NoError(t, err)
	require.NoError(t, o.Record(o.env, id, "A", saga.Do, epoch, saga.Result{Outcome: saga.OutcomeUnknown}))
	require.NoError(t, o.ResolveHappened(o.env, id, "A", saga.Do, saga.UndoPinned))
	require.Equal(t, saga.ReasonWrittenDuringRedo, o.step(1, "B").Code)
}

// A redo that was stored before an upgrade may be of a call without an undo, and may lack RedoneAt.
func TestRedo_FinishesIfItWasUnderWayAtAnUpgrade(t *testing.T) {
	t.Parallel()
	o := newLabeled(t, voidRules)
	s := o.Find(eventID(0))
	s.Steps = []*saga.Step{
		{Dest: "A", Dir: saga.Do, State: saga.Ready, Epoch: 2, Since: 2, SentByOperator: true, SpecVersion: 2, Rules: &voidRules},
		{Dest: "A", Dir: saga.Undo, State: saga.Succeeded, Seq: 1, SpecVersion: 1, Rules: &voidRules},
	}
	o.succeed(0, "A", saga.Do)
	require.False(t, s.Unfinished())
	require.Equal(t, o.env.Now, o.step(0, "A").RedoneAt)
}
