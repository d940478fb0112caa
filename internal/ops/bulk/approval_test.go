package bulk

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// payFile is a destination that may accept a charge, and whose refund needs the response.
const payFile = `{ destination: pay, on: placed, base_url: "https://api.example", idempotent: true, request: { url: /charges },
  result: [succeeded: status == 200, pending: status == 202, rejected: status == 402],
  callback: { id: response.id, result: [succeeded: response.paid] }, pending_timeout: 1h,
  undo: { method: POST, url: "/charges/{{ response.id }}/refund", result: [succeeded: status == 200, rejected: status == 402] } }`

const (
	charged        = "calls: [{ destination: pay, response: { status: 200, body: { id: c_1 } } }]"
	chargeAccepted = "calls: [{ destination: pay, response: { status: 202, body: { id: c_1 } }, result: pending }]"
)

var parkedAtPay = inspect.Filter{Destination: "pay", Step: inspect.StepParked}

// newPayShop returns a shop that charges at pay, with further files.
func newPayShop(t *testing.T, files flowtest.Files) replayer {
	r := newReplayer(t, flowtest.Files{
		"sources/order.yaml": `{ aggregate: order, topic: orders, created_by: placed, canceled_by: canceled,
  unique_by: { placed: id, shipped: id, canceled: id } }`,
		"consumers/pay.yaml":  payFile,
		"consumers/ship.yaml": "{ destination: ship, on: shipped, handler: go, undo: none, on_rejected: park }",
	})
	r.Apply(files)
	return r
}

func (r replayer) plan(s Selection) Plan {
	r.t.Helper()
	plan, err := Preview(r.t.Context(), r.StatusConfig, s, 0, noBackfill)
	require.NoError(r.t, err)
	return plan
}

func recording(action explain.Action, filter inspect.Filter) Selection {
	return Selection{Action: Resolve, Filter: filter, Resolution: resolve.Request{Action: action, WithoutResponse: action == explain.Happened}}
}

// placeAfterCancel writes the cancel of an order, and then its create.
func (r replayer) placeAfterCancel(order string) {
	r.t.Helper()
	r.Play(order, wording.NeedsAction, "{ event: canceled }", "{ event: placed, calls: [] }")
}

// requireCompletedBy plays a step that completes the create of order 1. The order still needs action, because its cancel
// remains a dead letter.
func (r replayer) requireCompletedBy(step string) {
	r.t.Helper()
	r.Play("1", wording.NeedsAction, step)
	require.Equal(r.t, saga.Completed, r.latestSaga().State)
}

func TestRetry_LeavesOutACreateThatFollowsItsCancel(t *testing.T) {
	t.Parallel()
	r := newPayShop(t, nil)
	r.placeAfterCancel("1")

	for _, filter := range []inspect.Filter{parkedAtPay, {ID: "order/1"}} {
		plan := r.plan(Selection{Action: Retry, Filter: filter})
		require.Zero(t, plan.Items)
		require.Equal(t, "1", plan.Aggregates[0].AggregateID)
		require.Equal(t, Skip, plan.Steps[0].Effect)
		require.Contains(t, plan.Steps[0].Reason, "the code canceled_first")
	}

	r.run(Selection{Action: Retry, Filter: inspect.Filter{Code: saga.ReasonCanceledFirst}})
	r.requireCompletedBy("{ wait: 1s, " + charged + " }")
}

// The cancel turns the rejected call into a question, without another attempt.
func TestRetry_SkipsACallThatNeedsApprovalSinceThePreview(t *testing.T) {
	t.Parallel()
	r := newPayShop(t, nil)
	r.Play("1", wording.NeedsAction, "{ event: placed, "+charged+" }", "{ event: shipped, calls: [{ destination: ship, result: rejected }] }")
	plan := r.plan(Selection{Action: Retry, Filter: inspect.Filter{Step: inspect.StepParked}})
	require.Equal(t, 1, plan.Items)
	r.Play("1", wording.NeedsAction, "{ event: canceled, calls: [{ destination: pay, call: undo, response: { status: 200 } }] }")

	id, err := Start(t.Context(), r.Pool, plan.ID, by)
	require.NoError(t, err)
	runUntilIdle(t, r.runner)
	progress, err := GetProgress(t.Context(), r.Pool, r.Store, id)
	require.NoError(t, err)
	require.Equal(t, 1, progress.Skipped)
	r.Play("1", wording.NeedsAction, noCalls)
}

func TestReplay_AsksAboutACreateThatFollowsItsCancel(t *testing.T) {
	t.Parallel()
	r := newPayShop(t, nil)
	r.placeAfterCancel("open")
	r.placeAfterCancel("1")
	r.decide(resolve.Request{Action: explain.Retry, Destination: "pay"})
	r.requireCompletedBy("{ wait: 1s, " + charged + " }")
	r.Apply(flowtest.Files{"consumers/card.yaml": cardFile})

	plan := r.run(Selection{Action: Replay, Filter: inspect.Filter{Destination: "card", ID: "order/open"}})
	require.Equal(t, Manual, plan.Steps[0].Effect)
	require.Contains(t, plan.Steps[0].Reason, "cancel arrived before this create")
	r.Play("open", wording.NeedsAction, noCalls)

	// An operator has said that order 1 is new.
	r.replay("card")
	r.requireCompletedBy("{ wait: 1s, calls: [card] }")
}

func TestHappened_RefusesACallThatWasNeverSent(t *testing.T) {
	t.Parallel()
	r := newPayShop(t, nil)
	r.placeAfterCancel("1")

	plan := r.plan(recording(explain.Happened, parkedAtPay))
	require.Equal(t, []PlannedSteps{{Destination: "pay", Effect: Unchanged, Reason: resolve.ErrNoEffect.Error(), Steps: 1}}, plan.Steps)
	require.Zero(t, plan.Items)

	// The refusal precedes the question about the missing response.
	d := Decision{Saga: r.latestSaga().ID, Request: resolve.Request{Action: explain.Happened, Destination: "pay"}}
	_, err := d.Preview(t.Context(), r.StatusConfig)
	require.ErrorIs(t, err, resolve.ErrNoEffect)
	require.ErrorContains(t, err, "record manual")
	require.True(t, IsRejected(err))

	// Giving up does not make it more likely.
	r.skip("pay")
	_, err = d.Preview(t.Context(), r.StatusConfig)
	require.ErrorIs(t, err, resolve.ErrNoEffect)
}

func TestHappened_RefusesADeclinedRefund(t *testing.T) {
	t.Parallel()
	r := newPayShop(t, nil)
	const refundDeclined = "{ event: canceled, calls: [{ destination: pay, call: undo, response: { status: 402 }, result: rejected }] }"
	r.Play("1", wording.NeedsAction, "{ event: placed, "+charged+" }", refundDeclined)

	plan := r.plan(recording(explain.Happened, parkedAtPay))
	require.Equal(t, []PlannedSteps{{Destination: "pay", Effect: Unchanged, Reason: resolve.ErrNoEffect.Error(), Steps: 1}}, plan.Steps)
	require.Zero(t, plan.Items)
}

func TestNotHappened_TellsOfAnAcceptedCall(t *testing.T) {
	t.Parallel()
	r := newPayShop(t, nil)
	r.Play("1", wording.NeedsAction, "{ event: placed, "+chargeAccepted+" }", "{ wait: 2h }")

	byFilter := r.plan(recording(explain.NotHappened, parkedAtPay))
	require.Equal(t, []PlannedSteps{{Destination: "pay", Effect: Unchanged, Reason: errStillPending.Error(), Steps: 1}}, byFilter.Steps)
	require.Zero(t, byFilter.Items)

	d := Decision{Saga: r.latestSaga().ID, Request: resolve.Request{Action: explain.NotHappened, Destination: "pay"}}
	onPage, err := d.Preview(t.Context(), r.StatusConfig)
	require.NoError(t, err)
	for _, plan := range []Plan{onPage, r.plan(recording(explain.NotHappened, inspect.Filter{ID: "order/1"}))} {
		require.Len(t, plan.Steps, 2)
		require.Contains(t, plan.Steps[0].Reason, "pay has accepted the request and may still process it")
		require.Equal(t, PlannedSteps{Destination: "pay", Effect: Call, Reason: reasonSecondRequest, Steps: 1}, plan.Steps[1])
	}
}

// The shipment has no undo, so it adds no work to the cancel.
func TestCancel_LeavesOutAnOrderThatHasMovedOn(t *testing.T) {
	t.Parallel()
	const shipmentFails = "{ event: shipped, calls: [{ destination: ship, result: parked }] }"
	for name, c := range map[string]struct {
		before func(replayer)
		since  func(replayer)
	}{
		"a new event": {
			before: func(replayer) {},
			since:  func(r replayer) { r.Play("1", wording.Completed, "{ event: shipped, calls: [ship] }") },
		},
		"a new result": {
			before: func(r replayer) { r.Play("1", wording.NeedsAction, shipmentFails) },
			since: func(r replayer) {
				r.decide(resolve.Request{Action: explain.Manual, Destination: "ship", Reference: "ticket 7"})
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newPayShop(t, nil)
			r.Play("1", wording.Completed, "{ event: placed, "+charged+" }")
			undo := Decision{Saga: r.latestSaga().ID, Request: resolve.Request{Action: explain.Compensate}}
			c.before(r)
			inBulk := r.plan(Selection{Action: Cancel, Filter: inspect.Filter{Since: dryrun.StartTime}})
			onPage := r.plan(Selection{Action: Cancel, Filter: inspect.Filter{ID: "order/1"}})
			undoPlan, err := undo.Preview(t.Context(), r.StatusConfig)
			require.NoError(t, err)
			c.since(r)

			require.ErrorIs(t, undo.Apply(t.Context(), r.StatusConfig, undoPlan.ID, by), ErrChanged)
			err = CancelAggregate(t.Context(), r.StatusConfig, onPage.Aggregate(), onPage.ID, by)
			require.ErrorIs(t, err, ErrChanged)
			require.ErrorContains(t, err, "order/1")

			id, err := Start(t.Context(), r.Pool, inBulk.ID, by)
			require.NoError(t, err)
			runUntilIdle(t, r.runner)
			progress, err := GetProgress(t.Context(), r.Pool, r.Store, id)
			require.NoError(t, err)
			require.Equal(t, 1, progress.Changed)
			require.Equal(t, "1", progress.Examples[0].AggregateID)
			r.Play("1", wording.Completed, noCalls)

			fresh := r.plan(Selection{Action: Cancel, Filter: inspect.Filter{ID: "order/1"}})
			require.NotEmpty(t, fresh.LaterEvents)
			require.NoError(t, CancelAggregate(t.Context(), r.StatusConfig, fresh.Aggregate(), fresh.ID, by))
		})
	}
}

func TestCancel_LeavesOutAnOrderWithANewDeadLetter(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.completed(1, succeed)
	one := Selection{Action: Cancel, Filter: inspect.Filter{ID: "order/1"}}
	plan := b.preview(one)
	b.addUndecodedEvent()
	require.ErrorIs(t, CancelAggregate(t.Context(), b.config(), plan.Aggregate(), plan.ID, by), ErrChanged)

	plan = b.preview(one)
	require.NotEmpty(t, plan.LaterEvents)
	require.NoError(t, CancelAggregate(t.Context(), b.config(), plan.Aggregate(), plan.ID, by))
}

// addUndecodedEvent gives order 1 a dead letter.
func (b *bundle) addUndecodedEvent() {
	b.Helper()
	undecoded := sagastore.Record{
		Position:   sagastore.Position{Topic: testkit.TopicOrder, Offset: 2},
		DeadLetter: &sagastore.DeadLetter{Key: []byte("1"), Value: []byte("?"), Reason: "it cannot be decoded"},
	}
	reader := sagastore.Reader{Name: "ebb.billing", Destination: "billing"}
	_, err := b.store.Inbox.Ingest(b.Context(), sagastore.Poll{Reader: reader, Records: []sagastore.Record{undecoded}})
	require.NoError(b, err)
}

// Release 0.3 runs beside this one. It stores only the fingerprint of the impact, and compares nothing else.
func TestCancel_SharesItsItemsWithThePreviousRelease(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]string{
		"planned by this release": "history = history",
		"planned by release 0.3":  "history = DEFAULT, dead_letter = DEFAULT",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.completed(1, succeed)
			b.addUndecodedEvent()
			id, err := b.start(Selection{Action: Cancel, Filter: inspect.Filter{ID: "order/1"}}, 0)
			require.NoError(t, err)

			var create [16]byte
			var fingerprint string
			update := "UPDATE ebb.operation_items SET " + edit + " WHERE operation = $1 RETURNING saga_id, fingerprint"
			require.NoError(t, b.pool.QueryRow(t.Context(), update, id).Scan(&create, &fingerprint))
			impacts, err := b.store.Operator.PreviewCancel(t.Context(), []saga.ID{create})
			require.NoError(t, err)
			require.Equal(t, impacts[create].Fingerprint, fingerprint)

			b.run()
			require.Equal(t, 1, b.await(id, finished).Succeeded)
		})
	}
}

// An operation that 0.3 has started continues after an upgrade.
func TestCancel_AcceptsAFingerprintWithoutHistory(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.completed(1, succeed)
	id, err := b.start(Selection{Action: Cancel}, 0)
	require.NoError(t, err)
	b.exec("UPDATE ebb.operation_items SET fingerprint = split_part(fingerprint, '/', 1)")
	b.run()
	require.Equal(t, 1, b.await(id, finished).Succeeded)
}
