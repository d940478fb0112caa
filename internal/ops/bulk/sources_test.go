package bulk

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

const bookings = `{aggregate: booking, topic: bookings, created_by: placed, amount: $.cents, amount_unit: minor, currency: {const: eur},
customer: $.guest`

func (b *bundle) addSource(file string) {
	b.Helper()
	spec, err := sources.Parse("source.yaml", []byte(file))
	require.NoError(b, err)
	_, err = b.store.Definitions.RegisterSource(b.Context(), spec)
	require.NoError(b, err)
}

// addBookings registers the source booking, whose destination is shipping.
func (b *bundle) addBookings() {
	b.Helper()
	b.addSource(bookings + "}")
	_, err := storetest.Add(b.Context(), b.store, []sagastore.Destination{{
		Name: "shipping", Hash: "1", Source: fmt.Appendf(nil, source, "shipping"), Aggregate: "booking", EventTypes: []string{"placed", "moved"},
		Rules: saga.Rules{Idempotency: saga.Idempotent, MaxAttempts: 4},
	}})
	require.NoError(b, err)
}

// readBooking ingests event n, which must be above 100.
func (b *bundle) readBooking(n int, eventType, id, body string) {
	b.Helper()
	_, err := b.store.Inbox.Ingest(b.Context(), sagastore.Poll{
		Reader: sagastore.Reader{Name: "ebb.shipping", Destination: "shipping"},
		Records: []sagastore.Record{{Position: sagastore.Position{Topic: "bookings", Offset: int64(n)}, Event: &sagastore.Event{
			ID: eventID(n), Type: eventType, Aggregate: sagastore.Key{Type: "booking", ID: id}, Version: int64(n), Body: []byte(body),
		}}},
	})
	require.NoError(b, err)
}

// book is like readBooking, but waits for the event's saga to finish.
func (b *bundle) book(n int, eventType, id, body string) {
	b.Helper()
	b.readBooking(n, eventType, id, body)
	testkit.Eventually(b, func() (bool, string) {
		return b.count("SELECT count(*) FROM ebb.sagas WHERE state = 'RUNNING'") == 0, "a saga is running"
	})
}

// poolAs returns a pool with the privileges of a role.
func (b *bundle) poolAs(role string) *pgxpool.Pool {
	b.Helper()
	cfg, err := pgxpool.ParseConfig(b.dsn)
	require.NoError(b, err)
	cfg.ConnConfig.RuntimeParams["role"] = role
	pool, err := pgxpool.NewWithConfig(b.Context(), cfg)
	require.NoError(b, err)
	b.Cleanup(pool.Close)
	return pool
}

// states returns the states of an aggregate's sagas.
func (b *bundle) states(ref string) (out []string) {
	b.Helper()
	views, err := inspect.Sagas(b.Context(), b.config(), ref)
	require.NoError(b, err)
	for _, v := range views {
		out = append(out, v.ReportedState())
	}
	return out
}

// drive runs an operation to its end with the given runners, and starts compensations as the
// compensator does.
func (b *bundle) drive(s Selection, runners ...Config) Operation {
	b.Helper()
	id, err := b.start(s, 0)
	require.NoError(b, err)
	return b.await(id, func(o Operation) bool {
		ctx := context.WithoutCancel(b.Context())
		for _, cfg := range runners {
			cfg.Pool = cmp.Or(cfg.Pool, b.pool)
			cfg.Logger = slog.New(slog.DiscardHandler)
			_, err := New(cfg).RunOnce(ctx)
			require.NoError(b, err)
		}
		_, err := b.store.Compensations.Sweep(ctx, 0, 100)
		require.NoError(b, err)
		return finished(o)
	})
}

func TestCancel_SameIDInTwoSources(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addBookings()
	b.serve(succeed)
	b.read("billing", 1, 5)
	for n, id := range []string{"1", "2", "4"} {
		b.book(101+n, "placed", id, `{"cents":1250,"guest":"c-0"}`)
	}
	compensator := Config{Env: testkit.Env(b.poolAs("ebb_pipeline")), Store: b.store}
	completed := []string{"COMPLETED"}
	compensated := []string{"COMPENSATED"}

	for _, action := range []Action{Cancel, Retry} {
		_, err := NewPlan(t.Context(), b.config(), Selection{Action: action, Filter: inspect.Filter{ID: "1"}}, 0)
		require.EqualError(t, err, `"1" matches 2 aggregates; specify one of: booking/1, order/1`)
	}
	_, err := NewPlan(t.Context(), b.config(), Selection{Action: Cancel, Filter: inspect.Filter{ID: "order/1", Source: "booking"}}, 0)
	require.ErrorIs(t, err, inspect.ErrInvalidFilter)

	b.drive(Selection{Action: Cancel, Filter: inspect.Filter{ID: "order/1"}}, compensator)
	require.Equal(t, [][]string{compensated, completed}, [][]string{b.states("order/1"), b.states("booking/1")})
	b.drive(Selection{Action: Cancel, Filter: inspect.Filter{ID: "2", Source: "booking"}}, compensator)
	require.Equal(t, [][]string{completed, compensated}, [][]string{b.states("order/2"), b.states("booking/2")})

	both := Selection{Action: Cancel, Filter: inspect.Filter{Customer: "c-0"}}
	plan := b.plan(both)
	require.Equal(t, "Cancel 4 bookings and orders", plan.Summary)
	want := []Total{{Aggregates: 2, Currency: "EUR", Amount: "25.00"}, {Aggregates: 2, Currency: "USD", Amount: "19.80"}}
	require.Equal(t, want, plan.Totals)
	require.Equal(t, 4, b.drive(both, compensator).Succeeded)
}

func TestCancel_CoversLaterSagasUntilRecreated(t *testing.T) {
	t.Parallel()
	b := &bundle{TB: t, dsn: testkit.DB(t, sagastore.Migrate), calls: map[string]int{}}
	b.pool, b.store = open(t, b.dsn)
	b.addBookings()
	b.serve(succeed)
	b.book(101, "placed", "eu/7", `{"cents":1250,"guest":"ada"}`)
	b.book(102, "moved", "eu/7", `{}`)
	b.book(103, "placed", "8", `{"cents":"n/a","guest":"ada"}`)
	b.book(104, "placed", "9", `{"cents":1,"guest":"bob"}`)
	b.book(105, "moved", "older", `{}`)

	ada := Selection{Action: Cancel, Filter: inspect.Filter{Customer: "ada"}}
	plan := b.preview(ada)
	require.Equal(t, "Cancel 2 bookings", plan.Summary)
	require.Equal(t, []PlannedSteps{{Destination: "shipping", Effect: Undo, Steps: 3}}, plan.Steps)
	require.Equal(t, []Total{{Aggregates: 1, Currency: "EUR", Amount: "12.50"}, {Aggregates: 1}}, plan.Totals)
	require.Equal(t, 2, b.drive(ada, Config{Store: b.store}).Succeeded)
	require.Equal(t, []string{"COMPLETED"}, b.states("9"))

	b.book(106, "moved", "eu/7", `{}`)
	b.book(107, "placed", "eu/7", `{}`)
	require.Equal(t, []string{"COMPENSATED", "COMPENSATED", "COMPENSATED", "COMPLETED"}, b.states("booking/eu/7"))
	require.Zero(t, b.count("SELECT count(*) FROM ebb.calls WHERE saga_id = $1", [16]byte(eventID(106))))
	history, err := inspect.OperatorActions(t.Context(), b.pool, sagastore.Key{}, []sagastore.SagaView{{Saga: &saga.Saga{ID: eventID(101)}}})
	require.NoError(t, err)
	require.Len(t, history, 1)
	require.Equal(t, []string{"cancel", by.Reason}, []string{history[0].Action, history[0].Reason})

	require.ErrorContains(t, b.preview(Selection{
		Action: Cancel, Filter: inspect.Filter{ID: "older"},
	}).Blocked(), "no create event is stored for booking/older")
	_, err = Preview(t.Context(), b.config(), Selection{Action: Cancel, Filter: inspect.Filter{Source: "bookings"}}, 0, nil)
	require.ErrorIs(t, err, sagastore.ErrNoSource)
}

func TestCancel_RefusedBySource(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addBookings()
	b.serve(succeed)
	b.book(101, "placed", "7", `{}`)
	previewed := b.preview(Selection{Action: Cancel, Filter: inspect.Filter{ID: "booking/7"}})
	for file, reason := range map[string]string{
		bookings + ", operators_cancel: false}": "operators_cancel: false",
		"{aggregate: booking, topic: bookings}": "has no created_by",
	} {
		b.addSource(file)
		require.ErrorContains(t, b.preview(Selection{Action: Cancel, Filter: inspect.Filter{ID: "booking/7"}}).Blocked(), reason)
		require.Zero(t, b.preview(Selection{Action: Cancel, Filter: inspect.Filter{Since: time.Unix(1, 0)}}).Items)
		_, err := Preview(t.Context(), b.config(), Selection{Action: Cancel, Filter: inspect.Filter{Source: "booking"}}, 0, nil)
		require.ErrorContains(t, err, reason)
		require.ErrorContains(t, b.store.Operator.CancelSaga(t.Context(), eventID(101), by), reason)
	}
	id, err := Start(t.Context(), b.pool, previewed.ID, by)
	require.NoError(t, err)
	b.run()
	require.Equal(t, 1, b.await(id, finished).Skipped, "the rejection applies to an earlier plan")
	require.Equal(t, []string{"COMPLETED"}, b.states("booking/7"))
}
