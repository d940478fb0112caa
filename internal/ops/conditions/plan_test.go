package conditions_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/conditions"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// plan previews the choice for the latest conditions of the destination first.
func (s shop) plan() bulk.ConditionsPlan {
	s.t.Helper()
	d, err := conditions.Describe(s.t.Context(), s.Store, "first", 0)
	require.NoError(s.t, err)
	plan, err := bulk.PreviewConditions(s.t.Context(), s.StatusConfig, d)
	require.NoError(s.t, err)
	return plan
}

func (s shop) check(plan bulk.ConditionsPlan, choice saga.ConditionChoice) error {
	return bulk.CheckConditions(s.t.Context(), s.StatusConfig, plan.Deployment, choice, plan.ID)
}

func TestPlan_ListsTheCallsThatAreNotDueAndThoseThatFollow(t *testing.T) {
	files := providers("first", inEuros)
	files["consumers/label.yaml"] = "{ destination: label, on: placed, after: first, handler: go }"
	s := newShop(t, files)
	s.place("1", "USD")
	s.place("2", "EUR")
	s.Apply(providers("first", "true"))

	plan := s.plan()
	require.Empty(t, plan.Refusals)
	require.Len(t, plan.Orders, 1, "the choice makes no difference to the order in euros")
	require.Equal(t, "first: skipped, label: sent", plan.Orders[0].Under(saga.OldConditions))
	require.Equal(t, "first: sent, label: sent", plan.Orders[0].Under(saga.NewConditions))
	require.Equal(t, conditions.Later, plan.Orders[0].Calls[0].Turn)
	require.Equal(t, conditions.Follows, plan.Orders[0].Calls[1].Turn)
	require.NoError(t, s.check(plan, saga.NewConditions))
}

func TestPlan_RefusesNewConditionsUntilTheAddedProviderHasTheOrder(t *testing.T) {
	s := afterSplit(t)
	plan := s.plan()
	require.Equal(t, saga.Mismatch{Lacking: []string{"second"}}, plan.Orders[0].Mismatch)
	require.NoError(t, s.check(plan, saga.OldConditions))
	err := s.check(plan, saga.NewConditions)
	require.ErrorIs(t, err, bulk.ErrBlocked)
	require.ErrorContains(t, err, "ebb destination conditions first 2 --use old")
	require.ErrorContains(t, err, "ebb replay second order/1")

	sagas, err := s.Store.Views.SagasOf(t.Context(), sagastore.Key{Type: "order", ID: "1"})
	require.NoError(t, err)
	replayed := []sagastore.SelectedStep{{Saga: sagas[0].ID, Dest: "second", Dir: saga.Do}}
	requireJoined := func(_ context.Context, _ pgx.Tx, results []sagastore.Released) error { return results[0].Err }
	require.NoError(t, s.Store.Operator.JoinAll(t.Context(), replayed, 1, by, requireJoined))

	plan = s.plan()
	require.NoError(t, s.check(plan, saga.NewConditions))
	require.ErrorContains(t, s.check(plan, saga.OldConditions), "already has a call to second")
}

func TestPlan_RefusesNewConditionsBesideARemovedProvider(t *testing.T) {
	s := newShop(t, providers("first", inEuros, "second", inDollars))
	s.place("1", "USD")
	s.Apply(providers("first", "true"))
	removal := &sagastore.Version{Destination: sagastore.Destination{Name: "second"}, Version: 2, Removed: true}
	_, err := s.Store.Definitions.Register(t.Context(), []*sagastore.Version{removal})
	require.NoError(t, err)

	plan := s.plan()
	require.Equal(t, saga.Mismatch{Dropped: []string{"second"}}, plan.Orders[0].Mismatch)
	require.ErrorIs(t, s.check(plan, saga.NewConditions), bulk.ErrBlocked)
}

func TestPlan_RefusesNewConditionsIfTheProviderWasAddedByAnotherDeployment(t *testing.T) {
	s := newShop(t, providers("first", "true"))
	s.place("1", "USD")
	s.Apply(providers("second", inDollars))
	s.Apply(providers("first", "!has(from.stock.skip)"))

	plan := s.plan()
	require.Equal(t, "first: sent", plan.Orders[0].Under(saga.OldConditions))
	require.Equal(t, "first: not known yet", plan.Orders[0].Under(saga.NewConditions))
	require.ErrorIs(t, s.check(plan, saga.NewConditions), bulk.ErrBlocked)
}

func TestPlan_IsStaleOnceTheChoiceWouldDoSomethingElse(t *testing.T) {
	s := newShop(t, providers("first", "true"))
	s.place("1", "USD")
	s.Apply(providers("first", inEuros))
	plan := s.plan()
	s.resumeStock()
	s.expect("stock", wording.NeedsAction)
	require.NoError(t, s.check(plan, saga.NewConditions), "the call has only become due")

	_, err := s.StatusConfig.Pool.Exec(t.Context(), "UPDATE ebb.plans SET items = '[]'")
	require.NoError(t, err)
	require.ErrorIs(t, s.check(plan, saga.NewConditions), bulk.ErrChanged, "the preview did not show the call")
}
