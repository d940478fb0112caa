package consumers

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

// constant is a handler whose methods all return the same output and error.
type constant struct {
	output record
	err    error
}

func (c constant) Do(context.Context, Call[record]) (record, error) { return c.output, c.err }

func (c constant) Find(context.Context, Call[record]) (record, error) { return c.output, c.err }

func (c constant) Poll(context.Context, Call[record], record) (record, error) { return c.output, c.err }

func (c constant) Undo(context.Context, Call[record], record) error { return c.err }

func (c constant) FindUndo(context.Context, Call[record], record) error { return c.err }

func (c constant) PollUndo(context.Context, Call[record], record, string) error { return c.err }

// report is how a handler reports an outcome, and what that means for a Do.
type report struct {
	err       error
	isUnsent  bool
	isFault   bool // it counts toward the circuit breaker
	hasOutput bool
}

// reports has nil for the outcomes that a handler cannot report.
var reports = map[saga.Outcome]*report{
	saga.OutcomeSucceeded:     {hasOutput: true},
	saga.OutcomePending:       {err: ErrPending, hasOutput: true},
	saga.OutcomeRejected:      {err: Reject(nil)},
	saga.OutcomeRetry:         {err: RetryAfter(time.Second, nil)},
	saga.OutcomeNotSent:       {err: Unavailable(nil), isUnsent: true, isFault: true},
	saga.OutcomeMisconfigured: {err: Misconfigured(nil), isFault: true},
	saga.OutcomeUnknown:       {err: errors.New("connection reset"), isFault: true},
	saga.OutcomeNotFound:      {err: ErrNotFound},
	saga.OutcomeSkipped:       nil,
	saga.OutcomeParked:        nil,
	saga.OutcomeUnmatched:     nil,
	saga.OutcomeAbort:         nil,
}

func eachReport(t *testing.T, test func(t *testing.T, outcome saga.Outcome, r report)) {
	testkit.RequireEveryValue(t, reports)
	for outcome, r := range reports {
		if r != nil {
			t.Run(outcome.String(), func(t *testing.T) { test(t, outcome, *r) })
		}
	}
}

func TestHandler_ReportsEveryOutcomeFromEveryMethod(t *testing.T) {
	t.Parallel()
	value := []byte(`{"id":1}`)
	call := gocall.Call{Input: value, Output: value, Pending: value, Timeout: time.Hour}
	undoCall := call
	undoCall.Pending = []byte(`{"id":"re_1"}`)

	eachReport(t, func(t *testing.T, outcome saga.Outcome, r report) {
		for _, output := range []record{{ID: 7}, {}} {
			// Only a query can tell that nothing has happened.
			wantOfRequest := outcome
			if outcome == saga.OutcomeNotFound {
				wantOfRequest = saga.OutcomeUnknown
			}
			// Many clients report a missing record as an empty one, without an error.
			wantOfQuery := outcome
			if outcome == saga.OutcomeSucceeded && output.ID == 0 {
				wantOfQuery = saga.OutcomeUnknown
			}

			caller := gocall.Caller{Handler: adapt(constant{output, r.err}), Locks: gocall.NoLocks{}}
			require.Equal(t, wantOfRequest, caller.Do(t.Context(), call).Outcome, "Do with %v", output)
			require.Equal(t, wantOfQuery, caller.Find(t.Context(), saga.Do, call).Outcome, "Find with %v", output)
			require.Equal(t, wantOfQuery, caller.Poll(t.Context(), saga.Do, call).Outcome, "Poll with %v", output)
			require.Equal(t, wantOfRequest, caller.Undo(t.Context(), undoCall).Outcome, "Undo")
			require.Equal(t, outcome, caller.Find(t.Context(), saga.Undo, undoCall).Outcome, "FindUndo")
			require.Equal(t, outcome, caller.Poll(t.Context(), saga.Undo, undoCall).Outcome, "PollUndo")
		}
	})
}

func TestDo_DescribesEveryOutcomeToTheWorker(t *testing.T) {
	t.Parallel()
	eachReport(t, func(t *testing.T, outcome saga.Outcome, r report) {
		f := setup(t, &fake{do: func(context.Context) (record, error) { return record{ID: 7}, r.err }})
		got := f.Attempt(t.Context(), f.step)
		require.Equal(t, r.isUnsent, !got.Exchange.Sent)
		require.Equal(t, r.isFault, got.Fault)
		require.Equal(t, r.hasOutput, len(got.Exchange.Body) > 0)
		require.Equal(t, outcome == saga.OutcomeSucceeded, got.Undo != nil)
	})
}

// A record is trusted only if Find does not report the same for a key that was never used.
func TestFind_VerifiesEveryOutcomeThatHasARecord(t *testing.T) {
	t.Parallel()
	eachReport(t, func(t *testing.T, outcome saga.Outcome, r report) {
		f := setup(t, findFunc[record](func(string) (record, error) { return record{ID: 7}, r.err }))
		f.step.LookingUp = true
		f.knownErr = saga.ErrNoStep
		want := outcome
		if r.hasOutput || outcome == saga.OutcomeRejected {
			want = saga.OutcomeUnknown
		}
		require.Equal(t, want, f.Attempt(t.Context(), f.step).Result.Outcome)
	})
}
