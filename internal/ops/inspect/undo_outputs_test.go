package inspect_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// refundInGo plays the order "a", of which a Go handler charges 12000 cents. Its Undo returns output.
func refundInGo(t *testing.T, output string) incident {
	in := newIncident(t)
	in.Apply(flowtest.Files{"consumers/pay.yaml": `{ destination: pay, on: [placed, changed], on_rejected: compensate, handler: go,
  input: { cents: 12000 }, redact: { body: [$.iban] }, ` + chargeLabels + "}"})
	in.Play("a", wording.Undone,
		event("placed", "{ destination: pay, response: { status: 200, body: { id: ch_1, cents: 12000 } } }"),
		event("canceled", "{ destination: pay, call: undo, response: { status: 200, body: "+output+" } }"))
	return in
}

// detailed returns the sagas of the order "a", with their requests and responses.
func (in incident) detailed() []sagastore.SagaView {
	sagas := in.sagas("a")
	require.NoError(in, inspect.Details(in.Context(), in.Pool, in.Store, false, sagas))
	return sagas
}

func TestUndoOutput_IsShownAndFound(t *testing.T) {
	t.Parallel()
	in := refundInGo(t, "{ id: re_1, cents: 8000, iban: DE02-secret }")

	why, err := inspect.Why(t.Context(), in.StatusConfig, "re_1")
	require.NoError(t, err)
	require.Equal(t, "a", why.AggregateID)
	require.Contains(t, why.Why, `The refund at pay returned {"id":"re_1","cents":8000,"iban":"***"}.`)
	require.NotContains(t, why.Why, "12000")

	undone := explain.EffectsOf(in.detailed()).Undone
	require.Len(t, undone, 1)
	require.Equal(t, "ch_1", undone[0].Record)
	require.Equal(t, "re_1", undone[0].UndoRecord)

	_, err = inspect.Why(t.Context(), in.StatusConfig, "DE02-secret")
	require.ErrorIs(t, err, sagastore.ErrNoSaga)
}

func TestUndo_NeverShowsTheAmountOfItsCharge(t *testing.T) {
	t.Parallel()
	in := refundInGo(t, "{}")
	create := in.detailed()[0]

	undo := create.FindStep("pay", saga.Undo)
	require.JSONEq(t, `{"id":"ch_1"}`, undo.Request.Body)
	require.Empty(t, undo.Amount)

	previews, err := inspect.Undos(t.Context(), in.Pool, in.Store, []saga.ID{create.ID}, nil)
	require.NoError(t, err)
	require.Equal(t, `Undo /pay {"id":"ch_1"}`, previews[inspect.Call{Saga: create.ID, Destination: "pay"}])
}
