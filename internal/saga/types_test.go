package saga_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ebbline/ebb/internal/saga"
)

func TestParseID(t *testing.T) {
	t.Parallel()
	const text = "0198c2f4-7a3b-7c11-9d2e-0a1b2c3d4e5f"
	id, err := saga.ParseID(text)
	require.NoError(t, err)
	require.Equal(t, text, id.String())
	require.False(t, id.IsZero())
	require.True(t, saga.ID{}.IsZero())
	upper, err := saga.ParseID(strings.ToUpper(text))
	require.NoError(t, err)
	require.Equal(t, id, upper)

	for name, bad := range map[string]string{
		"empty":            "",
		"short":            text[:35],
		"long":             text + "0",
		"no hyphens":       strings.ReplaceAll(text, "-", "0"),
		"misplaced hyphen": "0198c2f47-a3b-7c11-9d2e-0a1b2c3d4e5f",
		"not hexadecimal":  "g" + text[1:],
		"extra hyphen":     text[:35] + "-",
		"braces":           "{" + text[1:35] + "}",
		"multi-byte":       text[:33] + "é" + "f",
	} {
		_, err := saga.ParseID(bad)
		require.ErrorIs(t, err, saga.ErrInvalidID, name)
		require.NotContains(t, err.Error(), text[:8], "the error must not include the input")
	}
}

func FuzzParseID(f *testing.F) {
	for _, seed := range []string{
		"", "0198c2f4-7a3b-7c11-9d2e-0a1b2c3d4e5f", "0198C2F4-7A3B-7C11-9D2E-0A1B2C3D4E5F", strings.Repeat("-", 36), strings.Repeat("é", 18),
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		id, err := saga.ParseID(text)
		if err != nil {
			require.ErrorIs(t, err, saga.ErrInvalidID)
			require.True(t, id.IsZero())
			return
		}
		require.Equal(t, strings.ToLower(text), id.String())
		again, err := saga.ParseID(id.String())
		require.NoError(t, err)
		require.Equal(t, id, again)
	})
}

// names checks that each value in want round-trips through its name and that other strings are
// rejected.
func names[T interface {
	comparable
	String() string
}](t *testing.T, parse func(string) (T, error), want map[string]T) {
	t.Helper()
	for text, v := range want {
		got, err := parse(text)
		require.NoError(t, err)
		require.Equal(t, v, got)
		require.Equal(t, text, v.String())
	}
	for _, bad := range []string{"nonsense", "running", "DO", "invalid(7)", " "} {
		_, err := parse(bad)
		require.ErrorContains(t, err, "unknown")
		require.ErrorContains(t, err, bad)
	}
}

// Keys must differ within 36 characters. Otherwise a destination that truncates them would replay
// the charge's response to the refund and refund nothing.
func TestKey_UniqueAndReversible(t *testing.T) {
	t.Parallel()
	id := eventID(1)
	seen := map[string]bool{id.String()[:8]: true}
	for _, secret := range []saga.KeySecret{{1}, {2}} {
		for _, dest := range []string{"billing", "Billing", "fee"} {
			for _, dir := range directions {
				for n := 1; n <= 3; n++ {
					text := secret.Key(id, dest, dir, n)
					key, err := saga.ParseID(text)
					require.NoError(t, err)
					require.Equal(t, id, secret.SagaID(key, dest, dir, n))
					require.False(t, seen[text[:8]], "a key shares no prefix with the saga ID or another key")
					seen[text[:8]] = true
				}
			}
		}
	}
}

// A change to the derivation would make every open step send a new key.
func TestKey_StableAndKeepsUUIDVersion(t *testing.T) {
	t.Parallel()
	id, err := saga.ParseID("0b7e3c1a-52d4-4f6e-9a01-3c5d7e9f1b2d")
	require.NoError(t, err)
	require.Equal(t, "54661fbd-3fe4-42b5-9ea0-74af34262b61", saga.KeySecret{1}.Key(id, "billing", saga.Do, 1))
	for n := range 100 {
		require.Regexp(t, "^.{14}4.{4}[89ab]", saga.KeySecret{1}.Key(id, "billing", saga.Do, n))
	}
}

func TestNames(t *testing.T) {
	t.Parallel()
	names(t, saga.ParseState, map[string]saga.State{
		"RUNNING": saga.Running, "FAILING": saga.Failing, "COMPENSATING": saga.Compensating, "COMPLETED": saga.Completed,
		"COMPENSATED": saga.Compensated,
	})
	names(t, saga.ParseStepState, map[string]saga.StepState{
		"EXPECTED": saga.Expected, "WAITING": saga.Waiting, "READY": saga.Ready, "CALLING": saga.Calling, "RESOLVING": saga.Resolving,
		"PARKED": saga.Parked, "SUCCEEDED": saga.Succeeded, "SKIPPED": saga.Skipped, "REJECTED": saga.Rejected, "ABANDONED": saga.Abandoned,
	})
	names(t, saga.ParseDoubt, map[string]saga.Doubt{
		"": saga.NoDoubt, "attempt": saga.AttemptInDoubt, "success": saga.SuccessInDoubt, "resend": saga.ResendInDoubt,
	})
	names(t, saga.ParseDirection, map[string]saga.Direction{"do": saga.Do, "undo": saga.Undo})
	names(t, saga.ParseEventKind, map[string]saga.EventKind{"create": saga.Create, "change": saga.Change, "cancel": saga.Canceling})
	names(t, saga.ParseUndoMode, map[string]saga.UndoMode{
		"": 0, "none": saga.UndoNone, "pinned": saga.UndoPinned, "broken": saga.UndoBroken, "erased": saga.UndoErased,
	})
	for what, parse := range map[string]func(string) error{
		"state":      func(s string) error { _, err := saga.ParseState(s); return err },
		"step state": func(s string) error { _, err := saga.ParseStepState(s); return err },
		"direction":  func(s string) error { _, err := saga.ParseDirection(s); return err },
		"event kind": func(s string) error { _, err := saga.ParseEventKind(s); return err },
	} {
		require.ErrorContains(t, parse(""), "unknown", "the empty string is not a valid "+what)
	}
	require.Equal(t, "invalid(99)", saga.State(99).String())
	require.Equal(t, "MISCONFIGURED", saga.OutcomeMisconfigured.String())
	require.Equal(t, "CompensationRequested", saga.CompensationRequested.String())
}

func TestRulesText(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]saga.Idempotency{
		"none": saga.NotIdempotent, "idempotent": saga.Idempotent, "same_response": saga.SameResponse,
	} {
		var got saga.Idempotency
		require.NoError(t, got.UnmarshalText([]byte(text)))
		require.Equal(t, want, got)
		back, err := got.MarshalText()
		require.NoError(t, err)
		require.Equal(t, text, string(back))
	}
	var i saga.Idempotency
	require.ErrorContains(t, i.UnmarshalText(nil), "unknown idempotency")
}

func TestStatePredicates(t *testing.T) {
	t.Parallel()
	for s, want := range map[saga.State]struct{ open, compensation bool }{
		saga.Running: {true, false}, saga.Failing: {true, true}, saga.Compensating: {true, true}, saga.Completed: {}, saga.Compensated: {},
	} {
		require.Equal(t, want.open, s.Open(), s)
		require.Equal(t, want.compensation, s.BeingCompensated(), s)
	}
	for s := saga.Expected; s <= saga.Abandoned; s++ {
		settled := s == saga.Succeeded || s == saga.Skipped || s == saga.Rejected || s == saga.Abandoned
		require.Equal(t, settled, s.Terminal(), s)
	}
}

func TestInstant(t *testing.T) {
	t.Parallel()
	require.Zero(t, saga.At(time.Time{}))
	require.True(t, saga.Instant(0).Time().IsZero())
	at := time.Date(2026, 11, 30, 12, 0, 0, 123_456_789, time.FixedZone("", 3600))
	i := saga.At(at)
	require.Equal(t, at.Truncate(time.Microsecond).UTC(), i.Time())
	require.Equal(t, at.Add(time.Hour).Truncate(time.Microsecond).UTC(), i.Add(time.Hour).Time())
}

// The backoff doubles from BackoffBase to BackoffMax and is never shorter than the destination
// requested. It also grows for uncounted attempts, so that a single order does not hammer a
// destination that responds with 401 or 429.
func TestBackoff_GrowsWithEveryAttempt(t *testing.T) {
	t.Parallel()
	rules := saga.Rules{Idempotency: saga.Idempotent, MaxAttempts: 4, BackoffBase: 2 * time.Second, BackoffMax: 10 * time.Second}
	for _, c := range []saga.Outcome{saga.OutcomeRetry, saga.OutcomeMisconfigured, saga.OutcomeNotSent, saga.OutcomeUnknown} {
		for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
			state := saga.Running
			if dir == saga.Undo {
				state = saga.Compensating
			}
			a, step := attempt(state, dir, &rules, false, 1)
			step.Requests = 1
			env := saga.Env{Now: early}
			again := func(result saga.Result) time.Duration {
				require.NoError(t, a.Record(env, eventID(0), "A", dir, step.Epoch, result))
				require.Equal(t, saga.Ready, step.State)
				wait := step.Due.Sub(env.Now)
				env.Now = step.Due
				_, err := a.Claim(env, eventID(0), "A", dir, "w", env.Now)
				require.NoError(t, err)
				return wait
			}
			for _, seconds := range []time.Duration{2, 4, 8, 10, 10} {
				require.Equal(t, seconds*time.Second, again(saga.Result{Outcome: c}), c)
			}
			require.Equal(t, time.Minute, again(saga.Result{Outcome: c, RetryAfter: time.Minute}), "Retry-After is honored")
			require.Equal(t, 10*time.Second, again(saga.Result{Outcome: c, RetryAfter: time.Second}), "Retry-After does not shorten the backoff")

			require.NoError(t, a.Record(env, eventID(0), "A", dir, step.Epoch, saga.Result{Outcome: saga.OutcomeParked}))
			require.NoError(t, a.Retry(env, eventID(0), "A", dir))
			_, err := a.Claim(env, eventID(0), "A", dir, "w", env.Now)
			require.NoError(t, err)
			require.Equal(t, 2*time.Second, again(saga.Result{Outcome: c}), "an operator retry resets the backoff")
		}
	}
}

// However many lookups it takes to trust "not found", they do not delay the resend. Nor do they delay
// the lookups of that resend.
func TestBackoff_CountsRequestsAndLookupsSeparately(t *testing.T) {
	t.Parallel()
	rules := saga.Rules{Lookup: true, UndoLookup: true, MaxAttempts: 9, BackoffBase: 2 * time.Second, BackoffMax: 5 * time.Minute}
	for dir, state := range map[saga.Direction]saga.State{saga.Do: saga.Running, saga.Undo: saga.Compensating} {
		a, step := attempt(state, dir, &rules, false, 1)
		step.Requests = 1
		step.SentUntil = early
		env := saga.Env{Now: early}
		secondsAfter := func(result saga.Result) float64 {
			require.NoError(t, a.Record(env, eventID(0), "A", dir, step.Epoch, result))
			wait := step.Due.Sub(env.Now)
			env.Now = step.Due
			_, err := a.Claim(env, eventID(0), "A", dir, "w", env.Now)
			require.NoError(t, err)
			return wait.Seconds()
		}
		for _, resendDelay := range []float64{2, 4, 8} {
			require.Equal(t, 2.0, secondsAfter(saga.Result{Outcome: saga.OutcomeUnknown}))
			for _, lookupDelay := range []float64{4, 8, 16, 32} {
				require.True(t, step.LookingUp)
				require.Equal(t, lookupDelay, secondsAfter(saga.Result{Outcome: saga.OutcomeNotFound, InDoubt: true}))
			}
			require.Equal(t, resendDelay, secondsAfter(saga.Result{Outcome: saga.OutcomeNotFound}))
			require.False(t, step.LookingUp)
		}
		require.Equal(t, 16.0, secondsAfter(saga.Result{Outcome: saga.OutcomeRetry}), "a 429 for the fourth request")
	}
}

// A quiet destination has no later call to prove that its index is current. "Not found" then counts
// after ten consistency delays, and a lookup is due at that very time.
func TestBackoff_DoesNotOvershootAConclusiveLookup(t *testing.T) {
	t.Parallel()
	rules := saga.Rules{
		Lookup: true, ConsistencyDelay: 30 * time.Second, MaxAttempts: 9, BackoffBase: 2 * time.Second, BackoffMax: 5 * time.Minute,
	}
	a, step := attempt(saga.Running, saga.Do, &rules, false, 1)
	step.SentUntil = early.Add(33 * time.Second)
	env := saga.Env{Now: early}
	result := saga.Result{Outcome: saga.OutcomeUnknown}
	var lookups []float64
	for range 9 {
		require.NoError(t, a.Record(env, eventID(0), "A", saga.Do, step.Epoch, result))
		env.Now = step.Due
		_, err := a.Claim(env, eventID(0), "A", saga.Do, "w", env.Now)
		require.NoError(t, err)
		lookups = append(lookups, env.Now.Sub(early).Seconds())
		result = saga.Result{Outcome: saga.OutcomeNotFound, InDoubt: true}
	}
	require.Equal(t, []float64{2, 63, 71, 87, 119, 183, 311, 333, 633}, lookups)
}

func TestBackoff_BoundsJitter(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		r := saga.Rules{
			BackoffBase: time.Duration(rapid.Int64Range(0, int64(time.Hour)).Draw(t, "base")).Truncate(time.Millisecond),
			BackoffMax:  time.Duration(rapid.Int64Range(1, int64(24*time.Hour)).Draw(t, "max")).Truncate(time.Millisecond),
		}
		due := func(jitter func(time.Duration) time.Duration) time.Duration {
			a, step := attempt(saga.Running, saga.Do, &r, false, 1)
			require.NoError(t, a.Record(saga.Env{Now: early, Jitter: jitter}, eventID(0), "A", saga.Do, 5, saga.Result{Outcome: saga.OutcomeRetry}))
			return step.Due.Sub(early)
		}
		base := due(nil)
		share := rapid.Int64Range(0, 100).Draw(t, "percent")
		jittered := due(func(most time.Duration) time.Duration { return most / 100 * time.Duration(share) })
		if jittered < base || jittered > base+base/4 || r.BackoffMax > 0 && base > r.BackoffMax {
			t.Fatalf("%s with jitter became %s", base, jittered)
		}
	})
}

func TestMarkKeyUnused_KeepsTheTimeOfAKeyThatMayHaveBeenSent(t *testing.T) {
	t.Parallel()
	const sent saga.Instant = 1000
	for name, tt := range map[string]struct {
		order saga.Saga
		step  saga.Step
		want  saga.Instant
	}{
		"without an effect": {step: saga.Step{State: saga.Ready}, want: 0},
		"in doubt":          {step: saga.Step{State: saga.Ready, Doubt: saga.HistoryInDoubt}, want: sent},
		"in flight":         {step: saga.Step{State: saga.Calling}, want: sent},
		"in a lost period":  {order: saga.Saga{LostUntil: sent}, step: saga.Step{State: saga.Ready}, want: sent},
	} {
		tt.step.FirstSent = sent
		tt.order.MarkKeyUnused(&tt.step)
		require.Equal(t, tt.want, tt.step.FirstSent, name)
	}
}
