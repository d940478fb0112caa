package saga_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// parked returns an aggregate with one parked step at destination A.
func parked(state saga.State, dir saga.Direction, change func(*saga.Step)) (*saga.Aggregate, *saga.Step) {
	a, step := attempt(state, dir, &saga.Rules{Idempotency: saga.SameResponse, MaxAttempts: 3}, false, 3)
	step.State = saga.Parked
	step.Reason = "why"
	step.Outage = true
	if change != nil {
		change(step)
	}
	a.Advance(saga.Env{Now: early})
	a.TakeEmissions()
	return a, step
}

func TestRetry(t *testing.T) {
	t.Parallel()
	const passed = "superseded by a later event"
	pass := func(t *saga.Step) { t.Reason = passed }
	notIdempotent := &saga.Rules{Idempotency: saga.NotIdempotent, MaxAttempts: 3}
	for name, c := range map[string]struct {
		state  saga.State
		dir    saga.Direction
		change func(*saga.Step)
		err    error
		want   saga.StepState
	}{
		"parked step": {state: saga.Running, dir: saga.Do, want: saga.Ready},
		"in doubt":    {state: saga.Running, dir: saga.Do, change: func(t *saga.Step) { t.Doubt = saga.AttemptInDoubt }, want: saga.Ready},
		"resolved during compensation": {state: saga.Compensating, dir: saga.Do, change: func(t *saga.Step) {
			t.Doubt = saga.AttemptInDoubt
		}, want: saga.Resolving},
		"late step of a completed saga": {state: saga.Completed, dir: saga.Do, want: saga.Ready},
		"undo step":                     {state: saga.Compensating, dir: saga.Undo, want: saga.Ready},
		"not parked": {state: saga.Running, dir: saga.Do, change: func(t *saga.Step) { t.State = saga.Waiting },
			err: saga.ErrNotParked, want: saga.Ready},
		"terminal step": {state: saga.Running, dir: saga.Do, change: func(t *saga.Step) { t.State = saga.Rejected },
			err: saga.ErrNotParked, want: saga.Rejected},
		"superseded step": {state: saga.Running, dir: saga.Do, change: func(t *saga.Step) { t.Superseded = true },
			err: saga.ErrSuperseded, want: saga.Parked},
		"in doubt, not idempotent": {state: saga.Running, dir: saga.Do,
			change: func(t *saga.Step) {
				t.Doubt = saga.AttemptInDoubt
				t.Rules = notIdempotent
			}, err: saga.ErrUnresolved, want: saga.Parked},
		"undo in doubt, not idempotent": {state: saga.Compensating, dir: saga.Undo,
			change: func(t *saga.Step) {
				t.Doubt = saga.AttemptInDoubt
				t.Rules = notIdempotent
			}, err: saga.ErrUnresolved, want: saga.Parked},
		"provisional response": {state: saga.Running, dir: saga.Do, change: func(t *saga.Step) {
			t.Response.Kind = saga.Provisional
		}, want: saga.Ready},
		"idempotency key expired": {state: saga.Running, dir: saga.Do, change: func(t *saga.Step) {
			t.Doubt = saga.AttemptInDoubt
			t.FirstSent = early
			t.Rules = &saga.Rules{Idempotency: saga.SameResponse, Window: time.Microsecond}
		}, err: saga.ErrUnresolved, want: saga.Parked},
		"later event already sent": {state: saga.Running, dir: saga.Do, change: pass,
			err: saga.ErrSuperseded, want: saga.Parked},
		"late step, later event already sent": {state: saga.Completed, dir: saga.Do, change: pass,
			err: saga.ErrSuperseded, want: saga.Parked},
		"not idempotent, not in doubt": {state: saga.Running, dir: saga.Do,
			change: func(t *saga.Step) { t.Rules = notIdempotent }, want: saga.Ready},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, step := parked(c.state, c.dir, c.change)
			if step.Reason == passed {
				later := &saga.Step{Dest: "A", Dir: saga.Do, State: saga.Calling, Epoch: 1, Rules: step.Rules}
				a.Sagas = append(a.Sagas, &saga.Saga{ID: eventID(1), Version: 20, State: saga.Running, Steps: []*saga.Step{later}})
			}
			err := a.Retry(saga.Env{Now: overdue}, eventID(0), "A", c.dir)
			require.Equal(t, c.want, step.State)
			if c.err != nil {
				require.ErrorIs(t, err, c.err)
				return
			}
			require.NoError(t, err)
			require.Zero(t, step.Attempt, "the attempt count is reset")
			if step.InDoubt() { // the timeout starts immediately
				require.Equal(t, overdue, step.FirstAttempt, "the retry timeout is reset")
			} else {
				require.Zero(t, step.FirstAttempt, "the retry timeout is reset")
			}
			require.False(t, step.Outage)
			require.Equal(t, int64(5), step.Epoch, "the epoch still fences the earlier attempts")
			require.Equal(t, overdue, step.Due)
		})
	}
}

func TestRetry_UnknownStep(t *testing.T) {
	t.Parallel()
	a, _ := parked(saga.Running, saga.Do, nil)
	env := saga.Env{Now: early}
	require.ErrorIs(t, a.Retry(env, eventID(1), "A", saga.Do), saga.ErrNoStep)
	require.ErrorIs(t, a.Retry(env, eventID(0), "B", saga.Do), saga.ErrNoStep)
	require.ErrorIs(t, a.Retry(env, eventID(0), "A", saga.Undo), saga.ErrNoStep)
}

func TestRetry_BrokenUndo(t *testing.T) {
	t.Parallel()
	a, step := parked(saga.Compensating, saga.Undo, nil)
	a.Sagas[0].Step("A", saga.Do).UndoMode = saga.UndoBroken
	require.ErrorIs(t, a.Retry(saga.Env{Now: early}, eventID(0), "A", saga.Undo), saga.ErrNoUndo)
	require.Equal(t, saga.Parked, step.State)
}

func kinds(ems []saga.Emission) []saga.EmissionKind {
	var out []saga.EmissionKind
	for i := range ems {
		out = append(out, ems[i].Kind)
	}
	return out
}

// A second cancel with the same or a lower version is a no-op.
func TestG11_CancelIsIdempotent(t *testing.T) {
	t.Parallel()
	b := bounds{plans: [][]int{{0}, {0}}, kinds: []saga.EventKind{saga.Create, saga.Create}, rules: []saga.Rules{after()}}
	w := newWorld(&b)
	w.ingest(0, 0)
	w.ingest(1, 0)
	w.agg.TakeEmissions()

	w.agg.Cancel(w.env(), 15, "the customer changed their mind")
	require.Equal(t, []saga.EmissionKind{saga.CompensationRequested}, kinds(w.agg.TakeEmissions()))
	first := w.saga(0)
	second := w.saga(1)
	require.Equal(t, saga.Failing, first.State)
	require.Equal(t, int64(15), first.CancelLimit)
	require.Equal(t, "the customer changed their mind", first.Reason)
	require.Equal(t, saga.Running, second.State, "its version is higher than the cancel's")
	require.Equal(t, saga.Waiting, w.step(1, 0, do).State, "and waits until the earlier one is compensated")

	w.agg.Cancel(w.env(), 15, "again")
	w.agg.Cancel(w.env(), 5, "an older one")
	require.Empty(t, w.agg.TakeEmissions())
	require.Equal(t, int64(15), w.agg.CancelLimit)
	require.Equal(t, "the customer changed their mind", first.Reason)

	w.agg.StartCompensation(w.env(), eventID(0))
	require.Equal(t, []saga.EmissionKind{saga.SagaCompensated}, kinds(w.agg.TakeEmissions()))
	require.Equal(t, saga.Ready, w.step(1, 0, do).State)

	w.agg.Cancel(w.env(), 99, "all of it")
	require.Equal(t, []saga.EmissionKind{saga.CompensationRequested}, kinds(w.agg.TakeEmissions()), "of the saga that still ran")
	require.Equal(t, int64(15), first.CancelLimit)
	require.Equal(t, int64(99), second.CancelLimit)
}

// An event that is read after its cancel starts as COMPENSATED and is published once.
func TestG11_CancelBeforeIngest(t *testing.T) {
	t.Parallel()
	b := bounds{plans: [][]int{{0}}, kinds: []saga.EventKind{saga.Create}, rules: []saga.Rules{after()}}
	w := newWorld(&b)
	w.agg.Cancel(w.env(), 15, "canceled")
	w.ingest(0, 0)
	w.ingest(0, 0)
	require.Equal(t, []saga.EmissionKind{saga.SagaCompensated}, kinds(w.agg.TakeEmissions()))
	require.Equal(t, saga.Compensated, w.saga(0).State)
	require.Equal(t, saga.Abandoned, w.step(0, 0, do).State)
	_, err := w.agg.Claim(w.env(), eventID(0), "A", saga.Do, "w", overdue)
	require.ErrorIs(t, err, saga.ErrNotClaimable)
}

// A result with the wrong epoch is ignored unless it is a success, which is recorded and then
// undone if the saga was compensated.
func TestG05_FencedResultsAndLateSuccess(t *testing.T) {
	t.Parallel()
	for _, outcome := range []saga.Outcome{saga.OutcomeSkipped, saga.OutcomeRejected,
		saga.OutcomeRetry, saga.OutcomeNotSent, saga.OutcomeUnknown,
		saga.OutcomeMisconfigured, saga.OutcomeParked} {
		for _, epoch := range []int64{0, 4, 6} {
			a, step := attempt(saga.Running, saga.Do, &saga.Rules{Idempotency: saga.SameResponse, MaxAttempts: 3}, false, 1)
			before := *step
			err := a.Record(saga.Env{Now: early}, eventID(0), "A", saga.Do, epoch, saga.Result{Outcome: outcome})
			require.ErrorIs(t, err, saga.ErrFenced)
			require.Equal(t, before, *step)
			require.ErrorIs(t, a.Release(saga.Env{Now: early}, eventID(0), "A", saga.Do, epoch, true), saga.ErrFenced)
			require.Equal(t, before, *step)
		}
	}

	b := bounds{plans: [][]int{{0}}, kinds: []saga.EventKind{saga.Create}, rules: []saga.Rules{after()}}
	w := newWorld(&b)
	w.ingest(0, 0)
	step := w.step(0, 0, do)
	step.State = saga.Rejected
	w.saga(0).State = saga.Compensated
	w.agg.TakeEmissions()
	require.NoError(t, w.agg.Record(w.env(), eventID(0), "A", saga.Do,
		0, saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned}))
	require.Equal(t, saga.Succeeded, step.State)
	require.Equal(t, saga.Compensating, w.saga(0).State, "the saga is compensated again")
	require.Equal(t, saga.Ready, w.step(0, 0, undo).State)
	require.NoError(t, w.agg.Record(w.env(), eventID(0), "A", saga.Do, 0, saga.Result{Outcome: saga.OutcomeSucceeded}), "recorded twice")
	require.Equal(t, []saga.EmissionKind{saga.StepSucceeded}, kinds(w.agg.TakeEmissions()))
	require.Equal(t, int64(1), step.Seq)
}

func TestClaim_RespectsDueTimeAndLease(t *testing.T) {
	t.Parallel()
	b := bounds{plans: [][]int{{0}}, kinds: []saga.EventKind{saga.Create}, rules: []saga.Rules{after()}}
	w := newWorld(&b)
	w.ingest(0, 0)
	step := w.step(0, 0, do)
	step.Due = overdue
	_, err := w.agg.Claim(saga.Env{Now: overdue - 1}, eventID(0), "A", saga.Do, "w", overdue)
	require.ErrorIs(t, err, saga.ErrNotClaimable)
	lease := overdue.Add(time.Second)
	epoch, err := w.agg.Claim(saga.Env{Now: overdue}, eventID(0), "A", saga.Do, "w", lease)
	require.NoError(t, err)
	require.Equal(t, int64(1), epoch)
	require.Equal(t, saga.Calling, step.State)
	require.Equal(t, "w", step.Worker)
	require.Equal(t, overdue, step.FirstAttempt)

	_, err = w.agg.Claim(saga.Env{Now: lease}, eventID(0), "A", saga.Do, "v", lease)
	require.ErrorIs(t, err, saga.ErrNotClaimable, "the attempt is in flight")
	require.ErrorIs(t, w.agg.Expire(saga.Env{Now: lease - 1}, eventID(0), "A", saga.Do), saga.ErrFenced, "the lease has not expired")
	require.NoError(t, w.agg.Expire(saga.Env{Now: lease}, eventID(0), "A", saga.Do))
	require.True(t, step.InDoubt())
	require.ErrorIs(t, w.agg.Expire(saga.Env{Now: lease}, eventID(0), "A", saga.Do), saga.ErrFenced)
	_, err = w.agg.Claim(saga.Env{Now: lease}, eventID(1), "A", saga.Do, "w", lease)
	require.ErrorIs(t, err, saga.ErrNoStep)
}

// Saga events carry increasing revisions and a snapshot that later transitions do not modify.
func TestEmissions_AreSnapshots(t *testing.T) {
	t.Parallel()
	b := bounds{plans: [][]int{{0}}, kinds: []saga.EventKind{saga.Create}, rules: []saga.Rules{after()}}
	w := newWorld(&b)
	w.ingest(0, 0)
	_, err := w.agg.Claim(w.env(), eventID(0), "A", saga.Do, "w", early)
	require.NoError(t, err)
	require.NoError(t, w.agg.Record(w.env(), eventID(0), "A", saga.Do,
		1, saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned}))
	done := w.agg.TakeEmissions()
	require.Equal(t, []saga.EmissionKind{saga.StepSucceeded, saga.SagaCompleted}, kinds(done))
	require.Equal(t, int64(1), done[0].Step.Seq)
	require.Equal(t, saga.Running, done[0].Saga.State)
	require.Nil(t, done[0].Saga.Steps)
	require.Equal(t, saga.Completed, done[1].Saga.State)
	require.Equal(t, int64(1), done[1].Saga.Revision)
	require.Empty(t, w.agg.TakeEmissions())

	w.agg.Cancel(w.env(), 99, "canceled")
	w.agg.StartCompensation(w.env(), eventID(0))
	require.Equal(t, saga.Completed, done[1].Saga.State)
	require.Len(t, done[1].Saga.Steps, 1)
	_, err = w.agg.Claim(w.env(), eventID(0), "A", saga.Undo, "w", early)
	require.NoError(t, err)
	require.NoError(t, w.agg.Record(w.env(), eventID(0), "A", saga.Undo, 1, saga.Result{Outcome: saga.OutcomeSucceeded}))
	undone := w.agg.TakeEmissions()
	require.Equal(t, []saga.EmissionKind{saga.CompensationRequested, saga.StepUndone, saga.SagaCompensated}, kinds(undone))
	require.Equal(t, int64(2), undone[2].Saga.Revision)
}

// resolution is an operator action that resolves a step.
type resolution func(a *saga.Aggregate, dir saga.Direction) error

func resolveHappened(a *saga.Aggregate, dir saga.Direction) error {
	return a.ResolveHappened(saga.Env{Now: overdue}, eventID(0), "A", dir, saga.UndoNone)
}

func resolveNotHappened(a *saga.Aggregate, dir saga.Direction) error {
	return a.ResolveNotHappened(saga.Env{Now: overdue}, eventID(0), "A", dir)
}

func resolveManually(a *saga.Aggregate, dir saga.Direction) error {
	return a.ResolveManually(saga.Env{Now: overdue}, eventID(0), "A", dir, saga.UndoBroken, "ticket 7")
}

func skipStep(a *saga.Aggregate, dir saga.Direction) error {
	return a.SkipStep(saga.Env{Now: overdue}, eventID(0), "A", dir, "the goods are gone")
}

func TestResolve_OperatorActions(t *testing.T) {
	t.Parallel()
	inDoubt := func(t *saga.Step) { t.Doubt = saga.AttemptInDoubt }
	in := func(s saga.StepState) func(*saga.Step) {
		return func(t *saga.Step) {
			t.State = s
			t.Doubt = saga.AttemptInDoubt
		}
	}
	for name, c := range map[string]struct {
		look     resolution
		state    saga.State
		dir      saga.Direction
		change   func(*saga.Step)
		err      error
		step     saga.StepState
		wantText string
	}{
		"happened": {
			resolveHappened, saga.Running, saga.Do, inDoubt, nil, saga.Succeeded, "an operator confirmed that it took effect",
		},
		"happened, during compensation": {
			resolveHappened, saga.Compensating, saga.Do, inDoubt, nil, saga.Succeeded, "an operator confirmed that it took effect",
		},
		"undo happened": {
			resolveHappened, saga.Compensating, saga.Undo, inDoubt, nil, saga.Succeeded, "an operator confirmed that it took effect",
		},
		"resolving": {
			resolveHappened, saga.Compensating, saga.Do, in(saga.Resolving), nil, saga.Succeeded, "an operator confirmed that it took effect",
		},
		"attempt in flight": {resolveHappened, saga.Running, saga.Do, in(saga.Calling), saga.ErrInProgress, saga.Calling, ""},
		"already terminal":  {resolveHappened, saga.Running, saga.Do, in(saga.Rejected), saga.ErrInProgress, saga.Rejected, ""},

		"not happened": {resolveNotHappened, saga.Running, saga.Do, inDoubt, nil, saga.Ready, ""},
		"not happened, during compensation": {
			resolveNotHappened, saga.Compensating, saga.Do, inDoubt, nil, saga.Abandoned, "an operator confirmed that it had no effect",
		},
		"undo not happened":          {resolveNotHappened, saga.Compensating, saga.Undo, inDoubt, nil, saga.Ready, ""},
		"not happened, not in doubt": {resolveNotHappened, saga.Running, saga.Do, nil, saga.ErrNotInDoubt, saga.Parked, ""},
		"not happened, superseded": {resolveNotHappened, saga.Running, saga.Do, func(t *saga.Step) {
			t.Doubt = saga.AttemptInDoubt
			t.Superseded = true
		},
			nil, saga.Parked, ""},
		"not happened, attempt in flight": {resolveNotHappened, saga.Running, saga.Do, in(saga.Calling), saga.ErrInProgress, saga.Calling, ""},

		"completed manually":        {resolveManually, saga.Running, saga.Do, nil, nil, saga.Succeeded, "completed manually: ticket 7"},
		"undone manually":           {resolveManually, saga.Compensating, saga.Undo, nil, nil, saga.Succeeded, "completed manually: ticket 7"},
		"manual, attempt in flight": {resolveManually, saga.Running, saga.Do, in(saga.Calling), saga.ErrInProgress, saga.Calling, ""},

		"skipped":                 {skipStep, saga.Running, saga.Do, inDoubt, nil, saga.Skipped, "skipped"},
		"event never consumed":    {skipStep, saga.Running, saga.Do, in(saga.Expected), nil, saga.Skipped, "skipped"},
		"undo skipped":            {skipStep, saga.Compensating, saga.Undo, inDoubt, nil, saga.Skipped, "skipped"},
		"skip, attempt in flight": {skipStep, saga.Compensating, saga.Undo, in(saga.Calling), saga.ErrInProgress, saga.Calling, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, step := parked(c.state, c.dir, c.change)
			err := c.look(a, c.dir)
			require.ErrorIs(t, err, c.err)
			require.Equal(t, c.step, step.State)
			require.Equal(t, c.wantText, step.Resolution)
			if c.err == nil {
				require.False(t, step.InDoubt())
			}
		})
	}
	a, _ := parked(saga.Running, saga.Do, nil)
	for _, say := range []resolution{resolveHappened, resolveNotHappened, resolveManually, skipStep} {
		require.ErrorIs(t, say(a, saga.Undo), saga.ErrNoStep)
	}
}

// A step can be undone manually only after its dependents.
func TestG07_ManualUndoRespectsOrder(t *testing.T) {
	t.Parallel()
	b := bounds{plans: [][]int{{0, 1}}, kinds: []saga.EventKind{saga.Create}, rules: []saga.Rules{after(), after("A")}}
	b.undoMode[0][0] = saga.UndoBroken
	w := newWorld(&b)
	for d := range 2 {
		w.ingest(0, d)
		for _, k := range []actionKind{actClaim, actSucceed, actRecord} {
			w.apply(action{kind: k, d: uint8(d)})
		}
	}
	require.NoError(t, w.agg.Compensate(w.env(), eventID(0), "a wish"))
	require.ErrorIs(t, w.agg.Compensate(w.env(), eventID(0), "a wish"), saga.ErrAlreadyCompensated)
	w.agg.StartCompensation(w.env(), eventID(0))
	require.ErrorIs(t, w.agg.ResolveManually(w.env(), eventID(0), "A", saga.Undo, 0, "x"), saga.ErrOutOfOrder)
	require.NoError(t, w.agg.ResolveManually(w.env(), eventID(0), "B", saga.Undo, 0, "x"))
	require.NoError(t, w.agg.ResolveManually(w.env(), eventID(0), "A", saga.Undo, 0, "x"))
	require.Equal(t, saga.Compensated, w.saga(0).State)
}

// The saga's own reason must identify the rejecting destination.
func TestRecord_ReasonNamesRejectingDestination(t *testing.T) {
	t.Parallel()
	b := bounds{plans: [][]int{{0}}, kinds: []saga.EventKind{saga.Create}, rules: []saga.Rules{after()}}
	w := newWorld(&b)
	w.ingest(0, 0)
	epoch, err := w.agg.Claim(w.env(), eventID(0), "A", saga.Do, "w", early)
	require.NoError(t, err)
	require.NoError(t, w.agg.Record(w.env(), eventID(0), "A", saga.Do, epoch,
		saga.Result{Outcome: saga.OutcomeRejected, Reason: "status 422"}))
	require.Equal(t, saga.Failing, w.saga(0).State)
	require.Equal(t, "A: status 422", w.saga(0).Reason)
	require.Equal(t, "status 422", w.step(0, 0, do).Reason)
}

// Manual compensation affects the same sagas as a rejection.
func TestCompensate(t *testing.T) {
	t.Parallel()
	b := bounds{plans: [][]int{{0}, {0}}, kinds: []saga.EventKind{saga.Create, saga.Change}, rules: []saga.Rules{after()}}
	w := newWorld(&b)
	w.ingest(0, 0)
	w.ingest(1, 0)
	require.ErrorIs(t, w.agg.Compensate(w.env(), eventID(7), "a wish"), saga.ErrNoStep)
	require.NoError(t, w.agg.Compensate(w.env(), eventID(0), "a wish"))
	require.Equal(t, []saga.EmissionKind{saga.CompensationRequested, saga.CompensationRequested}, kinds(w.agg.TakeEmissions()))
	require.Equal(t, "a wish", w.saga(0).Reason)
	require.Equal(t, saga.Failing, w.saga(1).State)
}
