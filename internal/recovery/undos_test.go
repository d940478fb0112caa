package recovery

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// setupFinishedOrders returns an outage in which orders 1 and 2 have completed. o.order is the first.
func setupFinishedOrders(t *testing.T) *outage {
	t.Helper()
	o := setupOutage(t)
	o.kafka.Created(1)
	o.kafka.Created(2)
	_, records := o.unread()
	o.order = records[0].Event
	o.consume()
	o.drain()
	return o
}

// runCompensator starts a process, which does some work, reports and stops.
func (o *outage) runCompensator(work func(*sagastore.Store)) {
	o.t.Helper()
	checker, err := dbidentity.New(dbidentity.Config{Env: o.r.cfg.Env})
	require.NoError(o.t, err)
	defer checker.Close()
	require.NoError(o.t, checker.Verify(o.t.Context()))
	store, err := sagastore.Open(sagastore.Config{Env: o.r.cfg.Env, Encoder: o.codec})
	require.NoError(o.t, err)
	announcer := checker.NewAnnouncer(store)
	defer announcer.Close()
	store.Inbox.SetAnnouncer(patientAnnouncer{announcer})
	work(store)
}

// patientAnnouncer ignores the sweeper's timeout, which a busy machine may exceed.
type patientAnnouncer struct{ sagastore.Announcer }

func (a patientAnnouncer) AnnounceUndos(ctx context.Context, notices []sagastore.UndoNotice) error {
	return a.Announcer.AnnounceUndos(context.WithoutCancel(ctx), notices)
}

// cancelWithoutStream cancels order 1 as an operator, and sends its undos.
func (o *outage) cancelWithoutStream() {
	o.t.Helper()
	require.NoError(o.t, o.store.Operator.CancelSaga(o.t.Context(), o.order.ID, by))
	o.sweep()
	o.drain()
}

// sweep starts the compensations, as the sweeper does if Kafka has no request.
func (o *outage) sweep() {
	o.t.Helper()
	o.runCompensator(func(store *sagastore.Store) {
		swept, err := store.Compensations.Sweep(o.t.Context(), 0, 10)
		require.NoError(o.t, err)
		require.Equal(o.t, 1, swept.Started)
	})
}

func releaseError(_ context.Context, _ pgx.Tx, results []sagastore.Released) error {
	return results[0].Err
}

// beginRedo sends the undo of a redo of order 1.
func (o *outage) beginRedo() {
	o.t.Helper()
	o.run("billing")
	var epoch int64
	row := o.pool.QueryRow(o.t.Context(), "SELECT epoch FROM ebb.steps WHERE saga_id = $1 AND direction = 'do'", [16]byte(o.order.ID))
	require.NoError(o.t, row.Scan(&epoch))
	selected := []sagastore.SelectedStep{{Saga: o.order.ID, Dest: "billing", Dir: saga.Do, Epoch: epoch}}
	require.NoError(o.t, o.store.Operator.RedoAll(o.t.Context(), selected, 1, by, releaseError))
	o.runCompensator(func(store *sagastore.Store) {
		request := sagastore.ClaimRequest{Destination: "billing", Direction: saga.Undo, Worker: "w", Limit: 1, Lease: time.Minute}
		batch, err := store.Steps.Claim(o.t.Context(), request)
		require.NoError(o.t, err)
		require.Len(o.t, batch.Claimed, 1)
		require.NoError(o.t, store.Compensations.AnnounceRedos(o.t.Context(), batch.Claimed))
		o.respond(batch.Claimed[0])
	})
}

// cancelBothOrders cancels orders 1 and 2 as their service does, and creates their undo steps.
func (o *outage) cancelBothOrders() {
	o.t.Helper()
	o.kafka.Canceled(stream.EventID(101), 1, 2)
	o.kafka.Canceled(stream.EventID(102), 2, 2)
	o.consume()
	o.beginCompensations()
}

func (o *outage) sagaStates() []string {
	return o.query("SELECT state FROM ebb.sagas ORDER BY aggregate_id")
}

// changeOrder writes and consumes a change of order 1.
func (o *outage) changeOrder(version int64) {
	o.t.Helper()
	o.kafka.Event(stream.EventID(200+version), version, stream.OrderStatusUpdated{OrderID: 1, At: time.Now()}, 1)
	o.consume()
}

func TestUndos_LostCancelIsRestoredInDoubt(t *testing.T) {
	t.Parallel()
	o := setupFinishedOrders(t)
	_, err := storetest.Add(t.Context(), o.store, []sagastore.Destination{{
		Name: "billing", Hash: "with changes", Source: []byte("billing"), Aggregate: orderKey.Type,
		EventTypes: []string{"OrderCreated", "OrderStatusUpdated"}, Rules: saga.Rules{Idempotency: saga.SameResponse, MaxAttempts: 3},
	}})
	require.NoError(t, err)
	backup := o.snapshot()
	o.cancelWithoutStream()
	o.changeOrder(2) // the new consumer keeps the notice
	o.failOver(backup)

	o.restoreUnfinished()
	out := o.recoverFully()
	require.Empty(t, out.Changes.AllInDoubt)
	require.Empty(t, out.Losses)
	o.changeOrder(3)
	const canceledSQL = "SELECT state FROM ebb.sagas WHERE canceled_by_operator ORDER BY aggregate_version"
	require.Equal(t, []string{"FAILING", "FAILING", "COMPENSATED"}, o.query(canceledSQL))
	o.kafka.Canceled(stream.EventID(101), 1, 4)
	o.kafka.Canceled(stream.EventID(102), 2, 2)
	o.consume()
	o.beginCompensations()
	require.Equal(t, []string{"do 1", "undo 1"}, o.inDoubt(), "nothing shows that the first change followed the cancel")
}

func TestUndos_LostDecisionOnARejectionKeepsItsCause(t *testing.T) {
	t.Parallel()
	o := setupOutage(t)
	o.register("billing", saga.Rules{Idempotency: saga.SameResponse, ParkRejections: true})
	o.results["billing do v2"] = saga.Result{Outcome: saga.OutcomeRejected}
	o.kafka.Created(1)
	_, records := o.unread()
	o.order = records[0].Event
	o.consume()
	o.drain()
	backup := o.snapshot()
	o.run("compensate")
	o.sweep()
	o.failOver(backup)

	require.Empty(t, o.recoverFully().Losses)
	require.Equal(t, []string{"FAILING billing"}, o.query("SELECT state || ' ' || cause FROM ebb.sagas"))
}

// An operator may have accepted the conflict of order 1 in the lost period.
func TestUndos_OfACompensatedSagaWithAConflictAreInDoubt(t *testing.T) {
	t.Parallel()
	o := setupFinishedOrders(t)
	o.cancelBothOrders()
	o.drain()
	require.Equal(t, []string{"COMPENSATED", "COMPENSATED"}, o.sagaStates())
	o.query("UPDATE ebb.sagas SET attention = 'billing undo has a conflict' WHERE aggregate_id = '1' RETURNING state")
	o.failOver(o.snapshot())

	o.recoverFully()
	require.Equal(t, []string{"1"}, o.query("SELECT aggregate_id FROM ebb.sagas WHERE lost_until IS NOT NULL"))
}

func TestUndos_UnreadableNoticeIsALoss(t *testing.T) {
	t.Parallel()
	o := setupFinishedOrders(t)
	o.failOver(o.snapshot())
	out, err := o.r.inspect(t.Context())
	require.NoError(t, err)
	out.announcedUndos.Unreadable = 1
	require.NoError(t, o.r.addLostUndos(t.Context(), out, nil))
	requireLosses(t, out, "Kafka has unreadable notices of undos")
}

func TestUndos_LostRedoIsALoss(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(o *outage){
		"first": func(*outage) {},
		"second": func(o *outage) {
			o.beginRedo()
			o.drain()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := setupFinishedOrders(t)
			prepare(o)
			backup := o.snapshot()
			o.beginRedo()
			o.failOver(backup)

			o.restoreUnfinished()
			requireLosses(t, o.recoverFully(), "the redo of billing in saga "+o.order.ID.String())
			o.cancelBothOrders()
			require.Equal(t, []string{"undo 1"}, o.inDoubt())
		})
	}
}

func TestUndos_KnownRedoCausesNoDoubt(t *testing.T) {
	t.Parallel()
	o := setupFinishedOrders(t)
	o.beginRedo()
	o.drain()
	o.failOver(o.snapshot())

	require.Empty(t, o.recoverFully().Losses)
	o.cancelBothOrders()
	require.Empty(t, o.inDoubt())
}
