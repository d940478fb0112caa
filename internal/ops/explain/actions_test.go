package explain

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestNotHappened_SaysWhetherEbbSendsTheStep(t *testing.T) {
	t.Parallel()
	done := with(doStep("pay", saga.Succeeded), func(t *saga.Step) {
		t.Seq = 1
		t.UndoMode = saga.UndoPinned
	})
	inDoubt := func(t *saga.Step) { t.Doubt = saga.AttemptInDoubt }
	undoAfterServerError := func(idempotency saga.Idempotency) *saga.Step {
		undo := with(undoStep("pay", saga.Parked), inDoubt)
		undo.Seq = done.Seq
		undo.Response.Kind = saga.Provisional
		undo.Rules.Idempotency = idempotency
		return undo
	}
	superseded := with(doStep("pay", saga.Parked), inDoubt)
	superseded.Superseded = true

	for want, s := range map[string]*saga.Saga{
		"Ebb sends the same request again": createSaga(saga.Running, with(doStep("pay", saga.Parked), inDoubt)),
		"Ebb does not send it again":       createSaga(saga.Compensating, with(doStep("pay", saga.Parked), inDoubt)),
		"Ebb does not send it yet":         createSaga(saga.Running, superseded),
		"Ebb sends the refund again":       createSaga(saga.Compensating, done, undoAfterServerError(saga.NotIdempotent)),
		"You can then retry it":            createSaga(saga.Compensating, done, undoAfterServerError(saga.Idempotent)),
	} {
		actions := AllowedActions(advised(aggregateOf(s))[0], payLabels, nil)
		i := slices.IndexFunc(actions, func(a AvailableAction) bool { return a.Action == NotHappened })
		require.GreaterOrEqual(t, i, 0, want)
		require.Contains(t, actions[i].Description, want)
	}
}
