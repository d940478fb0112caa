package worker_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

func TestConsumer_AsksBeforeANewConditionSkipsAWaitingCall(t *testing.T) {
	t.Parallel()
	b := setup(t)
	ctx := t.Context()
	operator := sagastore.Action{Who: "ops", Reason: "test"}
	awaitStep := func(condition string) {
		b.until(func() (bool, string) {
			return b.count("SELECT count(*) FROM ebb.steps WHERE "+condition) == 1, "no step has " + condition
		})
	}
	require.NoError(t, b.store.Operator.Pause(ctx, destination, 0, operator))
	b.start()
	b.createOrders(1, 1)
	awaitStep("state = 'READY'")

	first, err := b.store.Definitions.VersionOf(ctx, destination, 1)
	require.NoError(t, err)
	changed := first.Destination
	changed.Hash = "v2"
	changed.Rules.Conditional = true
	_, err = storetest.Replace(ctx, b.store, []sagastore.Destination{changed})
	require.NoError(t, err)
	require.NoError(t, b.store.Operator.Resume(ctx, destination, operator))
	awaitStep("reason_code = 'condition_changed'")

	require.NoError(t, b.store.Operator.ChooseConditions(ctx, destination, 2, saga.OldConditions, operator))
	awaitStep("state = 'SUCCEEDED' AND spec_version = 1")
}
