package sagastore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

var (
	booking  = Key{"booking", "7"}
	canceler = Action{Who: "ada", Reason: "guest request"}
)

func TestCancelSaga_DefersPastPivot(t *testing.T) {
	t.Parallel()
	b := setupBookings(t)
	pay := dest("pay").on("placed")
	pay.Aggregate = "booking"
	pay.Hash = "pivot"
	pay.Rules.Pivot = true
	mail := dest("mail").on("moved")
	mail.Aggregate = "booking"
	_, err := b.replace(t.Context(), []Destination{pay, mail})
	require.NoError(t, err)
	b.read("pay", bookingEvent(1, "placed", "7", "{}"))
	b.do("pay", succeeded)

	require.NoError(t, b.Operator.CancelSaga(t.Context(), eventID(1), canceler))
	require.Equal(t, "COMPLETED", b.saga(1).State)
	require.NotEmpty(t, b.saga(1).Attention)
	require.NoError(t, b.Operator.KeepPastPivot(t.Context(), eventID(1), canceler))
	require.Empty(t, b.saga(1).Attention)

	require.NoError(t, b.Operator.CancelSaga(t.Context(), eventID(1), canceler), "a kept saga can be canceled again")
	b.read("mail", bookingEvent(2, "moved", "7", "{}"))
	b.do("mail", succeeded)
	require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), canceler))
	require.Equal(t, []string{"FAILING", "FAILING"}, []string{b.saga(1).State, b.saga(2).State})
	require.ErrorIs(t, b.Operator.CancelSaga(t.Context(), eventID(1), canceler), saga.ErrAlreadyCompensated)
}

// A recovery ingests events before it applies the journal, including one that the lost database had
// not consumed yet.
func TestCancelSaga_SurvivesRestore(t *testing.T) {
	t.Parallel()
	lost := setupBookings(t)
	restored := setupBookings(t)
	for _, b := range []*testBundle{lost, restored} {
		b.read("pay", bookingEvent(1, "placed", "7", bookingBody))
		b.do("pay", succeeded)
	}
	require.NoError(t, lost.Operator.CancelSaga(t.Context(), eventID(1), canceler))

	restored.read("pay", bookingEvent(2, "moved", "7", "{}"))
	for n, kind := range []EntryKind{ActionRecorded, SagaCheckpoint} {
		values := lost.texts("SELECT convert_from(payload, 'UTF8') FROM ebb.outbox WHERE type = '" + string(kind) + "'")
		require.Len(t, values, 1)
		entry, err := ParseEntry(eventID(n), string(kind), []byte(values[0]))
		require.NoError(t, err)
		require.NoError(t, restored.Restorer.RestoreEntry(t.Context(), entry))
	}
	_, err := restored.Restorer.Restore(t.Context(), Loss{}, []*Lost{{Aggregate: booking}})
	require.NoError(t, err)
	restored.read("pay", bookingEvent(3, "moved", "7", "{}"))

	require.Equal(t, []string{
		"FAILING t guest request", "FAILING t guest request", "COMPENSATED t undone along with the aggregate's create event",
	}, restored.texts("SELECT concat_ws(' ', state, canceled_by_operator, reason) FROM ebb.sagas ORDER BY id"))
	require.Equal(t, []string{"ada: cancel: guest request"}, restored.actions())
}
