package bulk

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// startMixedSheet starts a sheet whose first five calls must be sent again, while nine happened and one was rejected.
func startMixedSheet(t *testing.T) (*bundle, int64) {
	t.Helper()
	b := setupCharges(t, 15)
	rows := answerAll(5, explain.NotHappened)
	for order := 6; order <= 14; order++ {
		rows = append(rows, happened(fmt.Sprint(order), fmt.Sprintf(`{"id":"ch_%d","code":"ok"}`, order)))
	}
	id, err := b.start(b.fillIn(append(rows, answered("15", explain.Rejected))...), 0)
	require.NoError(t, err)
	return b, id
}

// settle advances the operations until they wait.
func (b *bundle) settle() {
	b.Helper()
	runner := New(Config{Env: b.config().Env, Store: b.store})
	for {
		progressed, err := runner.RunOnce(b.Context())
		require.NoError(b, err)
		if !progressed {
			return
		}
	}
}

// requireCounts checks how many items have succeeded, are released and are pending.
func (b *bundle) requireCounts(id int64, succeeded, released, pending int) {
	b.Helper()
	o := b.operation(id)
	require.Equal(b, []int{succeeded, released, pending}, []int{o.Succeeded, o.Released, o.Pending})
}

// answerCalls gives the due calls of a destination the same result.
func (b *bundle) answerCalls(dest string, result saga.Result) {
	b.Helper()
	var results []sagastore.AttemptResult
	for _, c := range b.claim(dest, saga.Do, sagastore.Prepared{Content: []byte("charge")}).Claimed {
		exchange := sagastore.Exchange{Sent: true, Status: 200, Duration: time.Millisecond}
		results = append(results, sagastore.AttemptResult{Claimed: c, Worker: "w", Result: result, Undo: refund("TXN"), Exchange: exchange})
	}
	_, err := b.store.Steps.Record(b.Context(), results)
	require.NoError(b, err)
}

func TestLanes_AnswersDoNotWaitForASilentDestination(t *testing.T) {
	t.Parallel()
	b, id := startMixedSheet(t)
	b.settle()
	b.requireCounts(id, 10, 1, 4) // the recorded answers are no reason to send more than one call

	b.serve(succeed)
	b.run()
	require.Equal(t, 15, b.await(id, finished).Succeeded)
}

func TestLanes_FailedCallsDoNotSkipAnswers(t *testing.T) {
	t.Parallel()
	b, id := startMixedSheet(t)
	b.serve(func(int) saga.Result { return saga.Result{Outcome: saga.OutcomeUnknown} })
	b.run()
	o := b.await(id, func(o Operation) bool { return o.State == Stopped })
	require.Equal(t, 10, o.Succeeded)
	require.Equal(t, 2, o.Skipped)
}

// parkAtBoth parks the billing steps of orders 1 to 5, and the shipping steps of orders 6 to 10.
func parkAtBoth(t *testing.T) *bundle {
	t.Helper()
	b := setup(t)
	b.apply("billing", "shipping")
	b.parked(5)
	b.read("shipping", 6, 11)
	b.claim("shipping", saga.Do, sagastore.Prepared{Outcome: saga.OutcomeParked, Code: saga.ReasonTimeout})
	return b
}

func TestLanes_RetriesDoNotWaitForAnotherDestination(t *testing.T) {
	t.Parallel()
	b := parkAtBoth(t)
	id := b.retry(Selection{})
	for range 4 {
		b.settle()
		b.answerCalls("shipping", succeed(0))
	}
	b.requireCounts(id, 5, 1, 4)
}

func TestLanes_OperationStopsOnceTheOtherDestinationIsDone(t *testing.T) {
	t.Parallel()
	b := parkAtBoth(t)
	id := b.retry(Selection{})
	for range 4 {
		b.settle()
		b.answerCalls("billing", reject(0))
	}
	require.Equal(t, Running, b.operation(id).State)
	for range 4 {
		b.settle()
		b.answerCalls("shipping", succeed(0))
	}
	o := b.operation(id)
	require.True(t, o.StoppedByFailures)
	require.Equal(t, []int{5, 3, 2}, []int{o.Succeeded, o.Failed, o.Skipped})
}

func TestLanes_CancelsWithoutUndosDoNotWaitForRefunds(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.read("billing", 1, 4)
	b.answerCalls("billing", succeed(0))
	b.read("billing", 4, 9)
	id, err := b.start(Selection{Action: Cancel}, 0)
	require.NoError(t, err)
	for range 5 {
		b.settle()
		_, err := b.store.Compensations.Sweep(t.Context(), 0, 100)
		require.NoError(t, err)
	}
	b.requireCounts(id, 5, 1, 2)
}

func TestLanes_FailureHoldsUpThoseWithTheSameDestination(t *testing.T) {
	t.Parallel()
	ready := func(name string) lane {
		return lane{name: name, hasPending: true, next: nextBatch{lane: name, number: 1, items: 1}}
	}
	failed := lane{name: "billing", hasPending: true, next: nextBatch{failure: "refunds fail"}}
	exhausted := lane{name: "billing", next: failed.next}
	waiting := lane{name: "crm", hasPending: true}

	require.Equal(t, failed.next, chooseBatch([]lane{failed, ready("billing crm")}))
	require.Equal(t, failed.next, chooseBatch([]lane{exhausted, ready("billing crm")}))
	require.Equal(t, ready("crm").next, chooseBatch([]lane{failed, ready("billing crm"), ready("crm")}))
	require.Zero(t, chooseBatch([]lane{failed, waiting}))
}
