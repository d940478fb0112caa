package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
)

func TestNotes_CompleteCheckoutHeadlines(t *testing.T) {
	t.Parallel()
	type steps = []*saga.Step
	labels := map[string]wording.Labels{"authorize": {Effect: "authorized"}, "capture": {Do: "capture", Effect: "charged"}}
	authorized := with(doStep("authorize", saga.Succeeded), func(t *saga.Step) { t.UndoMode = saga.UndoPinned })
	pending := with(doStep("authorize", saga.Resolving), func(t *saga.Step) {
		t.Response.Kind = saga.Polled
		t.FirstAttempt = testEnv.Now.Add(-time.Hour)
		t.Rules.PendingTimeout = time.Minute
	})
	compensateOnTimeout := func(t *saga.Step) { t.Rules.CompensateOnTimeout = true }
	expired := with(doStep("authorize", saga.Rejected), compensateOnTimeout)
	capture := func(state saga.StepState) *saga.Step {
		return with(doStep("capture", state), func(t *saga.Step) { t.Rules.Pivot = true })
	}
	inDoubt := with(capture(saga.Parked), func(t *saga.Step) { t.Doubt = saga.AttemptInDoubt })
	label := func(code saga.ReasonCode) *saga.Step {
		return with(doStep("label", saga.Parked), func(t *saga.Step) { t.Code = code })
	}
	canceled := func(s *saga.Saga) *saga.Aggregate {
		a := aggregateOf(s)
		a.CancelLimit = 2
		return a
	}
	placed := createSaga(saga.Completed, authorized)
	shipped := &saga.Saga{Kind: saga.Change, EventType: "shipped", State: saga.Completed, Steps: steps{capture(saga.Succeeded)}}
	const pivot = " capture is a pivot, so Ebb undoes nothing on its own once that step has succeeded."

	for _, tt := range []struct {
		want      string
		aggregate *saga.Aggregate
	}{
		{"Completed. 1 step succeeded for shipped.", aggregateOf(placed, shipped)},
		{"Change undone. capture rejected the request. Only the shipped event is affected.", aggregateOf(
			placed,
			&saga.Saga{Kind: saga.Change, EventType: "shipped", State: saga.Compensated, Cause: "capture", Steps: steps{capture(saga.Rejected)}},
			&saga.Saga{Kind: saga.Change, EventType: "noted", State: saga.Completed},
		)},
		{"Change undone. An operator requested the undo. Only the shipped event is affected.", aggregateOf(
			placed, &saga.Saga{Kind: saga.Change, EventType: "shipped", State: saga.Compensated, Steps: steps{authorized}},
		)},
		{"Change undone. An operator requested the undo. Only 2 events are affected: shipped and returned.", aggregateOf(
			placed,
			&saga.Saga{Kind: saga.Change, EventType: "shipped", State: saga.Compensated, Steps: steps{authorized}},
			&saga.Saga{Kind: saga.Change, EventType: "returned", State: saga.Compensated},
		)},
		{"Kept despite a cancel. The cancel reached Ebb after the pivot. capture is still in effect." + pivot, aggregateOf(
			&saga.Saga{Kind: saga.Create, State: saga.Completed, PivotCancelLimit: 3}, shipped,
		)},
		{"Decision needed. The cancel reached Ebb after the pivot. capture is still in effect." + pivot, aggregateOf(
			&saga.Saga{Kind: saga.Create, State: saga.Completed, Attention: "x", PendingDecision: "x"}, shipped,
		)},
		{
			"Cancel waiting for capture. capture is next. 5.00 EUR is still authorized." + pivot,
			canceled(createSaga(saga.Running, authorized, capture(saga.Ready))),
		},
		{ // The capture may have taken the amount.
			"Outcome unknown. capture has not confirmed the request. A cancel is waiting." + pivot,
			canceled(createSaga(saga.Running, authorized, inDoubt)),
		},
		{
			"Call blocked. label rejected the request." + pivot,
			aggregateOf(createSaga(saga.Running, capture(saga.Succeeded), label(saga.ReasonRejected))),
		},
		{
			"Undo on hold. label rejected the request. 5.00 EUR is still authorized. " +
				"Unusually many requests have failed at label, so Ebb undoes nothing until an operator decides.",
			aggregateOf(createSaga(saga.Running, authorized, label(saga.ReasonHeld))),
		},
		{
			"Waiting for a result. authorize has no time left. If no result arrives in time, Ebb asks an operator.",
			aggregateOf(createSaga(saga.Running, pending)),
		},
		{
			"Waiting for a result. authorize has no time left. If no result arrives in time, Ebb normally undoes the completed steps.",
			aggregateOf(createSaga(saga.Running, with(pending, compensateOnTimeout))),
		},
		{
			"Undone. authorize did not report a result in time.",
			aggregateOf(&saga.Saga{State: saga.Compensated, TimedOut: true, Steps: steps{expired}}),
		},
	} {
		assert.Equal(t, tt.want, headlineWithNotes(headlines(labels, tt.aggregate)))
	}
}

func TestExplain_SaysThatACancelAfterThePivotWasAnOperators(t *testing.T) {
	t.Parallel()
	o := newOrder(t, saga.Rules{Pivot: true})
	o.charge()
	require.NoError(t, o.aggregate.CancelByOperator(testEnv, createID, "fraud"))
	o.requireExplanation(`^Decision needed\. An operator's cancel came after the pivot\.`, Keep, Compensate)

	require.NoError(t, o.aggregate.Keep(testEnv, createID))
	o.requireExplanation(`^Kept despite a cancel\. An operator's cancel came after the pivot\.`)

	o.aggregate.Cancel(testEnv, saga.CancelLimit(2), "canceled")
	o.requireExplanation(`^Decision needed\. The cancel reached Ebb after the pivot\.`, Keep, Compensate)

	o.aggregate.Find(createID).CanceledBeforePivotDue = true
	require.NoError(t, o.aggregate.CancelByOperator(testEnv, createID, "fraud"))
	o.requireExplanation(`^Decision needed\. An operator's cancel .*, but your service's was written before`, Keep, Compensate)
}

func TestNotes_SayWhichEventCausedNoCallIfTheOrderStandsAgain(t *testing.T) {
	t.Parallel()
	tooLate := with(doStep("label", saga.Abandoned), func(t *saga.Step) { t.Code = saga.ReasonCreateCompensated })
	unsent := &saga.Saga{Kind: saga.Change, EventType: "confirmed", State: saga.Compensated, Steps: []*saga.Step{tooLate}}
	sent := &saga.Saga{Kind: saga.Change, EventType: "confirmed", State: saga.Completed, Steps: []*saga.Step{doStep("label", saga.Succeeded)}}
	declined := createSaga(saga.Compensated)
	paid := createSaga(saga.Completed)

	for want, aggregate := range map[string]*saga.Aggregate{
		"The confirmed event of an earlier order with this ID caused no call, because that order had already been undone": aggregateOf(
			declined, unsent, paid, sent),
		"The confirmed event that arrived before its own create caused no call":         aggregateOf(declined, paid, unsent, sent),
		"The confirmed event caused no call, because the order had already been undone": aggregateOf(declined, declined, unsent),
	} {
		assert.Equal(t, []string{want}, Notes(headlines(nil, aggregate)...))
	}
}

func TestNotes_WarnOfAnUndoThatMayCoverARefund(t *testing.T) {
	t.Parallel()
	refunded := with(doStep("charge", saga.Succeeded), func(t *saga.Step) { t.Dir = saga.Undo })
	placed := createSaga(saga.Compensated, doStep("charge", saga.Succeeded), refunded)
	payback := with(doStep("payback", saga.Parked), func(t *saga.Step) {
		t.Code = saga.ReasonCreateCompensated
		t.Rules.ParkRejections = true
		t.Rules.UndoNone = true
	})
	returned := &saga.Saga{Kind: saga.Change, EventType: "returned", State: saga.Running, Steps: []*saga.Step{payback}}

	const want = "If the call to payback pays money back, check whether undoing charge covers it. " +
		"If so, it is not owed, and making it would pay twice"
	require.Equal(t, []string{want}, undosBesideNotes(aggregateOf(placed, returned)))
	refunded.State = saga.Skipped
	require.Empty(t, undosBesideNotes(aggregateOf(placed, returned)))
}

func TestPlacedAgainNote(t *testing.T) {
	t.Parallel()
	fee := with(doStep("fee", saga.Parked), func(t *saga.Step) { t.Code = saga.ReasonCreateCompensated })
	first := &saga.Saga{Kind: saga.Create, EventType: "order.placed", State: saga.Compensating, Steps: []*saga.Step{fee}}
	second := &saga.Saga{Kind: saga.Create, State: saga.Completed, Steps: []*saga.Step{doStep("fee", saga.Succeeded)}}

	require.Empty(t, placedAgainNote(&saga.Aggregate{Sagas: []*saga.Saga{first}}, first, fee))
	note := placedAgainNote(&saga.Aggregate{Sagas: []*saga.Saga{first, second}}, first, fee)
	require.Equal(t, "This is about an earlier attempt. A later order.placed event has its own call to fee", note)
}
