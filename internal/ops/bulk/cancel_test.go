package bulk

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// completed creates orders 1 to n and has billing charge them. The function then supplies all later
// responses.
func (b *bundle) completed(n int, then func(int) saga.Result) {
	b.Helper()
	b.parked(n)
	b.serve(func(before int) saga.Result {
		if before < n {
			return succeed(0)
		}
		return then(0)
	})
	stop := b.run()
	b.await(b.retry(Selection{}), finished)
	stop()
	require.Equal(b, n, b.count("SELECT count(*) FROM ebb.sagas WHERE state = 'COMPLETED'"))
}

func TestCancel_ManyOrders(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	b.completed(60, succeed)
	customer := Selection{Action: Cancel, Filter: inspect.Filter{Customer: "c-1"}}
	plan := b.plan(customer)
	require.Equal(t, []PlannedSteps{{Destination: "billing", Effect: Undo, Steps: 30}}, plan.Steps)
	require.Equal(t, []Total{{Aggregates: 30, Currency: "USD", Amount: "297.00"}}, plan.Totals)
	require.Len(t, undosOf(plan), 30)
	require.Equal(t, []string{"refund 9.90 USD (TXN-1)"}, undosOf(plan)["order/1"])

	id, err := b.start(customer, 0)
	require.NoError(t, err)
	b.count(`WITH purged AS (DELETE FROM ebb.sagas WHERE aggregate_id = '3') DELETE FROM ebb.events WHERE aggregate_id = '3' RETURNING 1`)
	b.killed("bulk.cancel.sent=kill@3")
	b.run()
	o := b.await(id, finished)
	require.Equal(t, []int{29, 1}, []int{o.Succeeded, o.Skipped})
	skipped, err := Items(t.Context(), b.pool, id, "SKIPPED", 0, 10)
	require.NoError(t, err)
	require.Equal(t, "3", skipped[0].AggregateID)
	require.Contains(t, skipped[0].Reason, sagastore.ErrNoSaga.Error())
	require.Equal(t, 29, b.count("SELECT count(*) FROM ebb.sagas WHERE state = 'COMPENSATED'"))
	_, calls := b.called()
	require.Equal(t, 60+29, calls, "nothing is undone twice")
}

func TestCancel_StopsWhenUndoIsRejected(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.completed(40, reject)
	id, err := b.start(Selection{Action: Cancel, Filter: inspect.Filter{Until: time.Now()}}, 0)
	require.NoError(t, err)
	b.run()
	o := b.await(id, finished)
	require.Equal(t, Stopped, o.State)
	require.Equal(t, []int{3, 37}, []int{o.Failed, o.Skipped})
	require.Contains(t, o.Note, "undo rejected: status 422")

	reported := b.problems(inspect.CancelSkipped)
	require.Len(t, reported, 1)
	require.Equal(t, "operation 2 has stopped, and has not canceled 37 orders", reported[0].Message)
	require.NoError(t, AcceptLoss(t.Context(), b.pool, id, by))
	require.Empty(t, b.problems(inspect.CancelSkipped))
}

func TestCancel_ReportsTheRestIfOperatorStopsIt(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.completed(2, succeed)
	id, err := b.start(Selection{Action: Cancel}, 0)
	require.NoError(t, err)
	require.NoError(t, Stop(t.Context(), b.pool, id, by))
	require.Equal(t, 2, b.operation(id).Skipped)
	require.Len(t, b.problems(inspect.CancelSkipped), 1)
	b.finish(b.preview(Selection{Action: Cancel, Filter: inspect.Filter{Source: "order"}}))
	require.Empty(t, b.problems(inspect.CancelSkipped))
}

func TestCancel_CountsAnOrderOnceWhileItsSecondCreateWaits(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addBookings()
	for i, body := range []string{`{"cents":5000}`, `{"cents":7000}`} {
		event := &sagastore.Event{
			ID: eventID(101 + i), Type: "placed", Aggregate: sagastore.Key{Type: "booking", ID: "7"}, Version: int64(i + 1), Body: []byte(body),
		}
		_, err := b.store.Inbox.Ingest(t.Context(), sagastore.Poll{
			Reader:  sagastore.Reader{Name: "ebb.shipping", Destination: "shipping"},
			Records: []sagastore.Record{{Position: sagastore.Position{Topic: "bookings", Offset: int64(i)}, Event: event}},
		})
		require.NoError(t, err)
	}
	require.Equal(t, []string{"RUNNING", "RUNNING"}, b.states("7"))

	all := Selection{Action: Cancel, Filter: inspect.Filter{Source: "booking"}}
	plan := b.preview(all)
	require.Equal(t, "Cancel 1 booking", plan.Summary)
	require.Equal(t, []Total{{Aggregates: 1, Currency: "EUR", Amount: "50.00"}}, plan.Totals)
	require.Equal(t, []saga.ID{eventID(101)}, plan.Aggregates[0].Sagas)
	second := b.preview(Selection{Action: Cancel, Filter: inspect.Filter{ID: eventID(102).String()}})
	require.Equal(t, []saga.ID{eventID(102)}, second.Aggregates[0].Sagas, "a later create does not select the first")

	id, err := Start(t.Context(), b.pool, plan.ID, by)
	require.NoError(t, err)
	require.NoError(t, Stop(t.Context(), b.pool, id, by))
	reported := b.problems(inspect.CancelSkipped)[0]
	require.Equal(t, "operation 1 has stopped, and has not canceled 1 booking", reported.Message)
	require.Equal(t, map[string]string{"EUR": "50.00"}, reported.Impact.Amounts)

	b.addSource(bookings + ", operators_cancel: false}")
	refused := b.plan(Selection{Action: Cancel})
	require.Len(t, refused.Aggregates[0].Steps, 1)
}

// selectedForCancel returns the IDs of the aggregates that a cancel with the filter would undo.
func (b *bundle) selectedForCancel(f inspect.Filter) []string {
	b.Helper()
	var ids []string
	for _, aggregate := range b.preview(Selection{Action: Cancel, Filter: f}).Aggregates {
		ids = append(ids, aggregate.Key().ID)
	}
	return ids
}

func TestCancel_MatchesOnlyTheCurrentLifecycle(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addBookings()
	b.respond(func(c sagastore.Claimed) (saga.Result, []byte) {
		if c.Saga == eventID(102) || c.Saga == eventID(105) {
			return reject(0), nil
		}
		return succeed(0), refund("TXN-1")
	})
	b.book(101, "placed", "rebooked", `{"guest":"ada"}`)
	b.book(102, "moved", "rebooked", `{"guest":"ada"}`)
	b.drive(Selection{Action: Cancel, Filter: inspect.Filter{ID: "booking/rebooked"}}, Config{Store: b.store})
	b.book(103, "placed", "rebooked", `{"guest":"bob"}`)
	b.book(104, "placed", "stuck", `{"guest":"eve"}`)
	b.book(105, "moved", "stuck", `{"guest":"eve"}`)

	rejected := inspect.Filter{Destination: "shipping", Step: inspect.StepRejected}
	require.Equal(t, []string{"stuck"}, b.selectedForCancel(rejected), "the other move was rejected before the booking was placed again")
	require.Empty(t, b.selectedForCancel(inspect.Filter{Customer: "ada"}), "the booking now belongs to another guest")
	require.Equal(t, []string{"rebooked"}, b.selectedForCancel(inspect.Filter{Customer: "bob"}))
}

func TestCancel_LaterEventDoesNotOverrideFilterOfCreate(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addBookings()
	b.serve(succeed)
	b.book(101, "placed", "old", `{}`)
	b.book(102, "moved", "old", `{}`)
	b.book(103, "placed", "new", `{}`)
	b.book(104, "moved", "new", `{}`)
	// The old booking was placed two days ago. The move of the new one has a wrong time.
	b.exec("UPDATE ebb.events SET created_at = created_at - interval '2 days' WHERE aggregate_version IN (101, 104)")

	yesterday := time.Now().Add(-24 * time.Hour)
	require.Equal(t, []string{"new"}, b.selectedForCancel(inspect.Filter{Since: yesterday}))
	require.Equal(t, []string{"old"}, b.selectedForCancel(inspect.Filter{Until: yesterday}))
	exceptNew := inspect.Filter{Source: "booking", ExceptIDs: inspect.ParseIDList(eventID(103).String())}
	require.Equal(t, []string{"old"}, b.selectedForCancel(exceptNew))
}

// A repeat is finished at once, although the booking is not.
func TestCancel_IgnoresStateOfRepeat(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addBookings()
	b.addSource(bookings + ", unique_by: {placed: $.ref}}")
	b.readBooking(101, "placed", "7", `{"ref":"a"}`)
	b.readBooking(102, "placed", "7", `{"ref":"a"}`)

	require.Equal(t, []string{"7"}, b.selectedForCancel(inspect.Filter{State: "RUNNING"}))
	require.Empty(t, b.selectedForCancel(inspect.Filter{State: "FINISHED"}))
}

// undosOf returns a plan's undo requests by aggregate.
func undosOf(plan Plan) map[string][]string {
	undos := map[string][]string{}
	for _, aggregate := range plan.Aggregates {
		if requests := aggregate.Undos(); len(requests) > 0 {
			undos[aggregate.Key().String()] = requests
		}
	}
	return undos
}

// setupShipping creates orders 1 to n, which billing has charged. Each has a shipping step that follows
// billing's, and gets the result for its order.
func setupShipping(t *testing.T, n int, shipping func(order int) saga.Result) (*bundle, *ledger) {
	t.Helper()
	b := setup(t)
	var set []sagastore.Destination
	for name, after := range map[string][]string{"billing": nil, "shipping": {"billing"}} {
		set = append(set, sagastore.Destination{
			Name: name, Hash: "2", Source: fmt.Appendf(nil, source, name), Aggregate: "order", EventTypes: b.events,
			Rules: saga.Rules{Idempotency: saga.NotIdempotent, MaxAttempts: 4, After: after, PendingTimeout: time.Hour},
		})
	}
	_, err := storetest.Replace(t.Context(), b.store, set)
	require.NoError(t, err)
	b.read("billing", 1, n+1)
	b.read("shipping", 1, n+1)
	charges := &ledger{charges: map[int]int{}}
	b.respond(func(c sagastore.Claimed) (saga.Result, []byte) {
		order := int(c.Saga[15])
		switch {
		case c.Dest == "shipping" && c.Dir == saga.Do:
			return shipping(order), refund("SHIP-1")
		case c.Dest == "billing" && c.Dir == saga.Do:
			charges.add(order, 1)
		case c.Dest == "billing":
			charges.add(order, -1)
		}
		return succeed(0), refund("TXN-1")
	})
	testkit.Eventually(t, func() (bool, string) {
		answered := b.count("SELECT count(*) FROM ebb.steps WHERE state IN ('SUCCEEDED', 'PARKED', 'RESOLVING')")
		return answered == 2*n, fmt.Sprint(answered, " steps have a response")
	})
	return b, charges
}

func TestCancel_ContinuesPastBlockedOrders(t *testing.T) {
	t.Parallel()
	b, charges := setupShipping(t, 6, func(order int) saga.Result {
		switch {
		case order == 1:
			return saga.Result{Outcome: saga.OutcomePending, Callback: true}
		case order <= 4:
			return saga.Result{Outcome: saga.OutcomeUnknown, Code: saga.ReasonTimeout}
		}
		return succeed(0)
	})
	plan := b.preview(Selection{Action: Cancel, Filter: inspect.Filter{Since: time.Unix(1, 0)}})
	require.ElementsMatch(t, []PlannedSteps{
		{Destination: "shipping", Effect: UndoInDoubt, Steps: 1},
		{Destination: "billing", Effect: UndoLater, Reason: "it waits for the result of the call to shipping", Steps: 1},
		{Destination: "shipping", Effect: UndoInDoubt, Reason: reasonNeedsAnswer, Steps: 3},
		{Destination: "billing", Effect: UndoLater, Reason: "it waits until you answer whether the call to shipping took effect", Steps: 3},
		{Destination: "shipping", Effect: Undo, Steps: 2},
		{Destination: "billing", Effect: Undo, Steps: 2},
	}, plan.Steps)
	require.Equal(t, []string{"refund 9.90 USD (TXN-1) later"}, undosOf(plan)["order/2"])

	id, err := Start(t.Context(), b.pool, plan.ID, by)
	require.NoError(t, err)
	b.run()
	o := b.await(id, func(o Operation) bool { return o.Pending == 0 && o.Released == 1 })
	require.Equal(t, []int{2, 3}, []int{o.Succeeded, o.LeftToOperator()})
	require.Equal(t, []int{1, 1, 1, 1, 0, 0}, charges.of(1, 2, 3, 4, 5, 6))
	progress, err := GetProgress(t.Context(), b.pool, b.store, id)
	require.NoError(t, err)
	require.Contains(t, progress.WaitingFor, "for order 1: Waiting for a callback")

	require.NoError(t, b.store.Operator.ResolveNotHappened(t.Context(), eventID(2), "shipping", saga.Do, by))
	testkit.Eventually(t, func() (bool, string) { return charges.of(2)[0] == 0, "the answer has not released the refund" })
}

func TestCancel_SaysThatItWaitsForPausedDestination(t *testing.T) {
	t.Parallel()
	b, _ := setupShipping(t, 2, succeed)
	b.exec("INSERT INTO ebb.paused_destinations (name, who, reason) VALUES ('shipping', 'ops', 'maintenance')")
	id, err := b.start(Selection{Action: Cancel}, 0)
	require.NoError(t, err)
	b.run()
	testkit.Eventually(t, func() (bool, string) {
		progress, err := GetProgress(t.Context(), b.pool, b.store, id)
		require.NoError(t, err)
		return strings.Contains(strings.ToLower(progress.WaitingFor), "paused"), progress.WaitingFor
	})
	require.Equal(t, 1, b.operation(id).Pending)
}

func TestRetry_ContinuesPastStepThatAwaitsCallback(t *testing.T) {
	t.Parallel()
	b, _ := setupShipping(t, 2, func(int) saga.Result { return saga.Result{Outcome: saga.OutcomePending, Callback: true} })
	b.exec("UPDATE ebb.steps SET state = 'PARKED', reason_code = 'pending_timeout' WHERE destination = 'shipping'")
	id := b.retry(Selection{})
	b.run()
	b.await(id, func(o Operation) bool { return o.Released == 2 })
}
