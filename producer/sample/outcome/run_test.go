package outcome_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

func TestRun_AppliesOutcomes(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	var orders []order.Order
	for range 6 {
		orders = append(orders, b.create())
	}
	for i, o := range orders {
		kind := order.SagaCompleted
		if i%2 == 1 {
			kind = order.SagaCompensated
		}
		b.send(o, order.SagaParked, 1)
		b.send(o, order.SagaResumed, 2)
		b.send(o, kind, 3)
		b.send(o, order.SagaParked, 2)
	}
	b.start(b.config())
	for i, o := range orders {
		b.waitFor(o.ID, []order.Status{order.StatusConfirmed, order.StatusRejected}[i%2])
		got, err := b.store.Get(t.Context(), o.ID)
		require.NoError(t, err)
		require.Empty(t, got.Attention)
	}
	b.waitCommitted()
	b.waitSeen(order.Stale, 6)
}

func TestRun_ResumesAfterRestart(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	first := b.create()
	second := b.create()
	b.send(first, order.SagaCompleted, 1)
	stop := b.start(b.config())
	b.waitFor(first.ID, order.StatusConfirmed)
	b.waitCommitted()
	stop()

	b.send(second, order.SagaCompleted, 1)
	stop = b.start(b.config())
	b.waitFor(second.ID, order.StatusConfirmed)
	b.waitCommitted()
	stop()
	b.store.mu.Lock()
	defer b.store.mu.Unlock()
	require.Equal(t, map[order.Effect]int{order.Applied: 2}, b.store.seen)
}

func TestRun_CommitsOffsetAfterStore(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	o := b.create()
	b.store.failWith(func([]order.Outcome) error { return &order.UnavailableError{Err: errors.New("down")} })
	b.send(o, order.SagaCompleted, 1)
	stop := b.start(b.config())
	b.waitSeen(failed, 3)
	stop()
	committed, _ := b.offsets()
	require.Zero(t, committed)
	require.Equal(t, order.StatusPending, b.status(o.ID))

	b.store.failWith(nil)
	b.start(b.config())
	b.waitFor(o.ID, order.StatusConfirmed)
	b.waitCommitted()
}

func TestRun_RetriesUnknownStoreError(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	o := b.create()
	b.store.failWith(func([]order.Outcome) error { return errors.New("relation does not exist") })
	b.send(o, order.SagaCompleted, 1)
	b.start(b.config())
	b.waitSeen(failed, 3)
	b.store.failWith(nil)
	b.waitFor(o.ID, order.StatusConfirmed)
	require.Empty(t, b.deadLetters())
}

func TestRun_DeadLettersPoisonRecord(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	o := b.create()
	poison := b.produce(o.Number(), "SagaCompleted", []byte("not JSON"))
	b.send(o, order.SagaCompleted, 1)
	b.store.deadLetterOutages = 2
	b.start(b.config())
	b.waitFor(o.ID, order.StatusConfirmed)
	b.waitCommitted()
	letters := b.deadLetters()
	require.Len(t, letters, 1)
	letter := letters[0]
	require.Equal(t, poison.Partition, letter.Partition)
	require.Equal(t, poison.Offset, letter.Offset)
	require.Equal(t, "not JSON", string(letter.Value))
	require.NotEmpty(t, letter.Reason)
}

func TestRun_DeadLettersOutcomeOfUnknownOrder(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	b.produce("99", "SagaCompleted", b.value("99", b.create().CreatedEvent, order.SagaCompleted, 1))
	b.start(b.config())
	b.waitCommitted()
	letters := b.deadLetters()
	require.Len(t, letters, 1)
	require.Equal(t, "the order does not exist", letters[0].Reason)
}

func TestRun_LearnsOfOperatorCancel(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	o := b.create()
	b.send(o, order.SagaCompleted, 1)
	canceled, err := json.Marshal(schemas.SagaEvent{
		Type: schemas.EventSagaCompensated, AggregateID: o.Number(), SagaID: uuid.MustParse(o.CreatedEvent), Revision: 2, Canceled: true,
	})
	require.NoError(t, err)
	b.produce(o.Number(), schemas.EventSagaCompensated, canceled)
	b.start(b.config())
	b.waitFor(o.ID, order.StatusCanceled)
}

func TestRun_RetriesDuringRegistryOutage(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, failure := range map[string]error{
		"unavailable": &schemas.UnavailableError{Op: "schema id 7"}, "without the schema": &schemas.UnknownSchemaError{ID: 7},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			o := b.create()
			b.decoder.failWith(func(string) error { return failure })
			b.send(o, order.SagaCompleted, 1)
			b.start(b.config())
			testkit.Eventually(t, func() (bool, string) {
				b.decoder.mu.Lock()
				defer b.decoder.mu.Unlock()
				return b.decoder.calls > 7, fmt.Sprintf("%d attempts", b.decoder.calls)
			})
			committed, _ := b.offsets()
			require.Zero(t, committed)
			b.decoder.failWith(nil)
			b.waitFor(o.ID, order.StatusConfirmed)
			b.waitCommitted()
			require.Empty(t, b.deadLetters())
		})
	}
}

func TestRun_IsolatesUnstorableOutcome(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	var orders []order.Order
	for range 7 {
		orders = append(orders, b.create())
	}
	bad := orders[4]
	b.store.failWith(func(outcomes []order.Outcome) error {
		for _, o := range outcomes {
			if o.OrderID == bad.ID {
				return &order.UnstorableError{Err: errors.New("rejected")}
			}
		}
		return nil
	})
	for _, o := range orders {
		b.send(o, order.SagaCompleted, 1)
	}
	b.start(b.config())
	for _, o := range orders {
		if o.ID != bad.ID {
			b.waitFor(o.ID, order.StatusConfirmed)
		}
	}
	b.waitCommitted()
	require.Equal(t, order.StatusPending, b.status(bad.ID))
	letters := b.deadLetters()
	require.Len(t, letters, 1)
	require.Contains(t, letters[0].Reason, "rejected")
	require.Equal(t, bad.Number(), string(letters[0].Key))
}

func TestRun_SkipsIrrelevantRecords(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	o := b.create()
	b.produce(o.Number(), "SagaCompleted", nil)
	b.produce(o.Number(), "SagaStarted", []byte("from a later version"))
	b.produce("abc", "", b.value("abc", o.CreatedEvent, order.SagaCompleted, 1))
	b.send(o, order.SagaCompleted, 1)
	b.start(b.config())
	b.waitFor(o.ID, order.StatusConfirmed)
	b.waitCommitted()
	require.Empty(t, b.deadLetters())
}

func TestRun_MultipleConsumers(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	var orders []order.Order
	for range 30 {
		orders = append(orders, b.create())
	}
	stopFirst := b.start(b.config())
	for i, o := range orders {
		if i == 10 {
			b.start(b.config())
		}
		if i == 20 {
			stopFirst()
		}
		b.send(o, order.SagaCompleted, 1)
	}
	for _, o := range orders {
		b.waitFor(o.ID, order.StatusConfirmed)
	}
	b.waitCommitted()
	require.Empty(t, b.deadLetters())
}
