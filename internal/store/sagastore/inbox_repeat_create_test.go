package sagastore

import (
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

const allOnce = "unique_by: { OrderCreated: once, OrderCanceled: once, OrderNoted: once }\n"

// eachOnceLoad is eachLoad for a source whose events all happen once.
func eachOnceLoad(t *testing.T, test func(t *testing.T, b *testBundle)) {
	t.Helper()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.addToSource(allOnce)
		test(t, b)
	})
}

// rowWith returns event n of order o-1 with a JSON payload.
func rowWith(n int, eventType, payload string) *Event {
	e := orderEvent(n, eventType)
	e.Payload = []byte(payload)
	e.Body = e.Payload
	return e
}

func placedWith(n int, card string) *Event {
	return rowWith(n, "OrderCreated", `{"card":"`+card+`","amount":50}`)
}

func (b *testBundle) requireUncompared(n int) {
	b.t.Helper()
	require.NotEqual(b.t, saga.Repeat, b.view(n).Kind)
	for _, step := range b.view(n).Steps {
		require.Equal(b.t, saga.Parked, step.State)
		require.Equal(b.t, saga.ReasonUncompared, step.Code)
	}
}

func (b *testBundle) declineFirstCard() {
	b.t.Helper()
	b.read("authorize", placedWith(1, "a"))
	b.do("authorize", declinedCard)
}

func TestOnce_AsksAboutAnotherCardAfterADecline(t *testing.T) {
	t.Parallel()
	eachOnceLoad(t, func(t *testing.T, b *testBundle) {
		b.declineFirstCard()
		b.read("authorize", placedWith(2, "b")) // the first is still being undone
		b.compensate()
		b.read("authorize", rowWith(3, "OrderCreated", `{"amount":50.0, "card":"a"}`), placedWith(4, "b"), placedWith(5, "c"))
		require.Equal(t, []string{"create", "create", "repeat", "repeat", "create"}, b.kinds())
		b.requireUncompared(2)
		b.requireUncompared(5)
		require.Empty(t, b.claim("authorize"))

		require.NoError(t, b.Operator.Skip(t.Context(), eventID(2), "authorize", saga.Do, by))
		require.NoError(t, b.Retry(t.Context(), eventID(5), "authorize", saga.Do, by))
		require.Equal(t, eventID(5), b.do("authorize", succeeded).Saga)
		b.read("authorize", placedWith(6, "d"))
		require.Equal(t, []string{"create", "repeat", "repeat", "repeat", "create", "repeat"}, b.kinds())
	})
}

func TestOnce_AsksAboutAnotherCardOnceTheFirstIsDeclined(t *testing.T) {
	t.Parallel()
	eachOnceLoad(t, func(t *testing.T, b *testBundle) {
		b.read("authorize", placedWith(1, "a"), placedWith(2, "a"), placedWith(3, "b"), placedWith(4, "b"))
		require.Equal(t, []string{"create", "repeat", "repeat", "repeat"}, b.kinds())
		b.do("authorize", declinedCard)
		b.compensate()
		require.Equal(t, []string{"create", "repeat", "create", "repeat"}, b.kinds())
		b.requireUncompared(3)

		require.NoError(t, b.Retry(t.Context(), eventID(3), "authorize", saga.Do, by))
		require.Equal(t, eventID(3), b.do("authorize", succeeded).Saga)
	})
}

func TestOnce_AsksNothingAboutACopyThatACancelCovers(t *testing.T) {
	t.Parallel()
	eachOnceLoad(t, func(t *testing.T, b *testBundle) {
		b.authorize(placedWith(1, "a"), "first")
		b.read("authorize", placedWith(2, "b"), row(3, "OrderCanceled", ""), row(4, "OrderCanceled", ""))
		require.Equal(t, saga.Repeat, b.view(2).Kind)
		require.Empty(t, b.texts("SELECT reason FROM ebb.dead_letters"))
	})
}

func TestOnce_AsksAboutACreateWhoseUndoneOriginalWasErased(t *testing.T) {
	t.Parallel()
	eachOnceLoad(t, func(t *testing.T, b *testBundle) {
		b.declineFirstCard()
		b.compensate()
		var erase pgx.Batch
		QueueErase(&erase, Erasure{Type: "order", ID: "o-1", Events: []uuid.UUID{uuid.UUID(eventID(1))}})
		require.NoError(t, b.pool.SendBatch(t.Context(), &erase).Close())
		b.read("authorize", placedWith(2, "b"))
		b.requireUncompared(2)
	})
}

func TestOnce_AsksAboutTheCancelOfASecondAttempt(t *testing.T) {
	t.Parallel()
	eachOnceLoad(t, func(t *testing.T, b *testBundle) {
		b.declineFirstCard()
		b.compensate()
		b.read("authorize", row(2, "OrderCanceled", ""), placedWith(3, "b"))
		require.NoError(t, b.Retry(t.Context(), eventID(3), "authorize", saga.Do, by))
		b.do("authorize", succeeded)

		cancel := row(4, "OrderCanceled", "")
		reject := func(reason string) *DeadLetter { return &DeadLetter{Reason: reason} }
		record := Record{Position: Position{"orders", 0, 100}, Event: cancel, Reject: reject}
		_, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("authorize"), Records: []Record{record}})
		require.NoError(t, err)
		require.Equal(t, []string{string(DeadLetterDoubtfulCancel)}, b.texts("SELECT code FROM ebb.dead_letters"))
		require.Equal(t, "COMPLETED", b.saga(3).State)

		require.NoError(t, b.retryOldest(cancel))
		require.Equal(t, "FAILING", b.saga(3).State)
	})
}

func TestOnce_NamesACancelThatOvertookTheSecondAttempt(t *testing.T) {
	t.Parallel()
	eachOnceLoad(t, func(t *testing.T, b *testBundle) {
		b.declineFirstCard()
		b.read("authorize", row(2, "OrderCanceled", ""), placedWith(3, "b"), row(4, "OrderCanceled", ""))
		b.requireUncompared(3)
		require.Contains(t, b.saga(3).Attention, "a later cancel")
	})
}

func TestOnce_AsksAboutTheCorrectionOfAnUndecodedEvent(t *testing.T) {
	t.Parallel()
	for eventType, destination := range map[string]string{"OrderCreated": "authorize", "OrderNoted": "notify"} {
		t.Run(eventType, func(t *testing.T) {
			t.Parallel()
			eachOnceLoad(t, func(t *testing.T, b *testBundle) {
				broken := undecodedRow(1, eventType)
				sameBytes := undecodedRow(2, eventType)
				sameBytes.Payload = broken.Payload
				b.read(destination, broken, sameBytes)
				b.read(destination, row(3, eventType, "corrected"))
				require.Equal(t, saga.Repeat, b.view(2).Kind)
				b.requireUncompared(3)

				// The operator sends the correction, and gives up on the first.
				failure := UndecodedStep{Saga: broken.ID, Aggregate: broken.Aggregate, Dest: destination, Failure: InvalidBody}
				require.NoError(t, b.Inbox.StoreDecoded(t.Context(), []UndecodedStep{failure}))
				require.NoError(t, b.Retry(t.Context(), eventID(3), destination, saga.Do, by))
				require.Empty(t, b.claim(destination), "it waits for the first")
				require.NoError(t, b.Operator.Skip(t.Context(), broken.ID, destination, saga.Do, by))
				if b.view(3).Kind == saga.ExtraCreate { // a create that was given up still stands
					require.NoError(t, b.Retry(t.Context(), eventID(3), destination, saga.Do, by))
				}
				require.Equal(t, eventID(3), b.do(destination, succeeded).Saga)
			})
		})
	}
}
