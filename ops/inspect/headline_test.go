package inspect

import (
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

const ruleText = "status 409: undo.result[1] matched: status == 409 for 019347a0-6c5e-7c3a-9d55-0f2f4bd1a001"

var (
	payLabels = map[string]wording.Labels{"pay": {Do: "charge", Undo: "refund", Effect: "charged"}}
	// jargon matches rule text, a UUID, a colon, an internal state or term, and words that need a label.
	jargon = regexp.MustCompile(`matched|==|[0-9a-f]{8}-|:|\b[A-Z]{5,}\b|_|(?i:saga|aggregate|park|compensat(e|i)|refund|charge)`)
)

// explainViews annotates sagas as Explain does, without a database.
func explainViews(labels map[string]wording.Labels, sagas ...sagastore.SagaView) []sagastore.SagaView {
	for i := range sagas {
		v := &sagas[i]
		v.Steps = slices.Clone(v.Steps)
		x := explainer{saga: *v, words: vocabulary{labels: labels}}
		for j := range v.Steps {
			x.annotateStep(&v.Steps[j], nil)
		}
		x.annotateSaga(v)
	}
	return sagas
}

// everyStep returns a step for each combination of state, direction, code, failure and doubt.
func everyStep() (steps []sagastore.StepView) {
	for state := saga.Expected; state <= saga.Abandoned; state++ {
		for _, code := range append([]saga.ReasonCode{""}, saga.ReasonCodes...) {
			for _, failure := range []saga.Failure{{}, {Code: code}, {Code: code, Status: 200, Name: "OK"}, {Code: code, Status: 409, Name: "low"}} {
				for _, direction := range []string{"do", "undo"} {
					t := sagastore.StepView{Destination: "pay", Direction: direction, State: state.String(), Code: code, Failure: failure}
					t.Reason = ruleText
					steps = append(steps, t)
					t.InDoubt = true
					steps = append(steps, t)
				}
			}
		}
	}
	return steps
}

func TestHeadlines_HaveNoJargon(t *testing.T) {
	t.Parallel()
	for _, s := range everyStep() {
		for _, state := range []string{"RUNNING", "COMPENSATING", "COMPLETED", "COMPENSATED"} {
			v := sagastore.SagaView{Kind: "create", State: state, Cause: "pay", Reason: ruleText, Steps: []sagastore.StepView{s}}
			sagas := explainViews(nil, v)
			got := sagas[0].Steps[0]
			for _, h := range []wording.Headline{got.Headline, OrderHeadline(sagas)} {
				if h.Title == "" || jargon.MatchString(h.String()) {
					t.Fatalf("headline %q for %s with %+v", h, state, s)
				}
			}
			if isParked(s) != (got.Status == wording.NeedsAction) || isParked(s) && got.Headline.Detail == "" {
				t.Fatalf("status %q and headline %q for %+v", got.Status, got.Headline, s)
			}
		}
	}
}

func TestStepHeadline_ParkedStepInDoubtSaysSo(t *testing.T) {
	t.Parallel()
	for _, s := range everyStep() {
		if !isParked(s) {
			continue
		}
		v := explainViews(payLabels, sagastore.SagaView{ID: "s", State: "RUNNING", Steps: []sagastore.StepView{s}})[0]
		h := v.Steps[0].Headline
		require.Equal(t, s.InDoubt, h.Title == titleUnknown, "%q for %+v", h, s)
		if !s.InDoubt {
			continue
		}
		require.NotContains(t, h.Detail, "has not been")
		actions := []AvailableAction{
			{Action: Retry, Saga: v.ID, Destination: s.Destination, Direction: s.Direction},
			{Action: Happened, Saga: v.ID, Destination: s.Destination, Direction: s.Direction},
		}
		require.Equal(t, 1, Recommend(v, actions), "no question for %+v", s)
	}
}

func TestStepHeadline_DescribesEveryCode(t *testing.T) {
	t.Parallel()
	describe := func(code saga.ReasonCode) wording.Headline {
		_, h := stepFacts{StepView: sagastore.StepView{State: "PARKED", Code: code, Failure: saga.Failure{Code: code}}}.describe()
		return h
	}
	// These add nothing to a response, or to the failure that came before them.
	generic := []saga.ReasonCode{saga.ReasonHTTPStatus, saga.ReasonUnmatched, saga.ReasonUnsafeToResend, saga.ReasonUnresolved}
	for _, code := range saga.ReasonCodes {
		require.Equal(t, slices.Contains(generic, code), describe(code) == describe(""), code)
	}
}

func TestStepHeadline_PendingStepWaits(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	outage := &Finding{Code: DestinationFailing, Impact: &Impact{}, Headline: wording.Headline{Title: "API down"}}
	for _, state := range []string{"RESOLVING", "CALLING"} {
		f := stepFacts{StepView: step("insurance", "do", state, 0), now: now, nextIsLookup: true}
		f.Attempt = 1
		f.Deadline = new(now.Add(24 * time.Hour))
		f.Pending = "polled"
		status, h := f.describe()
		require.Equal(t, "waiting: Waiting for a result. insurance has 24 h left.", fmt.Sprintf("%s: %s", status, h))

		f.Pending = "awaited"
		f.delay = outage
		status, h = f.describe()
		require.Equal(t, "waiting: Waiting for a callback. insurance has 24 h left.", fmt.Sprintf("%s: %s", status, h))
	}
}

func TestOrderHeadline(t *testing.T) {
	t.Parallel()
	with := func(s sagastore.StepView, change func(*sagastore.StepView)) sagastore.StepView {
		change(&s)
		return s
	}
	charged := with(step("pay", "do", "SUCCEEDED", 1), func(s *sagastore.StepView) { s.Undoable = true })
	declined := with(step("pay", "do", "REJECTED", 0), func(s *sagastore.StepView) {
		s.Failure = saga.Failure{Status: 402, Name: "card_declined"}
	})
	reported := with(declined, func(s *sagastore.StepView) { s.Failure.Status = 200 })
	blocked := with(step("pay", "undo", "PARKED", 0), func(s *sagastore.StepView) {
		s.Code = saga.ReasonRejected
		s.Failure = saga.Failure{Status: 409, Name: "low"}
	})
	unknown := with(step("pay", "undo", "PARKED", 0), func(s *sagastore.StepView) {
		s.InDoubt = true
		s.Code = saga.ReasonUnsafeToResend
		s.Failure = saga.Failure{Code: saga.ReasonTimeout}
	})
	skippedInDoubt := with(step("pay", "undo", "SKIPPED", 0), func(s *sagastore.StepView) { s.EffectRemains = true })
	require.Equal(t, "pay may still be in effect", effectOf(skippedInDoubt, []sagastore.StepView{
		with(step("pay", "do", "SUCCEEDED", 1), func(s *sagastore.StepView) { s.Undoable = true }), skippedInDoubt,
	}, wording.Labels{}))
	skipped := with(skippedInDoubt, func(s *sagastore.StepView) { s.EffectCertain = true })
	create := func(state string, steps ...sagastore.StepView) sagastore.SagaView {
		return sagastore.SagaView{Kind: "create", State: state, Steps: steps}
	}
	type view = sagastore.SagaView
	for _, tt := range []struct {
		want   string
		labels map[string]wording.Labels
		sagas  []view
	}{
		{"Refund blocked. pay returned 409 low. 5.00 EUR is still charged.", payLabels, []view{create("COMPENSATING", charged, blocked)}},
		{"Undo blocked. pay returned 409 low. pay is still in effect.", nil, []view{create("COMPENSATING", charged, blocked)}},
		{"Outcome unknown. pay did not answer in time. pay may still be in effect.", payLabels, []view{create("COMPENSATING", charged, unknown)}},
		{"Partly undone. An operator skipped the refund. 5.00 EUR is still charged.", payLabels, []view{
			{Kind: "create", State: saga.PartiallyCompensated, RemainingEffects: []string{"pay"}, Steps: []sagastore.StepView{charged, skipped}},
		}},
		{"Undone. pay returned 402 card_declined.", nil, []view{{State: "COMPENSATED", Cause: "pay", Steps: []sagastore.StepView{declined}}}},
		{"Undone. pay reported card_declined.", nil, []view{{State: "COMPENSATED", Cause: "pay", Steps: []sagastore.StepView{reported}}}},
		{"Undone. Canceled by your service.", nil, []view{{State: "COMPENSATED", CancelVersion: 2}}},
		{"Undone. Canceled by an operator.", nil, []view{{State: "COMPENSATED", CancelVersion: saga.OperatorCancel}}},
		{"Undone. A result did not arrive in time.", nil, []view{{State: "COMPENSATED", TimedOut: true}}},
		{"Change rejected. pay returned 402 card_declined. Only the changed event is affected.", nil, []view{
			create("COMPLETED", charged),
			{Kind: "change", EventType: "changed", State: "COMPENSATED", Cause: "pay", RejectedChange: true, Steps: []sagastore.StepView{declined}},
		}},
		{"Completed. 1 step succeeded.", payLabels, []view{
			create("COMPLETED", charged), {Kind: "repeat", State: "COMPLETED", Repeat: true},
		}},
		{"Kept despite a cancel. The cancel came after the pivot.", nil, []view{
			{Kind: "create", State: "COMPLETED", Kept: true}, {Kind: "change", State: "COMPLETED"},
		}},
		{"Decision needed. The cancel came after the pivot. 5.00 EUR is still charged.", payLabels, []view{
			{Kind: "create", State: "COMPLETED", Attention: "x", AwaitsDecision: true, Steps: []sagastore.StepView{charged}},
		}},
		{"Calling rooms.", nil, []view{create("RUNNING", step("pay", "do", "WAITING", 0), step("rooms", "do", "CALLING", 0))}},
	} {
		for _, v := range tt.sagas {
			for i, s := range v.Steps {
				if tt.labels[s.Destination].Effect != "" && isInEffect(s, v.Steps) {
					v.Steps[i].Amount = "5.00 EUR"
				}
			}
		}
		require.Equal(t, tt.want, OrderHeadline(explainViews(tt.labels, tt.sagas...)).String())
	}
}
