package inspect_test

import (
	"fmt"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// erase erases the data of an order's create, which includes the name of the API's error.
func (in incident) erase(order string) {
	in.Helper()
	batch := &pgx.Batch{}
	create := uuid.UUID(in.sagas(order)[0].ID)
	sagastore.QueueErase(batch, sagastore.Erasure{Type: "order", ID: order, Events: []uuid.UUID{create}})
	require.NoError(in, in.Pool.SendBatch(in.Context(), batch).Close())
}

func TestReadWork_GroupsOrdersByError(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.Apply(destinationFile("pay", chargeLabels+", compensation_hold: { count: 3 }"))
	in.Play("a", wording.Completed, event("placed", charge), event("changed", charge))
	in.Play("a", wording.NeedsAction, event("canceled", call("pay", "undo", 409, "low")))
	in.rejectRefund("b", 409, "low")
	in.rejectRefund("c", 409, "low")
	for i := range 8 {
		in.rejectRefund(fmt.Sprint("other-", i), 409, fmt.Sprint("error", i))
	}
	in.Play("callback", wording.Waiting, event("placed", call("pay", "request", 202, "")))
	for i, status := range []wording.Status{wording.Undone, wording.Undone, wording.Undone, wording.NeedsAction, wording.NeedsAction} {
		in.Play(fmt.Sprint("declined-", i), status, event("placed", call("pay", "request", 422, "retired")))
	}

	problems := in.problems()
	require.Len(t, problems, 10)
	require.Equal(t, []string{"3 Refund blocked. pay returned 409 low.", "2 Undo on hold. pay returned 422 retired."}, problems[:2])
	for text, want := range map[string]int{"low": 3, "409": 11, "409 low": 3, "lo": 0} {
		require.Len(t, in.list(inspect.Filter{Error: text}), want, text)
	}
}

// An event is out of order only if it overtakes another in Kafka, which a flow does not have.
func TestReadWork_ReportsEventsOutOfOrder(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.Play("late", wording.NeedsAction, event("placed", call("pay", "request", 418, "")))
	in.exec("UPDATE ebb.steps SET reason_code = 'superseded', doubt = '', failure_code = '', failure_status = 0")
	require.Equal(t, []string{"1 Event out of order. pay has already received a later event."}, in.problems())
}

func TestReadWork_GroupsDoNotOverlap(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.rejectRefund("unnamed", 409, "low")
	in.exec("UPDATE ebb.steps SET failure_name = ''")
	in.rejectRefund("named", 409, "low")
	in.rejectRefund("other status", 422, "low")

	require.Len(t, in.problems(), 3)
	for text, want := range map[string]int{"409": 1, "409 low": 1, "low": 0} {
		require.Len(t, in.list(inspect.Filter{Code: "rejected", Error: text}), want, text)
	}
}

func TestReadWork_SuggestsRetryOfWhatItCounts(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	unmatched := event("placed", call("pay", "request", 418, "teapot"))
	in.Play("a", wording.NeedsAction, unmatched)
	in.Play("b", wording.NeedsAction, unmatched)
	in.Apply(destinationFile("pay", "lookup: { url: '/calls/{{ key }}', result: [succeeded: response.ok, not_found: status == 404] }"))
	in.Play("looked up", wording.Waiting, unmatched)

	causes, err := inspect.StoppedCauses(t.Context(), in.StatusConfig)
	require.NoError(t, err)
	require.Len(t, causes, 1)
	require.EqualValues(t, 2, causes[0].Impact.Aggregates)
	require.Contains(t, causes[0].Fix.String(),
		"ebb saga retry --destination pay --direction do --step PARKED --code unmatched --error '418 teapot'")
}

func TestAPIError_FollowsRedactionAndErasure(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.rejectRefund("parked", 409, "secret")
	in.Play("declined", wording.Undone, event("placed", call("pay", "request", 402, "card_declined")))
	in.Apply(destinationFile("pay", "labels: { undo: release }"))
	require.Equal(t, []string{"1 Release blocked. pay returned 409 secret."}, in.problems())
	require.Equal(t, "Undone. pay returned 402 card_declined.", in.list(inspect.Filter{Error: "card_declined"})[0].Headline.String())

	in.erase("declined")
	require.Equal(t, "Undone. pay returned 402.", in.list(inspect.Filter{Error: "402"})[0].Headline.String())

	in.Apply(destinationFile("pay", "redact: { body: $.code }"))
	require.Equal(t, []string{"1 Undo blocked. pay returned 409."}, in.problems())
	require.Empty(t, in.list(inspect.Filter{Error: "secret"}), "a match would confirm a guess")
}
