package sagastore

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

// lateCharge is one way in which the charge of a shipment can get into a state.
type lateCharge struct {
	name string
	play func(b *testBundle)
	// isTooLate is set if the charge has or may have been made, or will be with the request that it has.
	isTooLate        bool
	ignoresRejection bool
}

// makeChargeReady lets the label succeed, which the charge runs after.
func makeChargeReady(b *testBundle) {
	b.read("charge", orderEvent(2, "OrderShipped"))
	b.do("label", succeeded)
}

// chargeGets returns a history in which the charge is sent once.
func chargeGets(r saga.Result) func(*testBundle) {
	return func(b *testBundle) {
		makeChargeReady(b)
		b.do("charge", r)
	}
}

// chargeIsSkippedAfter returns a history in which the charge is sent once, and an operator gives up.
func chargeIsSkippedAfter(r saga.Result) func(*testBundle) {
	return func(b *testBundle) {
		chargeGets(r)(b)
		require.NoError(b.t, b.Operator.Skip(b.t.Context(), eventID(2), "charge", saga.Do, by))
	}
}

// chargeRendersAs returns a history in which the charge has no request.
func chargeRendersAs(p Prepared) func(*testBundle) {
	return func(b *testBundle) {
		makeChargeReady(b)
		_, err := b.Steps.Claim(b.t.Context(), ClaimRequest{
			Destination: "charge", Direction: saga.Do, Worker: "w1", Limit: 1, Lease: time.Minute,
			Prepare: func(context.Context, Claimed, map[string]Response) Prepared { return p },
		})
		require.NoError(b.t, err)
	}
}

var lateCharges = map[saga.StepState][]lateCharge{
	saga.Expected: {{name: "unread", play: func(*testBundle) {}}},
	saga.Waiting:  {{name: "behind the label", play: func(b *testBundle) { b.read("charge", orderEvent(2, "OrderShipped")) }}},
	saga.Ready: {
		{name: "unsent", play: makeChargeReady},
		{name: "throttled", play: chargeGets(throttled), isTooLate: true},
		{name: "in doubt", play: chargeGets(timedOut), isTooLate: true},
	},
	saga.Calling: {{name: "in flight", isTooLate: true, play: func(b *testBundle) {
		makeChargeReady(b)
		b.claim("charge")
	}}},
	saga.Resolving: {{name: "pending", play: chargeGets(saga.Result{Outcome: saga.OutcomePending}), isTooLate: true}},
	saga.Parked: {
		{name: "in doubt", play: chargeGets(matchesNoRule), isTooLate: true},
		{name: "rejected", play: chargeGets(turnedDown), isTooLate: true},
		{name: "without a response to read", play: chargeRendersAs(Prepared{Outcome: saga.OutcomeParked, Code: saga.ReasonMissingResponse})},
		{name: "without a route", play: chargeRendersAs(Prepared{Outcome: saga.OutcomeParked, Code: saga.ReasonNoRoute})},
	},
	saga.Succeeded: {{name: "charged", play: chargeGets(succeeded), isTooLate: true}},
	saga.Skipped: {
		{name: "by its condition", play: chargeRendersAs(Prepared{Outcome: saga.OutcomeSkipped})},
		{name: "after a rejection", play: chargeIsSkippedAfter(turnedDown)},
		{name: "in doubt", play: chargeIsSkippedAfter(matchesNoRule), isTooLate: true},
	},
	saga.Rejected:  {{name: "ignored", play: chargeGets(turnedDown), ignoresRejection: true}},
	saga.Abandoned: {{name: "after the label was rejected", play: func(b *testBundle) { b.do("label", turnedDown) }}},
}

// An order has missed the authorization of its card, and has shipped. Whether the authorization can
// still be replayed depends on what has become of the charge that should have followed it.
func TestJoinAll_IsTooLateOnceALaterCallMayHaveBeenSent(t *testing.T) {
	t.Parallel()
	testkit.RequireEveryValue(t, lateCharges)
	for state, cases := range lateCharges {
		for _, c := range cases {
			t.Run(state.String()+" "+c.name, func(t *testing.T) {
				t.Parallel()
				stock := dest("stock")
				label := dest("label").on("OrderShipped")
				charge := dest("charge", "label").on("OrderShipped")
				charge.Rules.IgnoreRejections = c.ignoresRejection
				charge.Rules.ParkRejections = !c.ignoresRejection
				b := setup(t, stock, label, charge)
				b.read("stock", orderEvent(1, "OrderCreated"))
				b.do("stock", succeeded)
				b.read("label", orderEvent(2, "OrderShipped"))
				c.play(b)
				require.Equal(t, state, b.view(2).Step("charge", saga.Do).State)

				charge.Rules.After = []string{"label", "card"}
				b.applyVersions(stock, dest("card"), label, charge)
				err := b.Operator.JoinAll(t.Context(), []SelectedStep{{Saga: eventID(1), Dest: "card", Dir: saga.Do}}, 1, by, firstError)
				if c.isTooLate {
					require.ErrorIs(t, err, saga.ErrReplayOutOfOrder)
					return
				}
				require.NoError(t, err)
			})
		}
	}
}
