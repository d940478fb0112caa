package saga_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// done returns an aggregate with one completed saga whose step at A has succeeded.
func done(t *testing.T, r saga.Rules) (*saga.Aggregate, *saga.Saga, saga.Env) {
	t.Helper()
	r.MaxAttempts = 3
	a := &saga.Aggregate{}
	env := saga.Env{Now: early}
	a.Ingest(env, saga.Event{ID: eventID(0), Kind: saga.Create, Version: 10},
		[]saga.Planned{{Dest: "A", SpecVersion: 1, Rules: &r}}, "A", deadline)
	claimAndRecord(t, a, env, saga.Do, saga.OutcomeSucceeded)
	require.Equal(t, saga.Completed, a.Sagas[0].State)
	return a, a.Sagas[0], env
}

// claimAndRecord claims the step at A and records its result.
func claimAndRecord(t *testing.T, a *saga.Aggregate, env saga.Env, dir saga.Direction, c saga.Outcome) {
	t.Helper()
	epoch, err := a.Claim(env, eventID(0), "A", dir, "w", env.Now)
	require.NoError(t, err)
	require.NoError(t, a.Record(env, eventID(0), "A", dir, epoch, saga.Result{Outcome: c, UndoMode: saga.UndoPinned, Reason: "no"}))
}

// A response sent before the destination lost its data does not prove that the effect still exists.
func TestResend_IgnoresEarlierResponses(t *testing.T) {
	t.Parallel()
	a, s, env := done(t, saga.Rules{Idempotency: saga.SameResponse})
	seq := s.Steps[0].Seq
	require.NoError(t, a.Resend(env, s.ID, "A", saga.Do))
	late := saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned}
	require.ErrorIs(t, a.Record(env, s.ID, "A", saga.Do, 1, late), saga.ErrFenced)
	require.Equal(t, saga.Ready, s.Steps[0].State)
	claimAndRecord(t, a, env, saga.Do, saga.OutcomeSucceeded)
	require.Equal(t, seq, s.Steps[0].Seq, "undo order is unchanged")
}

func TestResend_RefusesAManualSuccess(t *testing.T) {
	t.Parallel()
	rules := &saga.Rules{Idempotency: saga.SameResponse, MaxAttempts: 3}
	a := &saga.Aggregate{}
	env := saga.Env{Now: early}
	id := eventID(0)
	a.Ingest(env, saga.Event{ID: id, Kind: saga.Create, Version: 10}, []saga.Planned{{Dest: "A", SpecVersion: 1, Rules: rules}}, "A", deadline)

	require.NoError(t, a.ResolveManually(env, id, "A", saga.Do, saga.UndoPinned, "paid by phone"))
	require.ErrorIs(t, a.Resend(env, id, "A", saga.Do), saga.ErrCompletedManually)
	require.ErrorIs(t, a.Redo(env, id, saga.Planned{Dest: "A", SpecVersion: 2, Rules: rules}), saga.ErrCompletedManually)

	require.NoError(t, a.Compensate(env, id, "not wanted"))
	a.StartCompensation(env, id)
	require.NoError(t, a.ResolveManually(env, id, "A", saga.Undo, saga.UndoPinned, "refunded by bank transfer"))
	require.ErrorIs(t, a.Resend(env, id, "A", saga.Undo), saga.ErrCompletedManually)
}

// addDependent adds a later event whose step at B runs after A, and records the outcome of its first attempt.
// It returns the event's ID.
func addDependent(t *testing.T, a *saga.Aggregate, env saga.Env, r saga.Rules, outcome saga.Outcome) saga.ID {
	t.Helper()
	r.After = []string{"A"}
	r.MaxAttempts = 3
	event := saga.Event{ID: eventID(1), Kind: saga.Change, Version: 20}
	a.Ingest(env, event, []saga.Planned{{Dest: "B", SpecVersion: 1, Rules: &r}}, "B", deadline)
	epoch, err := a.Claim(env, event.ID, "B", saga.Do, "w", env.Now)
	require.NoError(t, err)
	require.NoError(t, a.Record(env, event.ID, "B", saga.Do, epoch, saga.Result{Outcome: outcome}))
	return event.ID
}

func TestRedo_RefusesACallThatAGuardReliesOn(t *testing.T) {
	t.Parallel()
	a, prepaid, env := done(t, saga.Rules{})
	addDependent(t, a, env, saga.Rules{Conditional: true}, saga.OutcomeSkipped)

	next := saga.Planned{Dest: "A", SpecVersion: 2, Rules: &saga.Rules{MaxAttempts: 3}}
	require.ErrorIs(t, a.Redo(env, prepaid.ID, next), saga.ErrHasDependents)
}

// A ticket names its seat, so the seat must keep its ID for as long as the ticket may exist.
func TestRedo_RefusesACallThatASkippedCallMayName(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		outcome  saga.Outcome
		undoNone bool
		want     error
	}{
		"rejected":                 {outcome: saga.OutcomeRejected},
		"in doubt":                 {outcome: saga.OutcomeUnknown, want: saga.ErrHasDependents},
		"pending":                  {outcome: saga.OutcomePending, want: saga.ErrHasDependents},
		"pending, without an undo": {outcome: saga.OutcomePending, undoNone: true, want: saga.ErrHasDependents},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, seated, env := done(t, saga.Rules{})
			ticketed := addDependent(t, a, env, saga.Rules{ParkRejections: true, UndoNone: tt.undoNone}, tt.outcome)
			require.NoError(t, a.SkipStep(env, ticketed, "B", saga.Do, "gave up"))

			next := saga.Planned{Dest: "A", SpecVersion: 2, Rules: &saga.Rules{MaxAttempts: 3}}
			require.ErrorIs(t, a.Redo(env, seated.ID, next), tt.want)
		})
	}
}

func TestRedo_ParksIfItsNewCallHasNothingToSend(t *testing.T) {
	t.Parallel()
	a, s, env := done(t, saga.Rules{})
	require.NoError(t, a.Redo(env, s.ID, saga.Planned{Dest: "A", SpecVersion: 2, Rules: &saga.Rules{MaxAttempts: 3}}))
	claimAndRecord(t, a, env, saga.Undo, saga.OutcomeSucceeded)
	claimAndRecord(t, a, env, saga.Do, saga.OutcomeSkipped)

	require.Equal(t, saga.ReasonConditionFalse, s.Step("A", saga.Do).Code)
	require.NotEmpty(t, s.Attention)

	require.NoError(t, a.SkipStep(env, s.ID, "A", saga.Do, "the order is free"))
	require.Equal(t, saga.PartiallyCompleted, s.ReportedState())
}

func TestResend_AsksBeforeUnsafeResend(t *testing.T) {
	t.Parallel()
	for name, r := range map[string]saga.Rules{
		"not idempotent":          {},
		"a notice":                {UndoNone: true, IgnoreRejections: true},
		"idempotency key expired": {Idempotency: saga.SameResponse, Window: time.Microsecond},
		"credential changed":      {Idempotency: saga.SameResponse},
	} {
		a, s, env := done(t, r)
		s.Steps[0].Credential = "sandbox"
		env.Connection.Credential = "live"
		env.Now += 10
		require.NoError(t, a.Resend(env, s.ID, "A", saga.Do), name)
		_, err := a.Claim(env, s.ID, "A", saga.Do, "w", env.Now)
		require.ErrorIs(t, err, saga.ErrNotClaimable, name)
		require.True(t, s.Steps[0].AwaitsConfirmation(), name)

		require.NoError(t, a.ResolveNotHappened(env, s.ID, "A", saga.Do), name)
		claimAndRecord(t, a, env, saga.Do, saga.OutcomeSucceeded)
		require.Empty(t, s.Attention, name)
	}
}

// The stored undo request may name an object in a sandbox.
func TestResend_UndoAwaitsConfirmation(t *testing.T) {
	t.Parallel()
	a, s, env := done(t, saga.Rules{})
	require.NoError(t, a.Resend(env, s.ID, "A", saga.Do))
	a.Cancel(env, 99, "changed my mind")
	a.StartCompensation(env, s.ID)

	confirmed := a.Clone()
	require.NoError(t, confirmed.SkipStep(env, s.ID, "A", saga.Do, "the live API has it"))
	claimAndRecord(t, confirmed, env, saga.Undo, saga.OutcomeSucceeded)

	require.NoError(t, a.ResolveNotHappened(env, s.ID, "A", saga.Do))
	require.Equal(t, saga.Compensated, s.State)
	require.Nil(t, s.Step("A", saga.Undo))
}

func TestResend_SkippingLostCallGivesItUp(t *testing.T) {
	t.Parallel()
	a, s, env := done(t, saga.Rules{})
	require.NoError(t, a.Resend(env, s.ID, "A", saga.Do))
	require.NoError(t, a.ResolveNotHappened(env, s.ID, "A", saga.Do))
	claimAndRecord(t, a, env, saga.Do, saga.OutcomeRejected)
	require.NoError(t, a.SkipStep(env, s.ID, "A", saga.Do, "sold out"))
	require.True(t, s.LacksCall())
}

// The destination may have applied the resend, so the earlier success is undone only once a rule or
// an operator says that it did not.
func TestResend_UnmatchedResendIsUndoneOnceRejected(t *testing.T) {
	t.Parallel()
	for name, reject := range map[string]func(a *saga.Aggregate, env saga.Env, epoch int64) error{
		"by a rule": func(a *saga.Aggregate, env saga.Env, epoch int64) error {
			return a.Reclassify(env, eventID(0), "A", saga.Do, epoch, saga.Result{Outcome: saga.OutcomeRejected})
		},
		"by an operator": func(a *saga.Aggregate, env saga.Env, _ int64) error {
			return a.ResolveRejected(env, eventID(0), "A", saga.Do, "duplicate")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, s, env := done(t, saga.Rules{Idempotency: saga.SameResponse})
			step := s.Steps[0]
			require.NoError(t, a.Resend(env, s.ID, "A", saga.Do))
			epoch, err := a.Claim(env, s.ID, "A", saga.Do, "w", env.Now)
			require.NoError(t, err)
			unmatched := saga.Result{Outcome: saga.OutcomeUnmatched, Code: saga.ReasonUnmatched}
			require.NoError(t, a.Record(env, s.ID, "A", saga.Do, epoch, unmatched))
			a.Cancel(env, 99, "changed my mind")
			a.StartCompensation(env, s.ID)
			require.Equal(t, saga.Parked, step.State)

			require.NoError(t, reject(a, env, epoch))
			require.Equal(t, saga.Succeeded, step.State)
			claimAndRecord(t, a, env, saga.Undo, saga.OutcomeSucceeded)
			require.Equal(t, saga.Compensated, s.State)
		})
	}
}

func TestResend_ThrottledResendKeepsKnownSuccess(t *testing.T) {
	t.Parallel()
	a, s, env := done(t, saga.Rules{Idempotency: saga.Idempotent})
	require.NoError(t, a.Resend(env, s.ID, "A", saga.Do))
	epoch, err := a.Claim(env, s.ID, "A", saga.Do, "w", env.Now)
	require.NoError(t, err)
	require.NoError(t, a.Record(env, s.ID, "A", saga.Do, epoch, saga.Result{Outcome: saga.OutcomeRetry, Unmatched: true}))
	claimAndRecord(t, a, env, saga.Do, saga.OutcomeRejected)

	a.Cancel(env, 99, "changed my mind")
	a.StartCompensation(env, s.ID)
	claimAndRecord(t, a, env, saga.Undo, saga.OutcomeSucceeded)
	require.Equal(t, saga.Compensated, s.State)
}

// A rejected redo parks the step. A later cancel undoes the second success, not the first.
func TestRedo_CancelUndoesLatestSuccess(t *testing.T) {
	t.Parallel()
	a, s, env := done(t, saga.Rules{Idempotency: saga.SameResponse})
	next := saga.Planned{Dest: "A", SpecVersion: 2, Rules: s.Steps[0].Rules}
	require.NoError(t, a.Redo(env, s.ID, next))
	require.ErrorIs(t, a.Redo(env, s.ID, next), saga.ErrNotSucceeded, "already in progress")
	claimAndRecord(t, a, env, saga.Undo, saga.OutcomeSucceeded)
	claimAndRecord(t, a, env, saga.Do, saga.OutcomeRejected)
	require.Equal(t, []any{saga.Completed, saga.Parked}, []any{s.State, s.Steps[0].State})
	require.NoError(t, a.Retry(env, s.ID, "A", saga.Do))
	claimAndRecord(t, a, env, saga.Do, saga.OutcomeSucceeded)

	a.Cancel(env, 99, "changed my mind")
	a.StartCompensation(env, s.ID)
	undo := s.Step("A", saga.Undo)
	require.Equal(t, []any{saga.Ready, 2}, []any{undo.State, undo.SpecVersion})
	require.ErrorIs(t, a.Record(env, s.ID, "A", saga.Undo, 1, saga.Result{Outcome: saga.OutcomeSucceeded}),
		saga.ErrFenced, "a response to the first undo")
	claimAndRecord(t, a, env, saga.Undo, saga.OutcomeSucceeded)
	require.Equal(t, saga.Compensated, s.State)
}

// A success that is delivered for manual work is a second effect, whatever the step's texts say.
func TestRedo_RemembersManualUndo(t *testing.T) {
	t.Parallel()
	a, s, env := done(t, saga.Rules{Idempotency: saga.SameResponse})
	require.NoError(t, a.Redo(env, s.ID, saga.Planned{Dest: "A", SpecVersion: 2, Rules: s.Steps[0].Rules}))
	require.NoError(t, a.ResolveManually(env, s.ID, "A", saga.Undo, 0, "ticket 7"))
	undo := s.Step("A", saga.Undo)
	require.True(t, undo.UndoneByRedo)
	undo.Resolution = ""

	delivery, err := a.Deliver(env, s.ID, "A", saga.Undo, saga.Result{Outcome: saga.OutcomeSucceeded})
	require.NoError(t, err)
	require.Equal(t, saga.DeliveryConflict, delivery)
}

// A redo passes over the calls that were made with the latest version, so an aborted one must not claim that version.
func TestRedo_SkippedUndoRestoresTheVersion(t *testing.T) {
	t.Parallel()
	a, s, env := done(t, saga.Rules{Idempotency: saga.SameResponse})
	original := *s.Steps[0]
	require.NoError(t, a.Redo(env, s.ID, saga.Planned{Dest: "A", SpecVersion: original.SpecVersion + 1, Rules: &saga.Rules{}}))
	claimAndRecord(t, a, env, saga.Undo, saga.OutcomeRejected)

	require.NoError(t, a.SkipStep(env, s.ID, "A", saga.Undo, "the API is down"))
	require.Equal(t, original.SpecVersion, s.Steps[0].SpecVersion)
	require.Same(t, original.Rules, s.Steps[0].Rules)
}

func TestRedo_UndoInDoubtCannotBeSkipped(t *testing.T) {
	t.Parallel()
	for _, outcome := range []saga.Outcome{saga.OutcomeUnknown, saga.OutcomePending} {
		a, s, env := done(t, saga.Rules{})
		require.NoError(t, a.Redo(env, s.ID, saga.Planned{Dest: "A", SpecVersion: 2, Rules: s.Steps[0].Rules}))
		claimAndRecord(t, a, env, saga.Undo, outcome)
		require.ErrorIs(t, a.SkipStep(env, s.ID, "A", saga.Undo, "the API is down"), saga.ErrRedoInDoubt, outcome)

		require.NoError(t, a.ResolveRejected(env, s.ID, "A", saga.Undo, "declined"), outcome)
		require.NoError(t, a.SkipStep(env, s.ID, "A", saga.Undo, "the API is down"), outcome)
	}
}

// lostHour is a period that a restore loses, and afterLoss is a time after the recovery.
var (
	lostHour  = saga.LostPeriod{From: early, Until: early.Add(time.Hour)}
	afterLoss = saga.Env{Now: early.Add(2 * time.Hour)}
)

// The backup has a redo whose refund is still open. Both the refund and the new charge may have been
// made in the lost period, so learning of the former must not send the latter as a first attempt.
func TestRedo_NewCallIsInDoubtAfterLoss(t *testing.T) {
	t.Parallel()
	id := eventID(0)
	for how, finishUndo := range map[string]func(*testing.T, *saga.Aggregate){
		"undo is resent": func(t *testing.T, a *saga.Aggregate) {
			claimAndRecord(t, a, afterLoss, saga.Undo, saga.OutcomeSucceeded)
		},
		"undo is confirmed by an operator": func(t *testing.T, a *saga.Aggregate) {
			require.NoError(t, a.ResolveHappened(afterLoss, id, "A", saga.Undo, 0))
		},
	} {
		for name, c := range map[string]struct {
			rules saga.Rules
			want  saga.StepState
		}{
			"not idempotent": {saga.Rules{}, saga.Parked},
			"lookup":         {saga.Rules{Lookup: true}, saga.Resolving},
			"idempotent":     {saga.Rules{Idempotency: saga.Idempotent}, saga.Ready},
		} {
			t.Run(how+"/"+name, func(t *testing.T) {
				t.Parallel()
				c.rules.UndoKeyPolicy = &saga.KeyPolicy{Idempotency: saga.Idempotent}
				a, s, env := done(t, c.rules)
				call := s.Step("A", saga.Do)
				require.NoError(t, a.Redo(env, id, saga.Planned{Dest: "A", SpecVersion: 2, Rules: call.Rules}))
				a.Restore(afterLoss, saga.PublishedHistory{Lost: lostHour})

				finishUndo(t, a)

				require.True(t, call.InDoubt())
				require.Equal(t, c.want, call.State)
			})
		}
	}
}

// The operator does not know that the first redo has already refunded the charge.
func TestRedo_UndoIsInDoubtAfterLoss(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rules saga.Rules
		want  saga.StepState
	}{
		"not idempotent": {saga.Rules{}, saga.Parked},
		"lookup":         {saga.Rules{UndoLookup: true}, saga.Resolving},
		"idempotent":     {saga.Rules{Idempotency: saga.Idempotent}, saga.Ready},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, s, _ := done(t, c.rules)
			a.Restore(afterLoss, saga.PublishedHistory{Lost: lostHour})

			require.NoError(t, a.Redo(afterLoss, s.ID, saga.Planned{Dest: "A", SpecVersion: 2, Rules: s.Steps[0].Rules}))

			undo := s.Step("A", saga.Undo)
			require.Equal(t, c.want, undo.State)
			require.True(t, undo.InDoubt())

			require.NoError(t, a.ResolveNotHappened(afterLoss, s.ID, "A", saga.Undo))
			claimAndRecord(t, a, afterLoss, saga.Undo, saga.OutcomeSucceeded)
			require.True(t, undo.UndoneByRedo)
		})
	}
}
