package bulk

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// deliverSuccess reports by webhook that the charge for an order succeeded.
func (b *bundle) deliverSuccess(order int, payload string) saga.Delivery {
	b.Helper()
	step, err := b.store.Steps.OpenStep(b.Context(), eventID(order), "billing", saga.Do)
	require.NoError(b, err)
	key, err := saga.ParseID(step.Key)
	require.NoError(b, err)
	callback := sagastore.Callback{Dest: "billing", Dir: saga.Do, Key: key, Who: "hooks"}
	steps := b.store.Steps
	delivered, err := steps.Deliver(b.Context(), callback, func(_ context.Context, s sagastore.OpenStep) (*sagastore.AttemptResult, error) {
		response := sagastore.Exchange{Status: 200, Body: []byte(payload)}
		return &sagastore.AttemptResult{Claimed: s.Claimed, Result: succeed(0), Exchange: response}, nil
	})
	require.NoError(b, err)
	return delivered.Effect
}

func TestResolve_RejectsStepsAndAcceptsLateSuccess(t *testing.T) {
	t.Parallel()
	b := setupInDoubt(t, 2)
	charges := b.keepLedger()

	plan := b.preview(Selection{
		Action: Resolve, Filter: inspect.Filter{Destination: "billing"}, Resolution: resolve.Request{Action: explain.Rejected},
	})
	require.Equal(t, []PlannedSteps{{Destination: "billing", Effect: Record, Reason: "the call was rejected", Steps: 2}}, plan.Steps)
	require.Equal(t, 2, b.finish(plan).Succeeded)
	require.Equal(t, 2, b.count("SELECT count(*) FROM ebb.sagas WHERE state = 'COMPENSATED' AND cause = 'billing'"))
	require.Equal(t, []int{0, 0}, charges.of(1, 2))

	charges.add(1, 1)
	require.Equal(t, saga.DeliveryConflict, b.deliverSuccess(1, `{"id":"TXN-9"}`))
	plan = b.preview(Selection{
		Action: Resolve, Filter: inspect.Filter{Destination: "billing"}, Resolution: resolve.Request{Action: explain.AcceptConflict},
	})
	require.Equal(t, 1, plan.Items)
	require.Len(t, undosOf(plan), 1)
	require.Contains(t, plan.Aggregates[0].Undos()[0], "TXN-9")
	require.Equal(t, []int{1, 0}, charges.of(1, 2), "a preview sends nothing")

	require.Equal(t, 1, b.finish(plan).Succeeded)
	testkit.Eventually(t, func() (bool, string) { return b.states("1")[0] == "COMPENSATED", "the charge has not been refunded" })
	require.Equal(t, []int{0, 0}, charges.of(1, 2))
}

func TestResolve_AcceptsDismissedConflictOnlyOnItsOwn(t *testing.T) {
	t.Parallel()
	b := setupInDoubt(t, 1)
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.steps SET doubt = '', reason_code = 'rejected'")
	require.NoError(t, err)
	require.Equal(t, saga.DeliveryConflict, b.deliverSuccess(1, `{"id":"TXN-9"}`))
	require.NoError(t, b.store.Operator.DismissConflict(t.Context(), eventID(1), "billing", saga.Do, by))

	accept := Decision{Saga: eventID(1), Request: resolve.Request{Action: explain.AcceptConflict}}
	require.Zero(t, b.preview(Selection{
		Action: Resolve, Filter: inspect.Filter{Destination: "billing"}, Resolution: accept.Request,
	}).Items)
	accept.Destination = "billing"
	accept.Direction = "do"
	plan, err := accept.Preview(t.Context(), b.config())
	require.NoError(t, err)
	require.NoError(t, accept.Apply(t.Context(), b.config(), plan.ID, by))
	require.Equal(t, []string{"COMPLETED"}, b.states("1"))
}
