package inspect

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

func TestNotes_CompleteCheckoutHeadlines(t *testing.T) {
	t.Parallel()
	type view = sagastore.SagaView
	type stepView = sagastore.StepView
	labels := map[string]wording.Labels{"authorize": {Effect: "authorized"}, "capture": {Do: "capture", Effect: "charged"}}
	authorized := stepView{Destination: "authorize", Direction: "do", State: "SUCCEEDED", Undoable: true}
	withAmount := authorized
	withAmount.Amount = "5.00 EUR"
	pending := stepView{Destination: "authorize", Direction: "do", State: "RESOLVING", Pending: "polled", Deadline: &time.Time{}}
	expiring := pending
	expiring.CompensatesOnTimeout = true
	expired := stepView{Destination: "authorize", Direction: "do", State: "REJECTED", CompensatesOnTimeout: true}
	capture := func(state string) stepView {
		return stepView{Destination: "capture", Direction: "do", State: state, Pivot: true}
	}
	inDoubt := capture("PARKED")
	inDoubt.InDoubt = true
	label := func(code saga.ReasonCode) stepView {
		return stepView{Destination: "label", Direction: "do", State: "PARKED", Code: code}
	}
	placed := view{Kind: "create", State: "COMPLETED", Steps: []stepView{authorized}}
	shipped := view{Kind: "change", EventType: "shipped", State: "COMPLETED", Steps: []stepView{capture("SUCCEEDED")}}
	const pivot = " capture is a pivot, so Ebb undoes nothing on its own once that step has succeeded."

	for want, sagas := range map[string][]view{
		"Completed. 1 step succeeded for shipped.": {placed, shipped},
		"Change rejected. capture rejected the request. Only the shipped event is affected.": {
			placed,
			{EventType: "shipped", State: "COMPENSATED", Cause: "capture", RejectedChange: true, Steps: []stepView{capture("REJECTED")}},
			{Kind: "change", EventType: "noted", State: "COMPLETED"},
		},
		"Change undone. An operator requested the undo. Only the shipped event is affected.": {
			placed, {Kind: "change", EventType: "shipped", State: "COMPENSATED", Steps: []stepView{authorized}},
		},
		"Kept despite a cancel. The cancel came after the pivot. capture is still in effect." + pivot: {
			{Kind: "create", State: "COMPLETED", Kept: true}, shipped,
		},
		"Decision needed. The cancel came after the pivot. capture is still in effect." + pivot: {
			{Kind: "create", State: "COMPLETED", Attention: "x", AwaitsDecision: true}, shipped,
		},
		"Cancel waiting for capture. capture is next. 5.00 EUR is still authorized." + pivot: {
			{State: "RUNNING", CancelWaits: true, Steps: []stepView{withAmount, capture("READY")}},
		},
		// The capture may have taken the amount.
		"Outcome unknown. capture has not confirmed the request. A cancel is waiting." + pivot: {
			{State: "RUNNING", CancelWaits: true, Steps: []stepView{withAmount, inDoubt}},
		},
		"Call blocked. label rejected the request." + pivot: {
			{State: "RUNNING", Steps: []stepView{capture("SUCCEEDED"), label(saga.ReasonRejected)}},
		},
		"Undo on hold. label rejected the request. 5.00 EUR is still authorized. " +
			"Unusually many requests have failed at label, so Ebb undoes nothing until an operator decides.": {
			{State: "RUNNING", Steps: []stepView{withAmount, label(saga.ReasonHeld)}},
		},
		"Waiting for a result. authorize has no time left. If no result arrives in time, Ebb asks an operator.": {
			{State: "RUNNING", Steps: []stepView{pending}},
		},
		"Waiting for a result. authorize has no time left. If no result arrives in time, Ebb normally undoes the completed steps.": {
			{State: "RUNNING", Steps: []stepView{expiring}},
		},
		"Undone. authorize did not report a result in time.": {{State: "COMPENSATED", TimedOut: true, Steps: []stepView{expired}}},
	} {
		explainViews(labels, sagas...)
		got := []string{OrderHeadline(sagas).String()}
		for _, note := range Notes(sagas...) {
			got = append(got, note+".")
		}
		assert.Equal(t, want, strings.Join(got, " "))
	}
}
