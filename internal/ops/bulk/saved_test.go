package bulk

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

func noBackfill(context.Context, *sagastore.Version, time.Time, time.Time) error { return nil }

func (b *bundle) preview(s Selection) Plan {
	b.Helper()
	plan, err := Preview(b.Context(), b.config(), s, 0, noBackfill)
	require.NoError(b, err)
	return plan
}

func (b *bundle) exec(sql string) {
	b.Helper()
	_, err := b.pool.Exec(b.Context(), sql)
	require.NoError(b, err)
}

// eligible creates orders 1 to n in a state that allows the action, and returns a selection that
// matches all of them.
func (b *bundle) eligible(action Action, n int) (Selection, *fakeVendor) {
	b.Helper()
	b.repeatsResponses()
	s := Selection{Action: action, Filter: inspect.Filter{Since: time.Unix(1, 0)}}
	if action == Resolve {
		s.Resolution.Action = explain.Skip
	}
	if action == Retry || action == Resolve {
		b.parked(n)
		p := &fakeVendor{responses: map[string]string{}}
		b.respond(p.respond)
		return s, p
	}
	p := b.charged(n)
	b.applyVersion("2", "billing", "shipping")
	s.Destination = map[Action]string{Replay: "shipping", Resend: "billing", Redo: "billing", Compensate: "billing"}[action]
	return s, p
}

// This test enumerates all actions and filter fields, so adding either makes it fail until an
// expected result is added here.
func TestPreview_AppliesOrRejectsEveryFilter(t *testing.T) {
	t.Parallel()
	const rejected = -1
	with := func(want map[Action]int, items int, actions ...Action) map[Action]int {
		for _, action := range actions {
			want[action] = items
		}
		return want
	}
	each := func(items int) map[Action]int {
		return with(map[Action]int{}, items, Retry, Resolve, Compensate, Cancel, Replay, Resend, Redo)
	}
	cases := map[string]struct {
		value any
		want  map[Action]int // items out of 4
	}{
		"ID":            {"2", each(1)},
		"Source":        {"invoice", each(0)},
		"IDs":           {inspect.ParseIDList("1\n3"), each(2)},
		"ExceptIDs":     {inspect.ParseIDList("1"), each(3)},
		"Customer":      {"c-1", each(2)},
		"State":         {"compensating", each(0)},
		"EffectRemains": {true, each(0)},
		"Since":         {time.Now().Add(time.Hour), each(0)},
		"Until":         {time.Unix(2, 0), each(0)},
		"RejectedSince": {time.Unix(2, 0), each(0)},
		"RejectedUntil": {time.Now().Add(time.Hour), each(0)},
		"Status":        {wording.NeedsAction, map[Action]int{Retry: 4, Resolve: 4, Compensate: 4, Cancel: 0, Replay: 0, Resend: 0, Redo: 0}},
		"Destination":   {"crm", with(each(0), rejected, Cancel)},
		"Error":         {"no such error", with(each(0), rejected, Replay, Resend, Redo)},
		"Code":          {saga.ReasonKeyExpired, with(each(0), rejected, Replay, Resend, Redo)},
		"Direction":     {"undo", with(each(0), rejected, Cancel, Replay, Resend, Redo)},
		"Step":          {"active", with(each(rejected), 0, Cancel)},
	}
	for action := range selections {
		t.Run(string(action), func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			all := Selection{Action: Compensate, Filter: inspect.Filter{Destination: "shipping"}}
			if action == Compensate {
				b.hold()
				b.fail(1, 5)
			} else {
				all, _ = b.eligible(action, 4)
			}
			_, err := storetest.Add(t.Context(), b.store, []sagastore.Destination{{
				Name: "crm", Hash: "1", Source: fmt.Appendf(nil, source, "crm"), Aggregate: "invoice", EventTypes: []string{"Issued"},
			}})
			require.NoError(t, err)
			b.addSource("{aggregate: invoice, topic: invoices, created_by: Issued}")
			require.Equal(t, 4, b.preview(all).Items)
			for field := range reflect.TypeFor[inspect.Filter]().Fields() {
				want, decided := cases[field.Name].want[action]
				require.True(t, decided, "decide whether %s applies or rejects %s", action, field.Name)
				s := all
				reflect.ValueOf(&s).Elem().FieldByName(field.Name).Set(reflect.ValueOf(cases[field.Name].value))
				plan, err := Preview(t.Context(), b.config(), s, 0, noBackfill)
				if want == rejected {
					require.ErrorIs(t, err, ErrInvalid, field.Name)
					continue
				}
				require.NoError(t, err, field.Name)
				require.Equal(t, want, plan.Items, field.Name)
				require.Equal(t, want == 0, plan.ID == "", field.Name)
			}
		})
	}
}

func TestPreview_CancelSelectsByParkedStep(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked(2)
	b.read("billing", 3, 4)
	b.claim("billing", saga.Do, sagastore.Prepared{Outcome: saga.OutcomeParked, Code: saga.ReasonRenderFailed, CodeArg: "address"})
	b.read("billing", 4, 9)
	parked := inspect.Filter{Destination: "billing", Step: inspect.StepParked}
	require.Equal(t, "Cancel 3 orders", b.preview(Selection{Action: Cancel, Filter: parked}).Summary)
	plan := b.preview(Selection{Action: Cancel, Filter: inspect.Filter{Destination: "billing", Error: "timeout"}})
	require.Equal(t, "Cancel 2 orders", plan.Summary)
	require.Equal(t, []Total{{Aggregates: 2, Currency: "USD", Amount: "19.80"}}, plan.Totals, "orders with nothing to undo count too")
}

func TestPreview_SelectsListedSagas(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked(4)
	b.read("billing", 5, 7)
	b.claim("billing", saga.Do, sagastore.Prepared{Outcome: saga.OutcomeParked, Code: saga.ReasonRenderFailed, CodeArg: "address"})
	// The time of an event differs from the time at which its step was parked.
	b.exec("UPDATE ebb.events SET created_at = created_at - interval '1 day' WHERE aggregate_id IN ('1', '5')")
	hourAgo := time.Now().Add(-time.Hour)
	for _, test := range []struct {
		filter inspect.Filter
		sagas  int
	}{
		{inspect.Filter{ID: "order/2"}, 1},
		{inspect.Filter{ID: eventID(3).String()}, 1},
		{inspect.Filter{Source: "order", State: "open", Status: wording.NeedsAction}, 6},
		{inspect.Filter{Customer: "c-1"}, 3},
		{inspect.Filter{IDs: inspect.ParseIDList("order/2\r\n\n 3\n" + eventID(4).String())}, 3},
		{inspect.Filter{IDs: inspect.ParseIDList("")}, 0},
		{inspect.Filter{Error: "timeout", ExceptIDs: inspect.ParseIDList("2\n" + eventID(4).String())}, 2},
		{inspect.Filter{Error: "timeout", ExceptIDs: inspect.ParseIDList("")}, 4},
		{inspect.Filter{Error: "address"}, 2},
		{inspect.Filter{Destination: "billing", Direction: "do", Step: "parked", Error: "timeout"}, 4},
		{inspect.Filter{Direction: "undo", Step: "parked"}, 0},
		{inspect.Filter{Step: "held"}, 0},
		{inspect.Filter{Since: hourAgo}, 4},
		{inspect.Filter{Until: hourAgo}, 2},
		{inspect.Filter{Until: hourAgo, Error: "timeout"}, 1},
	} {
		views, err := inspect.ListSagas(t.Context(), b.config(), test.filter, saga.ID{}, 100)
		require.NoError(t, err)
		require.Len(t, views, test.sagas, "%+v", test.filter)
		var listed []string
		for _, v := range views {
			listed = append(listed, v.ID.String())
		}
		for _, s := range []Selection{{Action: Retry}, {Action: Cancel}, {Action: Resolve, Resolution: resolve.Request{Action: explain.Skip}}} {
			s.Filter = test.filter
			var selected []string
			for _, item := range b.preview(s).items {
				selected = append(selected, item.Saga.String())
			}
			require.ElementsMatch(t, listed, selected, "%+v", s)
		}
	}
}

func TestPreview_RejectsUnsafeExceptions(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked(2)
	s := Selection{Action: Resolve, Resolution: resolve.Request{Action: explain.NotHappened}}
	s.ExceptIDs = inspect.ParseIDList("1\n2,10.00")
	require.ErrorContains(t, s.Validate(), "matches everything")

	s.Destination = "billing"
	_, err := NewPlan(t.Context(), b.config(), s, 0)
	require.ErrorIs(t, err, inspect.ErrInvalidFilter)
	require.ErrorContains(t, err, `"2,10.00"`)
}

// Orders 2, 4 and 6 are previewed. Then the other orders start to match and order 6 is canceled.
// The plan is submitted several times, and the runner is killed.
func TestStart_AffectsOnlyPreviewedItems(t *testing.T) {
	t.Parallel()
	type call struct {
		dest    string
		dir     saga.Direction
		version int
	}
	for action, calls := range map[Action][]call{
		Retry: {{"billing", saga.Do, 1}}, Resend: {{"billing", saga.Do, 1}}, Replay: {{"shipping", saga.Do, 1}},
		Cancel: {{"billing", saga.Undo, 1}}, Redo: {{"billing", saga.Undo, 1}, {"billing", saga.Do, 2}},
	} {
		t.Run(string(action), func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			s, p := b.eligible(action, 7)
			s.Customer = "c-0"
			plan := b.preview(s)
			require.Equal(t, 3, plan.Items)

			b.exec("UPDATE ebb.events SET customer = 'c-0'")
			require.Equal(t, 7, b.preview(s).Items)
			b.cancel(6)
			b.awaitSagas("state = 'COMPENSATED'", 1)
			p.mu.Lock()
			p.responses = map[string]string{}
			p.ledger = nil // from now on, any call has an effect
			p.mu.Unlock()

			var submits errgroup.Group
			ids := make([]int64, 3)
			for i := range ids {
				submits.Go(func() (err error) { ids[i], err = Start(t.Context(), b.pool, plan.ID, by); return err })
			}
			require.NoError(t, submits.Wait())
			require.Len(t, slices.Compact(ids), 1)
			b.killed(map[bool]string{true: "bulk.cancel.sent", false: "bulk.release.after"}[action == Cancel] + "=kill@1")
			b.run()
			require.Equal(t, 3, b.await(ids[0], finished).Items)
			want := map[string]int{}
			for _, c := range calls {
				want[b.key(eventID(2), c.dest, c.dir, c.version)] = 1
				want[b.key(eventID(4), c.dest, c.dir, c.version)] = 1
			}
			require.Equal(t, want, p.effects())
			history, err := inspect.OperatorActions(t.Context(), b.pool, sagastore.Key{Type: "order", ID: "2"},
				[]sagastore.SagaView{{Saga: &saga.Saga{ID: eventID(2)}}})
			require.NoError(t, err)
			require.Len(t, history, 1)
			require.Equal(t, by.Reason, history[0].Reason)
		})
	}
}

func TestStart_OmitsItemsPreviewedAsSkipped(t *testing.T) {
	t.Parallel()
	b := setup(t)
	s, p := b.eligible(Cancel, 2)
	b.addBookings()
	b.book(101, "placed", "7", `{}`)
	b.addSource(bookings + ", operators_cancel: false}")
	require.ErrorIs(t, b.preview(Selection{Action: Cancel, Filter: inspect.Filter{ID: "booking/7"}}).Blocked(), ErrBlocked)
	plan := b.preview(s)
	require.Equal(t, "Cancel 2 orders", plan.Summary)

	b.addSource(bookings + "}")
	id, err := Start(t.Context(), b.pool, plan.ID, by)
	require.NoError(t, err)
	b.run()
	b.await(id, finished)
	require.Equal(t, []int{1, 2}, b.refunded(p, 2))
	require.Equal(t, []string{"COMPLETED"}, b.states("booking/7"))
}

func TestStart_RejectsExpiredPlan(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked(1)
	plan := b.preview(Selection{Action: Cancel, Filter: inspect.Filter{ID: "1"}})
	b.exec("UPDATE ebb.plans SET created_at = created_at - interval '61 minutes'")
	_, err := Start(t.Context(), b.pool, plan.ID, by)
	require.ErrorIs(t, err, ErrNoPlan)
}

// key returns the idempotency key of a step's nth request.
func (b *bundle) key(id saga.ID, dest string, dir saga.Direction, n int) string {
	secret, err := b.store.Keys.KeySecret(b.Context())
	require.NoError(b, err)
	return secret.Key(id, dest, dir, n)
}

// refunded returns the orders up to n for which the ledger has a refund.
func (b *bundle) refunded(p *fakeVendor, n int) (orders []int) {
	for i := 1; i <= n; i++ {
		if p.effects()[b.key(eventID(i), "billing", saga.Undo, 1)] > 0 {
			orders = append(orders, i)
		}
	}
	return orders
}

// awaitSagas sweeps until n sagas match the condition.
func (b *bundle) awaitSagas(condition string, n int) {
	b.Helper()
	testkit.Eventually(b, func() (bool, string) {
		_, err := b.store.Compensations.Sweep(b.Context(), 0, 100)
		got := b.count("SELECT count(*) FROM ebb.sagas WHERE " + condition)
		return err == nil && got == n, fmt.Sprintf("%d sagas with %s, sweep error: %v", got, condition, err)
	})
}

// hold puts shipping on hold and makes it reject every order. It returns billing's ledger.
func (b *bundle) hold() *fakeVendor {
	b.Helper()
	b.apply("billing", "shipping")
	b.exec("INSERT INTO ebb.compensation_holds (destination, active, reason) VALUES ('shipping', true, 'too many failures')")
	p := &fakeVendor{responses: map[string]string{}}
	b.respond(func(c sagastore.Claimed) (saga.Result, []byte) {
		if c.Dest == "shipping" {
			return reject(0), nil
		}
		return p.respond(c)
	})
	return p
}

// fail creates the orders in [first, end), which are charged and then put on hold.
func (b *bundle) fail(first, end int) {
	b.Helper()
	b.read("billing", first, end)
	b.awaitSagas("id IN (SELECT saga_id FROM ebb.steps WHERE state = 'SUCCEEDED')", end-1)
	b.read("shipping", first, end)
	b.awaitSagas("id IN (SELECT saga_id FROM ebb.steps WHERE reason_code = 'held')", end-1)
}

func TestReleaseHold_KeepsLaterFailuresOnHold(t *testing.T) {
	t.Parallel()
	b := setup(t)
	p := b.hold()
	s := Selection{Action: Compensate, Filter: inspect.Filter{Destination: "shipping"}}
	release := func(plan Plan, released, held int64) {
		t.Helper()
		got, err := ReleaseHold(t.Context(), b.pool, b.store.Compensations, "shipping", plan.ID, by)
		require.NoError(t, err)
		require.Equal(t, sagastore.HoldRelease{Destination: "shipping", Released: released, Held: held}, got)
	}
	b.fail(1, 3)
	plan := b.preview(s)
	require.Equal(t, "Release the hold and undo 2 orders", plan.Summary)
	require.Len(t, undosOf(plan), 2)
	b.fail(3, 6)
	_, err := ReleaseHold(t.Context(), b.pool, b.store.Compensations, "billing", plan.ID, by)
	require.ErrorIs(t, err, ErrInvalid)
	_, err = Start(t.Context(), b.pool, plan.ID, by)
	require.ErrorIs(t, err, ErrInvalid)

	release(plan, 2, 3)
	b.awaitSagas("state = 'COMPENSATED'", 2)
	release(plan, 0, 3)
	require.Equal(t, []int{1, 2}, b.refunded(p, 5))

	release(b.preview(s), 3, 0)
	b.awaitSagas("state = 'COMPENSATED'", 5)
	require.Len(t, b.refunded(p, 5), 5)
	require.Empty(t, b.preview(s).ID, "the hold is lifted")
}

func TestDeadLetterResolver_AffectsOnlyPreviewedDeadLetters(t *testing.T) {
	t.Parallel()
	for action, other := range map[Action]Action{RetryDeadLetters: Dismiss, Dismiss: RetryDeadLetters} {
		b := setup(t)
		r := DeadLetterResolver{Env: testkit.Env(b.pool), Store: b.store}
		add := func(n int) {
			record := &kgo.Record{
				Topic: testkit.TopicOrder, Offset: int64(n), Key: []byte(strconv.Itoa(n)), Value: []byte("{}"), Timestamp: time.Now().Add(time.Second),
				Headers: stream.Headers(fmt.Sprint("e-", n), "OrderCreated", 1),
			}
			storetest.SaveDeadLetter(t, b.store, inbox.PositionOf(record), inbox.DeadLetter(record, fmt.Sprint("cause ", n)))
		}
		add(1)
		add(2)
		narrowing := map[string]inspect.DeadLetterFilter{
			"IDs": {IDs: []int64{1}}, "Topic": {Topic: "other"}, "Cause": {Cause: "cause 2"}, "Since": {Since: time.Now().Add(time.Hour)},
			"Until": {Until: time.Unix(1, 0)},
		}
		for field := range reflect.TypeFor[inspect.DeadLetterFilter]().Fields() {
			require.Contains(t, slices.Collect(maps.Keys(narrowing)), field.Name, "add a case for the new filter")
			plan, err := r.Preview(t.Context(), action, narrowing[field.Name])
			require.NoError(t, err)
			require.Equal(t, map[string]int{"IDs": 1, "Cause": 1}[field.Name], plan.Items, "%s: %+v", field.Name, plan)
		}

		plan, err := r.Preview(t.Context(), action, inspect.DeadLetterFilter{})
		require.NoError(t, err)
		require.Equal(t, 2, plan.Items)
		add(3)
		require.NoError(t, b.store.DeadLetters.CloseDeadLetter(t.Context(), 2, "dismissed", by))
		_, err = r.Execute(t.Context(), other, plan.ID, by)
		require.ErrorIs(t, err, ErrInvalid)
		for range 2 {
			_, err = r.Execute(t.Context(), action, plan.ID, by)
			require.NoError(t, err)
			require.Equal(t, 3, b.count("SELECT min(id) FROM ebb.dead_letters WHERE resolution = ''"))
			require.Equal(t, map[Action]int{RetryDeadLetters: 1}[action], b.count("SELECT count(*) FROM ebb.sagas"))
		}
	}
}

func TestStart_RejectsPlanAfterDestinationChange(t *testing.T) {
	t.Parallel()
	for _, action := range []Action{Retry, Replay, Redo} {
		t.Run(string(action), func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			s, _ := b.eligible(action, 1)
			started := b.preview(s)
			stale := b.preview(s)
			id, err := Start(t.Context(), b.pool, started.ID, by)
			require.NoError(t, err)
			b.applyVersion("3", "billing", "shipping")
			_, err = Start(t.Context(), b.pool, stale.ID, by)
			require.ErrorIs(t, err, ErrStale)
			require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.operations"))
			again, err := Start(t.Context(), b.pool, started.ID, by)
			require.NoError(t, err)
			require.Equal(t, id, again)
		})
	}
}
