package worker_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

var errKafkaDown = errors.New("no broker is reachable")

// undoAnnouncer fails to announce undos until it is reachable. A store that uses it must not ingest.
type undoAnnouncer struct {
	sagastore.Announcer
	reachable atomic.Bool
	failures  atomic.Int64
}

func (a *undoAnnouncer) AnnounceUndos(context.Context, []sagastore.UndoNotice) error {
	if a.reachable.Load() {
		return nil
	}
	a.failures.Add(1)
	return errKafkaDown
}

// startUndos makes the destination's undo calls until the test ends.
func (b *fixture) startUndos() {
	set := b.settings()
	p := worker.NewProcess(set.ProcessConfig)
	ctx, cancel := context.WithCancel(context.Background())
	flush := p.Start(ctx)
	done := make(chan error, 1)
	go func() { done <- p.Undo(ctx, set.Destination) }()
	b.t.Cleanup(func() {
		cancel()
		require.NoError(b.t, testkit.Receive(b.t, done, "the undo calls to stop"))
		flush()
	})
}

var operator = sagastore.Action{Who: "ops", Reason: "test"}

func sagaOf(order int64) saga.ID { return saga.ID(uuid.MustParse(stream.EventID(order))) }

// redo starts a redo of an order's step with a new version of the destination.
func (b *fixture) redo(order int64) {
	b.t.Helper()
	_, err := storetest.Replace(b.t.Context(), b.store, []sagastore.Destination{{
		Name: destination, Hash: "v2", Source: []byte("destination: billing # v2"), Aggregate: "order",
		EventTypes: []string{"OrderCreated"}, Rules: saga.Rules{MaxAttempts: 4},
	}})
	require.NoError(b.t, err)
	selected := []sagastore.SelectedStep{{Saga: sagaOf(order), Dest: destination, Dir: saga.Do, Epoch: int64(b.step(order).Epoch)}}
	releaseError := func(_ context.Context, _ pgx.Tx, results []sagastore.Released) error { return results[0].Err }
	require.NoError(b.t, b.store.Operator.RedoAll(b.t.Context(), selected, 1, operator, releaseError))
}

// An operator redoes order 1 and cancels order 2. Order 3 is rejected.
func TestUndo_OfAnOperatorWaitsForItsAnnouncement(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.fakeEndpoint.on(func(_ context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		if c.Aggregate.ID == "3" {
			return sagastore.AttemptResult{Result: saga.Result{Outcome: saga.OutcomeRejected}}
		}
		return b.fakeEndpoint.succeed(c)
	})
	run := b.start()
	b.createOrders(1, 3)
	b.awaitCompleted(2)
	b.until(func() (bool, string) { return b.sagas(saga.Failing) == 1, "order 3 was not rejected" })
	run.end()
	announcer := &undoAnnouncer{}
	b.store.Inbox.SetAnnouncer(announcer)
	b.redo(1)
	require.NoError(t, b.store.Operator.CompensateSaga(t.Context(), sagaOf(2), operator))

	_, err := b.store.Compensations.Sweep(t.Context(), 0, 10)
	require.ErrorIs(t, err, errKafkaDown)
	require.Equal(t, 1, b.sagas(saga.Compensated), "a rejection does not wait for Kafka")
	b.startUndos()
	b.until(func() (bool, string) { return announcer.failures.Load() > 2, "the redo was not claimed twice" })
	require.Equal(t, 3, b.fakeEndpoint.count(), "no undo was sent")

	announcer.reachable.Store(true)
	_, err = b.store.Compensations.Sweep(t.Context(), 0, 10)
	require.NoError(t, err)
	b.until(func() (bool, string) { return b.fakeEndpoint.count() == 5, "the two undos were not sent" })
	for _, undo := range b.fakeEndpoint.all()[3:] {
		require.False(t, undo.InDoubt)
	}
}
