package bulk

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// answerDue gives the due billing calls a result.
func (b *bundle) answerDue(result saga.Result) {
	b.Helper()
	var results []sagastore.AttemptResult
	charge := sagastore.Prepared{Content: []byte(`["POST","","/charges",null,{}]`)}
	for _, c := range b.claim("billing", saga.Do, charge).Claimed {
		results = append(results, sagastore.AttemptResult{Claimed: c, Worker: "w", Result: result, Exchange: sagastore.Exchange{Sent: true}})
	}
	_, err := b.store.Steps.Record(b.Context(), results)
	require.NoError(b, err)
}

func TestStatus_SuggestsResolvingAllStepsInDoubt(t *testing.T) {
	t.Parallel()
	for cause, outcome := range map[string]saga.Outcome{"timeout": saga.OutcomeUnknown, "unmatched": saga.OutcomeUnmatched} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			b := setupInDoubt(t, 0)
			b.read("billing", 1, 4)
			b.answerDue(saga.Result{Outcome: outcome, Code: saga.ReasonCode(cause)})
			problem := b.problems(inspect.SagaParked)[0]
			require.Contains(t, problem.Fix.String(),
				"ebb saga record not-happened --destination billing --direction do --step PARKED --code "+string(problem.Impact.Filter.Code)+
					" --error "+cause+" --reason TEXT")

			charges := b.keepLedger()
			b.finish(b.preview(Selection{
				Action: Resolve, Filter: problem.Impact.Filter,
				Resolution: resolve.Request{Action: explain.NotHappened},
			}))
			require.Equal(t, []int{1, 1, 1}, charges.of(1, 2, 3))
		})
	}
}

func TestStatus_SuggestsResolvingRejectedResend(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.read("billing", 1, 2)
	b.loseResponses()
	b.exec("UPDATE ebb.steps SET next_attempt_at = clock_timestamp()")
	b.answerDue(reject(0))

	problem := b.problems(inspect.SagaParked)[0]
	require.Contains(t, problem.Impact.Reason, "an earlier attempt is in doubt")
	require.Regexp(t, `^ebb saga show \S+ # Did billing process .* record happened .* record not-happened .* record rejected `,
		problem.Fix.String())
}

func TestStatus_SuggestsKeepingResultOfParkedResend(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.repeatsResponses()
	b.read("billing", 1, 2)
	b.answerDue(saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoNone})
	id, err := b.start(Selection{Action: Resend, Filter: inspect.Filter{Destination: "billing", Since: time.Now().Add(-time.Hour)}}, 0)
	require.NoError(t, err)
	b.run()
	b.await(id, func(o Operation) bool { return o.Released == 1 })
	b.answerDue(reject(0))

	problem := b.problems(inspect.SagaParked)[0]
	require.Regexp(t, "billing still has the result from before the resend, run `ebb saga skip \\S+ billing", problem.Fix.String())
}
