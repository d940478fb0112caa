package console_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// erase erases all events of an aggregate.
func (b fixture) erase(aggregate, id string) {
	b.Helper()
	e := sagastore.Erasure{Type: aggregate, ID: id, At: time.Now()}
	require.NoError(b, b.pool.QueryRow(b.Context(), "SELECT array_agg(id) FROM ebb.events WHERE aggregate_id = $1", id).Scan(&e.Events))
	batch := &pgx.Batch{}
	sagastore.QueueErase(batch, e)
	require.NoError(b, b.pool.SendBatch(b.Context(), batch).Close())
}

func TestSkippedUndo_IsReportedEverywhere(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	page := b.consume("booking/charged", 1, `{}`, saga.OutcomeSucceeded)
	b.consume("booking/charged", 2, `{}`, saga.OutcomeSucceeded)
	b.exec("UPDATE ebb.steps SET undo_mode = 'pinned' WHERE saga_id IN (SELECT id FROM ebb.sagas WHERE kind = 'change')")
	noUndo := b.consume("booking/notified", 1, `{}`, saga.OutcomeSucceeded)
	for _, p := range []string{page, noUndo} {
		require.Equal(t, 303, b.post("/api"+p+"/cancel", b.cancelForm(p, "guest called")).status)
	}
	_, err := b.sagas.Compensations.Sweep(t.Context(), 0, 10)
	require.NoError(t, err)

	skip := actionFields(t, b.get(page).text, "skip")
	preview := actionFields(t, b.get(page).text, "skip")
	preview.Del("reason")
	require.Contains(t, b.post("/api/actions/preview", preview).text, "Any effect remains")
	require.Equal(t, 303, b.act(skip).status)

	require.Regexp(t, `^Booking charged Partly undone .* to-booking .*still .*in effect`, between(t, b.get(page).text, "<h1", "</section>"))
	require.Regexp(t, "Partly undone.* to-booking is still in effect", b.get("/api/why/charged").text)
	require.Contains(t, b.get("/api/why/notified").text, "notified: Undone.")
	require.Regexp(t, "\nbooking,charged,Partly undone,.*,to-booking\n", b.get("/aggregates.csv").text)
	for query, want := range map[string]string{
		"effectRemains=true": "charged", "state=PARTIALLY_COMPENSATED": "charged", "state=COMPENSATED": "notified",
		"state=FINISHED": "notified charged", "status=partly-undone": "charged", "status=undone": "notified",
	} {
		require.Equal(t, want, b.ids("/aggregates?"+query), query)
	}
	sagas, err := inspect.ListSagas(t.Context(), b.console.StatusConfig, inspect.Filter{EffectRemains: true}, saga.ID{}, 10)
	require.NoError(t, err)
	require.Len(t, sagas, 1)
	require.Equal(t, saga.PartiallyCompensated, sagas[0].ReportedState())
	require.Equal(t, []string{"to-booking"}, sagas[0].RemainingEffects())

	b.erase("booking", "charged")
	require.Equal(t, "charged", b.ids("/aggregates?state=PARTIALLY_COMPENSATED"), "erasure does not refund the charge")

	manual := actionFields(t, b.get(page).text, "manual")
	manual.Set("reference", "transfer 7")
	require.Equal(t, 303, b.act(manual).status)
	require.Empty(t, b.ids("/aggregates?effectRemains=true"))
}
