package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// redoAuthorization makes the authorizations of an order's first events, and redoes the last one.
func (b *testBundle) redoAuthorization(events ...*Event) {
	b.t.Helper()
	for _, e := range events {
		b.read("authorize", e)
		b.do("authorize", succeeded)
	}
	corrected := checkout()
	corrected[0].Hash = "corrected"
	b.redo(len(events), "authorize", corrected...)
	b.do("authorize", succeeded)
}

// outlastRedos moves the redos so far back that the service has had their outcomes before any event.
func (b *testBundle) outlastRedos() {
	b.t.Helper()
	b.mustExec("UPDATE ebb.steps SET redone_at = '1969-01-01' WHERE redone_at IS NOT NULL")
}

// noteCode ingests event n, which was written after the given time from now, and returns the code of its step.
func (b *testBundle) noteCode(n int, after time.Duration) saga.ReasonCode {
	b.t.Helper()
	e := orderEvent(n, "OrderNoted")
	e.ID[6] = 0x40 // only a UUIDv7 has a time
	e.CreatedAt = time.Now().Add(time.Hour)
	e.OccurredAt = time.Now().Add(after)
	b.read("notify", e)
	v, err := b.Views.SagaOf(b.t.Context(), e.ID)
	require.NoError(b.t, err)
	return v.Step("notify", saga.Do).Code
}

func TestIngest_ParksAnEventThatWasWrittenDuringARedo(t *testing.T) {
	t.Parallel()
	for name, events := range map[string][]*Event{
		"of a create": {orderEvent(1, "OrderCreated")},
		"of a change": {orderEvent(1, "OrderCreated"), orderEvent(2, "OrderChanged")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eachLoad(t, func(t *testing.T, b *testBundle) {
				b.redoAuthorization(events...)
				require.Equal(t, saga.ReasonWrittenDuringRedo, b.noteCode(3, -time.Second))
				require.Empty(t, b.noteCode(4, 2*saga.OutcomeTime))
			})
		})
	}
}

func TestIngest_ParksAnEventWhileTheWebhookMayOweTheOutcomeOfARedo(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	b.redoAuthorization(orderEvent(1, "OrderCreated"))
	delayed := Record{Position: Position{"outcomes", 0, 1}, DeadLetter: &DeadLetter{Reason: "webhook returned status 503", Webhook: "order"}}
	_, err := b.Inbox.Ingest(t.Context(), Poll{Reader: Reader{Name: "ebb.outcomes"}, Records: []Record{delayed}})
	require.NoError(t, err)
	require.Equal(t, saga.ReasonWrittenDuringRedo, b.noteCode(2, 2*saga.OutcomeTime))
}

func TestJoinAll_ParksTheCallOfAnEventThatWasWrittenBeforeARedo(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	edit := orderEvent(2, "OrderEdited")
	edit.CreatedAt = time.Now()
	require.NoError(t, b.Inbox.StoreEvents(t.Context(), []*Event{edit}))
	b.redoAuthorization(orderEvent(1, "OrderCreated"))
	b.applyVersions(append(checkout(), dest("void").on("OrderEdited"))...)

	require.NoError(t, b.Operator.JoinAll(t.Context(), []SelectedStep{{Saga: edit.ID, Dest: "void", Dir: saga.Do}}, 1, by, firstError))
	require.Equal(t, saga.ReasonWrittenDuringRedo, b.view(2).Step("void", saga.Do).Code)
}
