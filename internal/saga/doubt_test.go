package saga_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// resolving returns a running saga whose step was sent at early and is in doubt.
func resolving(rules saga.Rules) (*saga.Aggregate, *saga.Step) {
	rules.MaxAttempts = 1
	a, step := attempt(saga.Running, saga.Do, &rules, true, 1)
	step.State = saga.Resolving
	step.SentUntil = early
	return a, step
}

// lookUpAfter claims the step's lookup once elapsed has passed since early, and records its result.
func lookUpAfter(t *testing.T, a *saga.Aggregate, step *saga.Step, elapsed time.Duration, r saga.Result) {
	t.Helper()
	env := saga.Env{Now: early.Add(elapsed)}
	epoch, err := a.Claim(env, eventID(0), step.Dest, step.Dir, "w", env.Now)
	require.NoError(t, err)
	require.True(t, step.LookingUp)
	require.NoError(t, a.Record(env, eventID(0), step.Dest, step.Dir, epoch, r))
}

func TestG03_RejectionWaitsForConsistencyDelay(t *testing.T) {
	t.Parallel()
	a, step := resolving(saga.Rules{Idempotency: saga.SameResponse, Lookup: true, ConsistencyDelay: 2 * time.Hour})
	rejected := saga.Result{Outcome: saga.OutcomeRejected}
	lookUpAfter(t, a, step, 3*time.Second, rejected)
	require.Equal(t, saga.Resolving, step.State)
	_, err := a.Deliver(saga.Env{Now: early.Add(time.Hour)}, eventID(0), step.Dest, step.Dir, rejected)
	require.ErrorIs(t, err, saga.ErrTooEarly)

	lookUpAfter(t, a, step, 2*time.Hour, rejected)
	require.Equal(t, saga.Rejected, step.State)
}

func TestG09_InconclusiveLookups(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rules saga.Rules
		code  saga.ReasonCode
		want  saga.StepState
	}{
		"lost response":      {saga.Rules{Idempotency: saga.Idempotent}, "", saga.Resolving},
		"unmatched response": {saga.Rules{Idempotency: saga.Idempotent}, saga.ReasonUnmatched, saga.Parked},
		"optional step":      {saga.Rules{UndoNone: true, IgnoreRejections: true}, "", saga.Abandoned},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.rules.Lookup = true
			c.rules.ConsistencyDelay = time.Minute
			a, step := resolving(c.rules)
			step.Code = c.code
			unproven := saga.Result{Outcome: saga.OutcomeNotFound, InDoubt: true}
			lookUpAfter(t, a, step, time.Minute, unproven)
			require.Equal(t, saga.Resolving, step.State, "the request is not resent")
			lookUpAfter(t, a, step, saga.UnprovenFactor*time.Minute, unproven)
			require.Equal(t, c.want, step.State)
			require.True(t, step.InDoubt())
		})
	}
}

func TestG09_FailedLookupDoesNotParkUnmatchedStep(t *testing.T) {
	t.Parallel()
	a, step := resolving(saga.Rules{Lookup: true, ConsistencyDelay: time.Minute})
	step.Code = saga.ReasonUnmatched
	lookUpAfter(t, a, step, saga.UnprovenFactor*time.Minute, saga.Result{Outcome: saga.OutcomeUnknown, InDoubt: true})
	require.Equal(t, saga.Resolving, step.State)
}

// newCharge returns an order whose only call is ready, and has not been sent.
func newCharge(rules saga.Rules) (*saga.Aggregate, *saga.Step) {
	rules.MaxAttempts = noLimit
	a := &saga.Aggregate{}
	event := saga.Event{ID: eventID(0), Kind: saga.Create, Version: 1}
	a.Ingest(saga.Env{Now: early}, event, []saga.Planned{{Dest: "charge", Rules: &rules}}, "charge", 0)
	return a, a.Sagas[0].Steps[0]
}

// sendCharge sends the request of newCharge, and records its outcome.
func sendCharge(t *testing.T, a *saga.Aggregate, env saga.Env, outcome saga.Outcome) {
	t.Helper()
	epoch, err := a.Claim(env, eventID(0), "charge", saga.Do, "w", env.Now.Add(time.Minute))
	require.NoError(t, err)
	require.NoError(t, a.Record(env, eventID(0), "charge", saga.Do, epoch, saga.Result{Outcome: outcome}))
}

// An API forgets a key some time after it has first seen it. A resend does not extend that time.
func TestG03_IdempotencyWindowCountsFromFirstAttempt(t *testing.T) {
	t.Parallel()
	a, step := newCharge(saga.Rules{Idempotency: saga.Idempotent, Window: time.Hour})
	sendCharge(t, a, saga.Env{Now: early}, saga.OutcomeUnknown)
	sendCharge(t, a, saga.Env{Now: early.Add(59 * time.Minute)}, saga.OutcomeUnknown)

	expired := saga.Env{Now: early.Add(time.Hour)}
	_, err := a.Claim(expired, eventID(0), "charge", saga.Do, "w", expired.Now)
	require.ErrorIs(t, err, saga.ErrNotClaimable)
	require.Equal(t, saga.ReasonKeyExpired, step.Code)
	require.ErrorIs(t, a.Retry(expired, eventID(0), "charge", saga.Do), saga.ErrUnresolved)
}

// inFlight returns an order whose call or undo was sent at early, and has no result. The request
// in direction dir has the key policy own, and the opposite request has other.
func inFlight(dir saga.Direction, own, other saga.KeyPolicy) (*saga.Aggregate, *saga.Step) {
	rules := &saga.Rules{Idempotency: own.Idempotency, Window: own.Window, UndoKeyPolicy: &other, MaxAttempts: noLimit}
	state := saga.Running
	if dir == saga.Undo {
		rules = &saga.Rules{Idempotency: other.Idempotency, Window: other.Window, UndoKeyPolicy: &own, MaxAttempts: noLimit}
		state = saga.Compensating
	}
	a, step := attempt(state, dir, rules, false, 1)
	step.FirstSent = early
	return a, step
}

// A charge and its refund are separate endpoints. One may recognize a key while the other does not.
func TestG03_CallAndUndoFollowTheirOwnKeyPolicy(t *testing.T) {
	t.Parallel()
	env := saga.Env{Now: early}
	interruptions := map[string]func(*saga.Aggregate, *saga.Step) error{
		"worker is killed": func(a *saga.Aggregate, step *saga.Step) error {
			return a.Expire(env, eventID(0), step.Dest, step.Dir)
		},
		"worker shuts down": func(a *saga.Aggregate, step *saga.Step) error {
			return a.Release(env, eventID(0), step.Dest, step.Dir, step.Epoch, true)
		},
		"response is lost": func(a *saga.Aggregate, step *saga.Step) error {
			return a.Record(env, eventID(0), step.Dest, step.Dir, step.Epoch, saga.Result{Outcome: saga.OutcomeUnknown})
		},
	}
	keepsNoKeys := saga.KeyPolicy{Idempotency: saga.NotIdempotent}
	keepsKeys := saga.KeyPolicy{Idempotency: saga.Idempotent}
	forgetsKeys := saga.KeyPolicy{Idempotency: saga.Idempotent, Window: time.Hour}
	for name, c := range map[string]struct {
		own, other saga.KeyPolicy
		parksAs    saga.ReasonCode // empty if the request is resent
	}{
		"not idempotent":  {keepsNoKeys, keepsKeys, saga.ReasonUnsafeToResend},
		"idempotent":      {keepsKeys, keepsNoKeys, ""},
		"key has expired": {forgetsKeys, keepsKeys, saga.ReasonKeyExpired},
		"key is kept":     {keepsKeys, forgetsKeys, ""},
	} {
		for _, dir := range directions {
			for how, interrupt := range interruptions {
				t.Run(name+"/"+dir.String()+"/"+how, func(t *testing.T) {
					t.Parallel()
					a, step := inFlight(dir, c.own, c.other)
					require.NoError(t, interrupt(a, step))

					later := saga.Env{Now: early.Add(2 * time.Hour)}
					_, err := a.Claim(later, eventID(0), step.Dest, dir, "w", later.Now)
					if c.parksAs == "" {
						require.NoError(t, err)
						return
					}
					require.ErrorIs(t, err, saga.ErrNotClaimable)
					require.Equal(t, saga.Parked, step.State)
					require.Equal(t, c.parksAs, step.Code)
					require.ErrorIs(t, a.Retry(later, eventID(0), step.Dest, dir), saga.ErrUnresolved)
				})
			}
		}
	}
}

// A refund may take longer than its charge to appear in a search.
func TestG03_UndoLookupWaitsForItsOwnConsistencyDelay(t *testing.T) {
	t.Parallel()
	rules := &saga.Rules{UndoLookup: true, UndoConsistencyDelay: time.Hour, MaxAttempts: noLimit}
	a, step := attempt(saga.Compensating, saga.Undo, rules, true, 1)
	step.State = saga.Resolving
	step.SentUntil = early
	notFound := saga.Result{Outcome: saga.OutcomeNotFound}

	lookUpAfter(t, a, step, time.Minute, notFound)
	require.Equal(t, saga.Resolving, step.State)
	lookUpAfter(t, a, step, time.Hour, notFound)
	require.Equal(t, saga.Ready, step.State)
}

// onlyCallIsIdempotent returns the rules of an API that recognizes a repeated charge, but would
// repeat a refund.
func onlyCallIsIdempotent() saga.Rules {
	return saga.Rules{Idempotency: saga.SameResponse, UndoKeyPolicy: &saga.KeyPolicy{Idempotency: saga.NotIdempotent}}
}

// canceled returns an order like that of done, whose undo is ready after a cancel.
func canceled(t *testing.T, rules saga.Rules) (*saga.Aggregate, *saga.Step, saga.Env) {
	t.Helper()
	a, s, env := done(t, rules)
	a.Cancel(env, 99, "changed my mind")
	a.StartCompensation(env, s.ID)
	return a, s.Step("A", saga.Undo), env
}

func TestG03_UndoThatIsNotIdempotentNeedsAnOperator(t *testing.T) {
	t.Parallel()
	t.Run("before a resend", func(t *testing.T) {
		a, undo, env := canceled(t, onlyCallIsIdempotent())
		claimAndRecord(t, a, env, saga.Undo, saga.OutcomeSucceeded)
		require.NoError(t, a.Resend(env, eventID(0), "A", saga.Undo))
		require.True(t, undo.AwaitsConfirmation())
		require.Equal(t, saga.ReasonUnsafeToResend, undo.Code)
	})
	t.Run("if it was parked before a loss", func(t *testing.T) {
		a, undo, env := canceled(t, onlyCallIsIdempotent())
		claimAndRecord(t, a, env, saga.Undo, saga.OutcomeRejected)
		a.Restore(afterLoss, saga.PublishedHistory{Lost: lostHour})
		require.Equal(t, saga.ReasonHistoryLost, undo.Code)
	})
	t.Run("if its order is canceled after a loss", func(t *testing.T) {
		a, _, _ := done(t, onlyCallIsIdempotent())
		a.Restore(afterLoss, saga.PublishedHistory{Lost: lostHour})
		manual := a.ManualSteps(afterLoss)
		require.Len(t, manual, 1)
		require.Equal(t, saga.Undo, manual[0].Dir)
		require.True(t, manual[0].IfCanceled)
	})
}

// An API that keeps the keys of refunds may answer the same key with the same server error forever.
func TestG04_IdempotentUndoNeedsNewKeyAfterServerError(t *testing.T) {
	t.Parallel()
	a, undo, env := canceled(t, saga.Rules{UndoKeyPolicy: &saga.KeyPolicy{Idempotency: saga.SameResponse}})
	epoch, err := a.Claim(env, eventID(0), "A", saga.Undo, "w", env.Now)
	require.NoError(t, err)
	serverError := saga.Result{Outcome: saga.OutcomeUnknown, Unmatched: true}
	require.NoError(t, a.Record(env, eventID(0), "A", saga.Undo, epoch, serverError))

	require.NoError(t, a.ResolveNotHappened(env, eventID(0), "A", saga.Undo))
	require.True(t, undo.NeedsNewKey())
}
