package inspect_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

type encoder struct{}

func (encoder) Encode(_ context.Context, event schemas.Event) ([]byte, error) {
	return fmt.Appendf(nil, "%T", event), nil
}

var by = sagastore.Action{Who: "kim", Reason: "a test"}

// unchangedFile is the sagastore.Reviser of a destination whose file has not changed.
type unchangedFile struct{}

func (unchangedFile) Reclassify(context.Context, sagastore.OpenStep, sagastore.Exchange) (*sagastore.AttemptResult, error) {
	return nil, nil
}

func (unchangedFile) CorrectUndo(_ context.Context, _, _ sagastore.OpenStep, _ sagastore.Exchange) (*sagastore.CorrectedUndo, error) {
	return nil, nil
}

func (unchangedFile) RenewUndo(_ context.Context, undo, _ sagastore.OpenStep, _ sagastore.Exchange) (*sagastore.CorrectedUndo, error) {
	return &sagastore.CorrectedUndo{Version: undo.SpecVersion, Content: []byte("undo")}, nil
}

// performAction performs an action the way the commands do. Retries use RetryAll, as in a bulk
// operation.
func performAction(ctx context.Context, pool *pgxpool.Pool, store *sagastore.Store, id saga.ID, m explain.AvailableAction) error {
	dir, _ := saga.ParseDirection(m.Direction)
	switch m.Action {
	case explain.Retry:
		step := sagastore.SelectedStep{Saga: id, Dest: m.Destination, Dir: dir}
		err := pool.QueryRow(ctx, "SELECT epoch FROM ebb.steps WHERE saga_id = $1 AND destination = $2 AND direction = $3",
			[16]byte(id), m.Destination, m.Direction).Scan(&step.Epoch)
		if err != nil {
			return err
		}
		firstError := func(_ context.Context, _ pgx.Tx, r []sagastore.Released) error { return r[0].Err }
		return store.Operator.RetryAll(ctx, []sagastore.SelectedStep{step}, unchangedFile{}, 1, by, firstError)
	case explain.Happened:
		resolution := sagastore.Resolution{UndoMode: saga.UndoPinned, Undo: []byte("undo")}
		return store.Operator.ResolveHappened(ctx, id, m.Destination, dir, resolution, by)
	case explain.NotHappened:
		return store.Operator.ResolveNotHappened(ctx, id, m.Destination, dir, by)
	case explain.Rejected:
		return store.Operator.ResolveRejected(ctx, id, m.Destination, dir, by)
	case explain.Manual:
		return store.Operator.ResolveManually(ctx, id, m.Destination, dir, "ticket 7", sagastore.Resolution{UndoMode: saga.UndoBroken}, by)
	case explain.Skip:
		return store.Operator.Skip(ctx, id, m.Destination, dir, by)
	case explain.StopUndo:
		return store.Operator.StopUndo(ctx, id, m.Destination, by)
	case explain.Keep:
		return store.Operator.KeepPastPivot(ctx, id, by)
	default:
		return store.Operator.CompensateSaga(ctx, id, by)
	}
}

// history generates random histories for a sequence of orders with three destinations.
type history struct {
	*testing.T
	*rand.Rand
	pool   *pgxpool.Pool
	store  *sagastore.Store
	order  int64
	offset int64
}

func (h *history) key() sagastore.Key {
	return sagastore.Key{Type: "order", ID: strconv.FormatInt(h.order, 10)}
}

var destinations = []string{"pivot", "once", "twice"}

var results = []saga.Result{
	{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned},
	{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned},
	{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned},
	{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoBroken},
	{Outcome: saga.OutcomeUnknown, Reason: "no response"},
	{Outcome: saga.OutcomeParked, Reason: "no address"},
}

// randomEvent applies a random event to the current order.
func (h *history) randomEvent() {
	h.Helper()
	switch n := h.IntN(20); {
	case n < 5:
		h.read(1+h.Int64N(3), destinations[h.IntN(len(destinations)):]...)
	case n < 19:
		h.call(destinations[h.IntN(len(destinations))], results[h.IntN(len(results))])
	default:
		h.cancel(2 + h.Int64N(3))
	}
}

// read has the named destinations ingest the order's event with the given version.
func (h *history) read(version int64, names ...string) {
	h.Helper()
	event := sagastore.Event{
		ID: eventID(10*h.order + version), Type: "OrderStatusUpdated", Aggregate: h.key(), Version: version, Body: []byte("{}"),
	}
	if version == 1 {
		event.Type = "OrderCreated"
	}
	h.ingest(event, names...)
}

func (h *history) ingest(event sagastore.Event, names ...string) {
	h.Helper()
	h.offset++
	record := sagastore.Record{Position: sagastore.Position{Topic: testkit.TopicOrder, Offset: h.offset}, Event: &event}
	for _, name := range names {
		_, err := h.store.Inbox.Ingest(h.Context(),
			sagastore.Poll{Reader: sagastore.Reader{Name: "ebb." + name, Destination: name}, Records: []sagastore.Record{record}})
		require.NoError(h, err)
	}
}

// call completes the next call in each direction with the given result.
func (h *history) call(name string, result saga.Result) {
	h.Helper()
	for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
		got, err := h.store.Steps.Claim(h.Context(), sagastore.ClaimRequest{
			Destination: name, Direction: dir, Worker: "w", Limit: 1, Lease: time.Minute,
			Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
				return sagastore.Prepared{Content: []byte("call")}
			},
		})
		require.NoError(h, err)
		for _, c := range got.Claimed {
			_, err := h.store.Steps.Record(h.Context(),
				[]sagastore.AttemptResult{{Claimed: c, Worker: "w", Result: result, Undo: []byte("undo"), Exchange: sagastore.Exchange{Sent: true}}})
			require.NoError(h, err)
		}
	}
}

// cancel cancels the order's events below a version.
func (h *history) cancel(version int64) {
	h.Helper()
	h.offset++
	_, err := h.store.Inbox.Ingest(h.Context(), sagastore.Poll{
		Reader: sagastore.Reader{Name: "ebb.compensator.order"},
		Records: []sagastore.Record{{
			Position: sagastore.Position{Topic: testkit.TopicOrder, Offset: h.offset},
			Event: &sagastore.Event{
				ID: eventID(0), Type: "OrderCanceled", Aggregate: h.key(), Version: version,
				Body: []byte(`{"reason":"withdrawn"}`),
			},
		}},
	})
	require.NoError(h, err)
	_, err = h.store.Compensations.Sweep(h.Context(), 0, 10)
	require.NoError(h, err)
}

func eventID(n int64) saga.ID {
	id := saga.ID{6: 0x70, 8: 0x80}
	binary.BigEndian.PutUint64(id[8:], 1<<63|uint64(n))
	return id
}

func newHistory(t *testing.T) *history {
	t.Helper()
	h := &history{
		T: t, Rand: rand.New(rand.NewPCG(7, 7)), pool: testkit.Pool(t, testkit.DB(t, sagastore.Migrate, testkit.OrderSource)),
	}
	var err error
	h.store, err = sagastore.Open(sagastore.Config{Env: testkit.Env(h.pool), Encoder: encoder{}})
	require.NoError(t, err)
	dest := func(name string, rules saga.Rules) sagastore.Destination {
		rules.MaxAttempts = 1
		types := []string{"OrderCreated", "OrderStatusUpdated"}
		return sagastore.Destination{Name: name, Hash: name, Source: []byte(name), Aggregate: "order", EventTypes: types, Rules: rules}
	}
	_, err = storetest.Replace(t.Context(), h.store, []sagastore.Destination{
		dest("once", saga.Rules{Idempotency: saga.SameResponse}), dest("twice", saga.Rules{After: []string{"once"}}),
		dest("pivot", saga.Rules{Pivot: true, Idempotency: saga.Idempotent}),
	})
	require.NoError(t, err)
	return h
}

func (h *history) config() inspect.StatusConfig {
	return inspect.StatusConfig{Env: testkit.Env(h.pool), Store: h.store}
}

// Cancel is listed last, and only until the aggregate is canceled.
func TestAvailableActions_ListsCancelLast(t *testing.T) {
	t.Parallel()
	h := newHistory(t)
	h.order = 1
	h.read(1, destinations...)
	actions, err := inspect.AvailableActions(t.Context(), h.config(), eventID(11))
	require.NoError(t, err)
	last := actions[len(actions)-1]
	require.Equal(t, explain.Cancel, last.Action)
	require.Equal(t, "ebb saga cancel order/1 --reason TEXT", last.Command.String())

	h.cancel(2)
	actions, err = inspect.AvailableActions(t.Context(), h.config(), eventID(11))
	require.NoError(t, err)
	for _, a := range actions {
		require.NotEqual(t, explain.Cancel, a.Action)
	}

	_, err = h.pool.Exec(t.Context(), "INSERT INTO ebb.events (id, type, aggregate_type, aggregate_id, aggregate_version, "+
		"schema_id, encrypted) VALUES ($1, 'Other', 'order', '1', 9, 1, false)",
		[16]byte(eventID(19)))
	require.NoError(t, err)
	_, err = inspect.AvailableActions(t.Context(), h.config(), eventID(19))
	require.ErrorIs(t, err, sagastore.ErrNoSaga, "an event with no subscribers")
}

// In every state, the offered actions match those that the store accepts.
func TestAvailableActions_MatchesStore(t *testing.T) {
	t.Parallel()
	h := newHistory(t)
	seen := map[explain.Action]int{}
	for h.order = range int64(20) {
		h.read(1, destinations...)
		if h.order%4 == 0 {
			h.call("pivot", results[0])
			h.cancel(2)
		}
		for range 15 {
			h.randomEvent()
			views, err := h.store.Views.SagasOf(t.Context(), h.key())
			require.NoError(t, err)
			if len(views) > 0 {
				h.check(views[h.IntN(len(views))], seen)
			}
		}
	}
	for _, action := range append(stepActionTypes, sagaActionTypes...) {
		require.NotZero(t, seen[action], "no history allowed %s: %v", action, seen)
	}
}

var (
	stepActionTypes = []explain.Action{explain.Retry, explain.Happened, explain.NotHappened, explain.Manual, explain.Skip}
	sagaActionTypes = []explain.Action{explain.Keep, explain.Compensate}
)

// check verifies that the store rejects actions that are not offered, and sometimes performs one
// that is.
func (h *history) check(v sagastore.SagaView, seen map[explain.Action]int) {
	h.Helper()
	id := v.ID
	offered, err := inspect.AvailableActions(h.Context(), h.config(), id)
	require.NoError(h, err)
	try := []explain.AvailableAction{{Action: sagaActionTypes[h.IntN(len(sagaActionTypes))]}}
	for _, t := range v.JSON().Steps {
		try = append(try, explain.AvailableAction{
			Action: stepActionTypes[h.IntN(len(stepActionTypes))], Destination: t.Destination, Direction: t.Direction,
		})
		if !t.InDoubt && try[len(try)-1].Action == explain.Happened {
			try = try[:len(try)-1] // the store accepts Happened even if the step is not in doubt
		}
	}
	for _, m := range try {
		isOffered := slices.ContainsFunc(offered, func(o explain.AvailableAction) bool {
			return o.Action == m.Action && o.Destination == m.Destination && o.Direction == m.Direction
		})
		if !isOffered {
			require.Error(h, performAction(h.Context(), h.pool, h.store, id, m), "%+v was not offered for %+v", m, v.JSON())
		}
	}
	if len(offered) > 0 && h.IntN(3) == 0 {
		m := slices.MinFunc(offered, func(x, y explain.AvailableAction) int { return seen[x.Action] - seen[y.Action] })
		seen[m.Action]++
		require.NoError(h, performAction(h.Context(), h.pool, h.store, id, m), "%+v was offered for %+v", m, v.JSON())
	}
}
