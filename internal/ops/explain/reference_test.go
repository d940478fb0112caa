package explain

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestReferences_UseTheAggregateUnlessAnotherSagaMatches(t *testing.T) {
	t.Parallel()
	a := aggregateOf(createSaga(saga.Completed, doStep("pay", saga.Succeeded), doStep("mail", saga.Succeeded)))
	create := a.Sagas[0]
	require.Equal(t, "order/1", sagaReference(a, create))
	require.Equal(t, "order/1", stepReference(a, create, "mail"))
	require.Equal(t, "order/1", decisionReference(a, create))

	shipment := &saga.Saga{ID: saga.ID{9}, Steps: []*saga.Step{doStep("capture", saga.Parked), doStep("mail", saga.Parked)}}
	a.Sagas = append(a.Sagas, shipment)
	require.Equal(t, shipment.ID.String(), sagaReference(a, shipment))
	require.Equal(t, "order/1", stepReference(a, shipment, "capture"))
	require.Equal(t, shipment.ID.String(), stepReference(a, shipment, "mail"))
	require.Equal(t, shipment.ID.String(), decisionReference(a, shipment))

	create.PendingDecision = "canceled"
	require.Equal(t, "order/1", decisionReference(a, create))
	require.Equal(t, shipment.ID.String(), decisionReference(a, shipment), "order/1 would undo the create")
}
