package bulk

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// ledger holds the charges that the destinations have made and not refunded, by event number.
type ledger struct {
	mu      sync.Mutex
	charges map[int]int
}

// keepLedger makes every call succeed and records it.
func (b *bundle) keepLedger() *ledger {
	l := &ledger{charges: map[int]int{}}
	b.respond(func(c sagastore.Claimed) (saga.Result, []byte) {
		if c.Dir == saga.Do {
			l.add(int(c.Saga[15]), 1)
		} else {
			l.add(int(c.Saga[15]), -1)
		}
		return succeed(0), refund("TXN-1")
	})
	return l
}

// add changes the number of live charges for an event.
func (l *ledger) add(event, delta int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.charges[event] += delta
}

// of returns the number of live charges for each of the events.
func (l *ledger) of(events ...int) []int {
	l.mu.Lock()
	defer l.mu.Unlock()
	live := make([]int, len(events))
	for i, n := range events {
		live[i] = l.charges[n]
	}
	return live
}

// finish starts a saved plan and waits for its operation, starting compensations as the compensator
// does.
func (b *bundle) finish(plan Plan) Operation {
	b.Helper()
	id, err := Start(b.Context(), b.pool, plan.ID, by)
	require.NoError(b, err)
	stop := b.run()
	defer stop()
	return b.await(id, func(o Operation) bool {
		_, err := b.store.Compensations.Sweep(context.WithoutCancel(b.Context()), 0, 100)
		require.NoError(b, err)
		return finished(o)
	})
}

func (b *bundle) requireSkippedAsChanged(o Operation, order string) {
	b.Helper()
	skipped, err := Items(b.Context(), b.pool, o.ID, "SKIPPED", 0, 10)
	require.NoError(b, err)
	require.Len(b, skipped, 1)
	require.Equal(b, order, skipped[0].AggregateID)
	require.Equal(b, ErrChanged.Error(), skipped[0].Reason)
	progress, err := GetProgress(b.Context(), b.pool, b.store, o.ID)
	require.NoError(b, err)
	require.Equal(b, 1, progress.Changed)
}

// problems returns the problems of one kind in the status.
func (b *bundle) problems(kind inspect.Code) []inspect.Finding {
	b.Helper()
	status, err := inspect.ReadWork(b.Context(), b.config())
	require.NoError(b, err)
	return slices.DeleteFunc(status.Blocked, func(c inspect.Finding) bool { return c.Code != kind })
}

// loseResponses answers the due billing calls with a timeout, which parks them in doubt unless the
// destination is idempotent.
func (b *bundle) loseResponses() {
	b.Helper()
	b.answerDue(saga.Result{Outcome: saga.OutcomeUnknown, Code: saga.ReasonTimeout})
}

// refundableSource is a destination whose undo needs the response to its call.
const refundableSource = `destination: billing
on: OrderCreated
base_url: http://partner.example
idempotent: false
request: { method: POST, url: /charges, body: {} }
result: [{ succeeded: status == 200 }]
undo: { method: POST, url: "/charges/{{ response.id }}/refund", result: [{ succeeded: status == 200 }] }
`

// setupInDoubt creates orders 1 to n, each with its billing step parked in doubt.
func setupInDoubt(t *testing.T, n int) *bundle {
	t.Helper()
	b := setup(t)
	_, err := storetest.Replace(t.Context(), b.store, []sagastore.Destination{{
		Name: "billing", Hash: "2", Source: []byte(refundableSource), Aggregate: "order", EventTypes: b.events,
		Rules: saga.Rules{Idempotency: saga.NotIdempotent, MaxAttempts: 4},
	}})
	require.NoError(t, err)
	b.read("billing", 1, n+1)
	b.loseResponses()
	return b
}

func compensate(event int) Decision {
	return Decision{Saga: eventID(event), Request: resolve.Request{Action: explain.Compensate}}
}

func TestCancel_SkipsAggregateThatChangedSincePreview(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addBookings()
	charges := b.keepLedger()
	b.book(101, "placed", "7", `{}`)
	b.book(102, "placed", "8", `{}`)
	plan := b.preview(Selection{Action: Cancel, Filter: inspect.Filter{Source: "booking"}})
	one := b.preview(Selection{Action: Cancel, Filter: inspect.Filter{ID: "booking/7"}})
	b.book(103, "moved", "7", `{}`)

	err := CancelAggregate(t.Context(), b.config(), sagastore.Key{Type: "booking", ID: "7"}, one.ID, by)
	require.ErrorIs(t, err, ErrChanged)
	err = CancelAggregate(t.Context(), b.config(), sagastore.Key{Type: "booking", ID: "8"}, plan.ID, by)
	require.ErrorIs(t, err, ErrInvalid, "the plan is for two bookings")
	b.requireSkippedAsChanged(b.finish(plan), "7")
	require.Equal(t, []int{1, 0, 1}, charges.of(101, 102, 103))

	reported := b.problems(inspect.CancelSkipped)
	require.Len(t, reported, 1)
	require.Equal(t, "operation 1 did not cancel 1 booking that changed after the preview", reported[0].Message)
	require.Contains(t, reported[0].Fix.String(), "ebb saga cancel booking/7 ")
	b.finish(b.preview(Selection{Action: Cancel, Filter: inspect.Filter{ID: "booking/7"}}))
	require.Equal(t, []int{0, 0, 0}, charges.of(101, 102, 103))
	require.Empty(t, b.problems(inspect.CancelSkipped))
}

func TestCancel_SkippedAggregateIsReportedUntilOperatorGivesUp(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addBookings()
	charges := b.keepLedger()
	b.book(101, "placed", "7", `{}`)
	plan := b.preview(Selection{Action: Cancel, Filter: inspect.Filter{Source: "booking"}})
	b.book(102, "moved", "7", `{}`)
	b.finish(plan)
	_, err := b.pool.Exec(t.Context(), `UPDATE ebb.sagas SET created_at = created_at - interval '1 year';
		UPDATE ebb.operations SET created_at = created_at - interval '1 year', finished_at = finished_at - interval '1 year'`)
	require.NoError(t, err)

	// Until the operation has ended, it may skip more cancels.
	for _, state := range []State{Running, Paused, Finished} {
		_, err = b.pool.Exec(t.Context(), "UPDATE ebb.operations SET state = $1", state)
		require.NoError(t, err)
		reported := b.problems(inspect.CancelSkipped)
		require.Len(t, reported, 1)
		require.Equal(t, state == Finished, strings.Contains(reported[0].Fix.String(), "--accept-loss --operation 1 "), state)
		if state != Finished {
			require.ErrorIs(t, AcceptLoss(t.Context(), b.pool, 1, by), ErrState)
		}
	}
	require.ErrorIs(t, Stop(t.Context(), b.pool, 1, by), ErrState)
	require.Len(t, b.problems(inspect.CancelSkipped), 1)
	require.NoError(t, AcceptLoss(t.Context(), b.pool, 1, by))
	require.Empty(t, b.problems(inspect.CancelSkipped))
	require.Equal(t, []int{1, 1}, charges.of(101, 102))
}

func TestCancel_SkipsAggregateThatWasCreatedAgain(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addBookings()
	charges := b.keepLedger()
	b.book(101, "placed", "7", `{}`)
	plan := b.preview(Selection{Action: Cancel, Filter: inspect.Filter{Source: "booking"}})
	b.finish(b.preview(Selection{Action: Cancel, Filter: inspect.Filter{ID: "booking/7"}}))
	b.book(102, "placed", "7", `{}`)

	err := CancelAggregate(t.Context(), b.config(), sagastore.Key{Type: "booking", ID: "7"}, plan.ID, by)
	require.ErrorIs(t, err, ErrChanged)
	b.requireSkippedAsChanged(b.finish(plan), "7")
	require.Equal(t, []int{0, 1}, charges.of(101, 102))
	require.Len(t, b.problems(inspect.CancelSkipped), 1)

	b.finish(b.preview(Selection{Action: Cancel, Filter: inspect.Filter{ID: "booking/7"}}))
	require.Equal(t, []int{0, 0}, charges.of(101, 102))
	require.Empty(t, b.problems(inspect.CancelSkipped))
}

func TestCancel_SkipsAggregateThatCompletedSincePreview(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.read("billing", 1, 2)
	plan := b.preview(Selection{Action: Cancel, Filter: inspect.Filter{ID: "1"}})
	require.Empty(t, undosOf(plan))
	charges := b.keepLedger()
	testkit.Eventually(t, func() (bool, string) { return b.states("1")[0] == "COMPLETED", "the order has not completed" })

	b.requireSkippedAsChanged(b.finish(plan), "1")
	require.Equal(t, []int{1}, charges.of(1))
}

func TestRetry_SkipsStepWhoseOrderWasCanceledSincePreview(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.read("billing", 1, 3)
	b.loseResponses()
	_, err := b.pool.Exec(t.Context(),
		"UPDATE ebb.steps SET state = 'PARKED', reason_code = 'unmatched', response_kind = 'provisional', response_epoch = epoch")
	require.NoError(t, err)
	plan := b.preview(Selection{Action: Retry, Filter: inspect.Filter{Destination: "billing"}})
	b.cancel(1)
	charges := b.keepLedger()

	b.requireSkippedAsChanged(b.finish(plan), "1")
	require.Equal(t, []int{0, 1}, charges.of(1, 2))
}

func TestDecision_AppliesOnlyWhatWasPreviewed(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addBookings()
	charges := b.keepLedger()
	b.book(101, "placed", "7", `{}`)
	plan, err := compensate(101).Preview(t.Context(), b.config())
	require.NoError(t, err)
	require.Equal(t, "Undo the placed saga of booking 7", plan.Summary)
	require.Equal(t, map[string][]string{"booking/7": {"refund 9.90 USD (TXN-1)"}}, undosOf(plan))
	b.book(102, "moved", "7", `{}`)

	require.ErrorIs(t, compensate(101).Apply(t.Context(), b.config(), plan.ID, by), ErrChanged)
	require.ErrorIs(t, compensate(102).Apply(t.Context(), b.config(), plan.ID, by), ErrInvalid)
	require.Equal(t, []string{"COMPLETED", "COMPLETED"}, b.states("booking/7"))
	require.Equal(t, []int{1, 1}, charges.of(101, 102))
	require.Zero(t, b.count("SELECT count(*) FROM ebb.operator_actions"))

	plan, err = compensate(101).Preview(t.Context(), b.config())
	require.NoError(t, err)
	require.Equal(t, []PlannedSteps{{Destination: "shipping", Effect: Undo, Steps: 2}}, plan.Steps)
	require.NoError(t, compensate(101).Apply(t.Context(), b.config(), plan.ID, by))
	testkit.Eventually(t, func() (bool, string) {
		live := charges.of(101, 102)
		return slices.Equal(live, []int{0, 0}), fmt.Sprint("live charges: ", live)
	})
}

func TestDecision_CompensateHonorsOperatorsCancel(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addBookings()
	charges := b.keepLedger()
	b.book(101, "placed", "7", `{}`)
	b.book(102, "moved", "7", `{}`)
	earlier, err := compensate(101).Preview(t.Context(), b.config())
	require.NoError(t, err)
	b.addSource(bookings + ", operators_cancel: false}")

	require.ErrorContains(t, compensate(101).Apply(t.Context(), b.config(), earlier.ID, by), "operators_cancel: false")
	for _, event := range []int{101, 102} {
		_, err := compensate(event).Preview(t.Context(), b.config())
		require.ErrorIs(t, err, sagastore.ErrCancelRejected)
		offered, err := inspect.AvailableActions(t.Context(), b.config(), eventID(event))
		require.NoError(t, err)
		require.Empty(t, offered)
	}
	require.Equal(t, []string{"COMPLETED", "COMPLETED"}, b.states("booking/7"))
	require.Equal(t, []int{1, 1}, charges.of(101, 102))
}

func TestResolve_ManySteps(t *testing.T) {
	t.Parallel()
	b := setupInDoubt(t, 6)
	notHappened := resolve.Request{Action: explain.NotHappened}
	plan := b.preview(Selection{
		Action: Resolve, Filter: inspect.Filter{Customer: "c-1", Error: "timeout", Direction: "do"}, Resolution: notHappened,
	})
	require.Equal(t, "Record 3 steps as not processed", plan.Summary)
	require.Equal(t, []PlannedSteps{
		{Destination: "billing", Effect: Record, Reason: "the call had no effect", Steps: 3},
		{Destination: "billing", Effect: Call, Steps: 3},
	}, plan.Steps)
	require.Zero(t, b.preview(Selection{Action: Resolve, Filter: inspect.Filter{Direction: "undo"}, Resolution: notHappened}).Items)

	// The charge of order 3 is sent again and may take effect, so the finding no longer applies to it.
	require.NoError(t, b.store.Operator.ResolveNotHappened(t.Context(), eventID(3), "billing", saga.Do, by))
	b.loseResponses()
	charges := b.keepLedger()
	o := b.finish(plan)
	require.Equal(t, 2, o.Succeeded)
	b.requireSkippedAsChanged(o, "3")
	require.Equal(t, []int{1, 0, 0, 0, 1, 0}, charges.of(1, 2, 3, 4, 5, 6))
}

func TestResolve_OperationIsNamedAfterItsCommand(t *testing.T) {
	t.Parallel()
	for action, want := range map[explain.Action]string{
		explain.Skip:     "skip blocked steps at billing",
		explain.Rejected: "record blocked steps at billing as rejected",
	} {
		b := setupInDoubt(t, 1)
		selection := Selection{Action: Resolve, Filter: inspect.Filter{Destination: "billing"}, Resolution: resolve.Request{Action: action}}
		o := b.finish(b.preview(selection))
		require.Equal(t, want, o.Verb()+" "+o.Selection)
	}
}

func TestResolve_ReportsStepsThatWereResolvedMeanwhile(t *testing.T) {
	t.Parallel()
	b := setupInDoubt(t, 3)
	manual := resolve.Request{Action: explain.Manual, Reference: "ticket 7"}
	unconfirmed := b.preview(Selection{Action: Resolve, Filter: inspect.Filter{Destination: "billing"}, Resolution: manual})
	require.Zero(t, unconfirmed.Items)
	require.Contains(t, unconfirmed.Steps[0].Reason, "the response is missing")
	manual.WithoutResponse = true
	plan := b.preview(Selection{Action: Resolve, Filter: inspect.Filter{Destination: "billing"}, Resolution: manual})
	require.Contains(t, fmt.Sprint(plan), "Ebb's own request may have taken effect too")
	require.NoError(t, b.store.Operator.Skip(t.Context(), eventID(2), "billing", saga.Do, by))

	o := b.finish(plan)
	require.Equal(t, 2, o.Succeeded)
	require.Equal(t, 1, o.Skipped)
	require.Equal(t, 2, b.count("SELECT count(*) FROM ebb.steps WHERE resolution = 'completed manually: ticket 7'"))
}

func TestResolve_RejectsInvalidSelections(t *testing.T) {
	t.Parallel()
	recent := inspect.Filter{Since: time.Unix(1, 0)}
	for problem, s := range map[string]Selection{
		"matches everything":    {Resolution: resolve.Request{Action: explain.Skip}},
		"unknown resolution":    {Filter: recent, Resolution: resolve.Request{Action: explain.Compensate}},
		"belongs to one step":   {Filter: recent, Resolution: resolve.Request{Action: explain.Happened, Response: "{}"}},
		"still the placeholder": {Filter: recent, Resolution: resolve.Request{Action: explain.Manual, Reference: "WHERE"}},
		"use one of do, undo":   {Filter: inspect.Filter{Direction: "both"}, Resolution: resolve.Request{Action: explain.Skip}},
	} {
		s.Action = Resolve
		require.ErrorContains(t, s.Validate(), problem)
	}
}
