package inspect_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

const payDelay = 72 * time.Hour

var claimPay = sagastore.ClaimRequest{
	Destination: "pay", Direction: saga.Do, Worker: "w", Limit: 1, Lease: time.Minute,
	Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
		return sagastore.Prepared{Content: []byte("{}")}
	},
}

// newSleepingOrder returns an incident with one order, whose charge sleeps for payDelay. Its shipment waits for the charge.
func newSleepingOrder(t *testing.T) incident {
	in := newIncident(t)
	in.Apply(destinationFile("pay", "delay: 72h"))
	in.Apply(destinationFile("ship", "after: [pay], distinct_from: pay"))
	in.write("a", "placed")
	batch, err := in.Store.Steps.Claim(t.Context(), claimPay)
	require.NoError(t, err)
	require.Equal(t, 1, batch.Settled)
	return in
}

func (in incident) stats() inspect.SagaStats {
	in.Helper()
	work, err := inspect.ReadWork(in.Context(), in.StatusConfig)
	require.NoError(in, err)
	return work.Sagas
}

func (in incident) backlogAt(destination string) sagastore.Backlog {
	in.Helper()
	backlogs, err := in.Store.Views.Backlogs(in.Context(), destination)
	require.NoError(in, err)
	return backlogs[destination]
}

func TestSleepingOrder_IsAProblemOnlyOnceOverdue(t *testing.T) {
	t.Parallel()
	in := newSleepingOrder(t)
	in.write("a", "changed")
	in.Wait(payDelay - time.Hour)
	require.Empty(t, in.problems())
	require.Zero(t, in.backlogAt("pay"))
	require.Len(t, in.list(inspect.Filter{Status: wording.Waiting}), 1)
	require.Empty(t, in.list(inspect.Filter{Status: wording.InProgress}))
	require.Empty(t, in.list(inspect.Filter{Step: inspect.StepActive}))
	require.Zero(t, in.stats().Open)
	require.EqualValues(t, 2, in.stats().Sleeping)

	in.Wait(time.Hour + time.Minute)
	require.Empty(t, in.problems())
	require.Equal(t, time.Minute, in.backlogAt("pay").Oldest.Round(time.Minute))

	in.Wait(10 * time.Minute)
	require.Len(t, in.problems(), 1)
	require.Equal(t, inspect.DestinationBehind, in.findings()[0].Code)
	require.EqualValues(t, 1, in.findings()[0].Impact.Aggregates)
	require.WithinDuration(t, in.sagas("a")[0].CreatedAt.Add(payDelay), in.findings()[0].Since, time.Minute)
}

func TestSleepingOrder_CountsAsOpenOnceOverdue(t *testing.T) {
	t.Parallel()
	in := newSleepingOrder(t)
	in.Wait(time.Hour)
	in.write("b", "placed")
	_, err := in.Store.Steps.Claim(t.Context(), claimPay)
	require.NoError(t, err)
	in.Wait(payDelay - time.Minute)

	stats := in.stats()
	require.EqualValues(t, 1, stats.Open)
	require.EqualValues(t, 1, stats.Sleeping)
	require.Equal(t, "a", stats.Oldest)
	require.WithinDuration(t, in.sagas("a")[0].CreatedAt.Add(payDelay), *stats.OldestSince, time.Minute)
	open, _, err := in.Store.Views.Unfinished(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 1, open)
	sleeping, _, err := in.Store.Views.CountDelayed(t.Context(), 1)
	require.NoError(t, err)
	require.EqualValues(t, 1, sleeping, "overdue sagas do not use up the limit")
}

func TestSleepingOrder_AddsNoAgeOrLatencyAfterItWakes(t *testing.T) {
	t.Parallel()
	in := newSleepingOrder(t)
	in.Wait(payDelay + time.Minute)
	in.finishCall(saga.Result{Outcome: saga.OutcomeSucceeded})
	in.Wait(time.Second)
	require.Equal(t, sagastore.Backlog{Ready: 1, Oldest: time.Second}, in.backlogAt("ship"))
	require.Len(t, in.list(inspect.Filter{Status: wording.InProgress}), 1)
	require.True(t, in.stats().OldestSince.After(in.sagas("a")[0].CreatedAt.Add(payDelay)))

	claimShip := claimPay
	claimShip.Destination = "ship"
	batch, err := in.Store.Steps.Claim(t.Context(), claimShip)
	require.NoError(t, err)
	shipped := sagastore.AttemptResult{Claimed: batch.Claimed[0], Result: saga.Result{Outcome: saga.OutcomeSucceeded}}
	_, err = in.Store.Steps.Record(t.Context(), []sagastore.AttemptResult{shipped})
	require.NoError(t, err)
	require.EqualValues(t, 1, in.stats().Finished)
	week, err := inspect.RangeNamed("7d")
	require.NoError(t, err)
	activity, err := inspect.ReadActivity(t.Context(), in.StatusConfig, week)
	require.NoError(t, err)
	require.EqualValues(t, 1, activity.Total.Completed)
	require.Nil(t, activity.Total.Latency)
}

func TestSleepingOrder_KeepsRemovedDestinationsListed(t *testing.T) {
	t.Parallel()
	in := newSleepingOrder(t)
	other := sagastore.Destination{
		Name: "other", Source: []byte("{}"), Aggregate: "order", EventTypes: []string{"placed"}, Rules: saga.Rules{Idempotency: saga.Idempotent},
	}
	_, err := storetest.Replace(t.Context(), in.Store, []sagastore.Destination{other})
	require.NoError(t, err)
	listed, err := inspect.Destinations(t.Context(), in.StatusConfig)
	require.NoError(t, err)
	require.Len(t, listed, 3)

	in.write("a", "canceled")
	listed, err = inspect.Destinations(t.Context(), in.StatusConfig)
	require.NoError(t, err)
	require.Len(t, listed, 1)
}

// storeWithSleepingOrders returns a store with n sleeping orders from yesterday. It has a single session.
func storeWithSleepingOrders(t *testing.T, n int) inspect.StatusConfig {
	ctx := t.Context()
	cfg, err := pgxpool.ParseConfig(testkit.FreshDB(t, sagastore.Migrate, testkit.OrderSource))
	require.NoError(t, err)
	cfg.MaxConns = 1
	sagastore.Prepare(cfg)
	pool, err := pgxpool.NewWithConfig(ctx, cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: encoder{}})
	require.NoError(t, err)

	created := []string{"OrderCreated"}
	pay := saga.Rules{Idempotency: saga.Idempotent, Delay: saga.Delay{Duration: payDelay}}
	ship := saga.Rules{Idempotency: saga.Idempotent, After: []string{"pay"}}
	_, err = storetest.Add(ctx, store, []sagastore.Destination{
		{Name: "pay", Source: []byte("{}"), Aggregate: "order", EventTypes: created, Rules: pay},
		{Name: "ship", Source: []byte("{}"), Aggregate: "order", EventTypes: created, Rules: ship},
	})
	require.NoError(t, err)
	key := sagastore.Key{Type: "order", ID: "a"}
	records := []sagastore.Record{
		{Event: &sagastore.Event{ID: saga.ID(uuid.New()), Type: "OrderCreated", Aggregate: key, Version: 1, Body: []byte("{}")}},
	}
	for _, name := range []string{"pay", "ship"} {
		_, err = store.Inbox.Ingest(ctx, sagastore.Poll{Reader: sagastore.Reader{Name: name, Destination: name}, Records: records})
		require.NoError(t, err)
	}
	_, err = store.Steps.Claim(ctx, claimPay)
	require.NoError(t, err)
	_, err = pool.Exec(ctx, "UPDATE ebb.events SET created_at = created_at - interval '1 day'")
	require.NoError(t, err)
	require.NoError(t, storetest.CopyAggregate(ctx, pool, key, n-1))
	// Updates leave a real table in no order, which makes the planner prefer to sort.
	// An UPDATE would leave old versions of the rows, which would count as read.
	_, err = pool.Exec(ctx, `ALTER TABLE ebb.sagas ALTER created_at TYPE timestamptz
		USING created_at - abs(lock_key % 1000) * interval '1 second'`)
	require.NoError(t, err)
	// Without a VACUUM, no page is marked as visible. As in a busy table, an index is then less attractive.
	_, err = pool.Exec(ctx, "ANALYZE ebb.events, ebb.sagas, ebb.steps")
	require.NoError(t, err)
	return inspect.StatusConfig{Env: testkit.Env(pool), Store: store}
}

// rowsRead returns the number of rows and index entries that the pool's only session has read from Ebb's tables.
func rowsRead(t *testing.T, pool *pgxpool.Pool) (n int) {
	var canFlush bool
	require.NoError(t, pool.QueryRow(t.Context(), "SELECT to_regproc('pg_stat_force_next_flush') IS NOT NULL").Scan(&canFlush))
	if !canFlush {
		t.Skip("exact statistics require PostgreSQL 15")
	}
	_, err := pool.Exec(t.Context(), "SELECT pg_stat_force_next_flush()")
	require.NoError(t, err)
	const sql = "SELECT sum(pg_stat_get_tuples_returned(oid))::bigint FROM pg_class WHERE relnamespace = 'ebb'::regnamespace"
	require.NoError(t, pool.QueryRow(t.Context(), sql).Scan(&n))
	return n
}

func TestSleepingOrders_AreNotAllRead(t *testing.T) {
	t.Parallel()
	const orders = 5000
	ctx := t.Context()
	cfg := storeWithSleepingOrders(t, orders)
	store := cfg.Store
	before := rowsRead(t, cfg.Pool)
	check := func(_ any, err error) {
		t.Helper()
		require.NoError(t, err)
		after := rowsRead(t, cfg.Pool)
		assert.Less(t, after-before, orders/2)
		before = after
	}
	_, unsubscribe := store.Workers.Subscribe("pay", saga.Do)
	defer unsubscribe()

	check(store.Steps.Claim(ctx, claimPay))
	check(nil, store.Workers.WakeDue(ctx, time.Second))
	check(store.Workers.CountDue(ctx, "pay", orders))
	check(store.Workers.RebaseTimers(ctx, "pay", "ship"))
	check(store.Workers.Heartbeat(ctx, "w", time.Minute, sagastore.Caller{Destination: "pay", MaxWork: orders}))
	check(store.Compensations.Sweep(ctx, 0, 100))
	check(store.Restorer.OpenAggregates(ctx, sagastore.Key{}, 10))
	check(store.Views.Backlogs(ctx, "pay", "ship"))
	delayed, err := store.Views.WithDelayedSteps(ctx, []string{"mail", "pay", "rent", "ship", "tax"})
	check(delayed, err)
	require.Equal(t, []string{"pay", "ship"}, delayed)
	open, _, err := store.Views.Unfinished(ctx)
	check(open, err)
	check(inspect.ReadWork(ctx, cfg))
	check(inspect.ReadToDo(ctx, cfg))

	filters := []inspect.Filter{
		{}, {State: "OPEN"}, {State: "FAILING"}, {Error: "503"}, {Status: wording.Waiting, Error: "503"},
		{Destination: "pay", Step: inspect.StepActive}, {Status: wording.Waiting, Step: inspect.StepActive},
	}
	for _, status := range wording.Statuses {
		filters = append(filters, inspect.Filter{Source: "order", Status: status})
	}
	for _, f := range filters {
		t.Logf("listing %+v", f)
		check(inspect.List(ctx, cfg, inspect.ListFilter{Filter: f, Limit: 10}))
		if f.Status == "" || f.OldestFirst() { // for a finished status, ListSagas searches the whole history
			check(inspect.ListSagas(ctx, cfg, f, saga.ID{}, 10))
		}
	}
}
