package explain

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// order drives the state machine of an aggregate with the one destination pay.
type order struct {
	*testing.T
	aggregate *saga.Aggregate
	rules     saga.Rules
}

// createID is the ID of an order's first event.
var createID = saga.ID{1}

func newOrder(t *testing.T, rules saga.Rules) *order {
	rules.MaxAttempts = 3
	o := &order{T: t, aggregate: &saga.Aggregate{Type: "order", Key: "1"}, rules: rules}
	o.ingest("placed", saga.Create)
	return o
}

func (o *order) ingest(eventType string, kind saga.EventKind) {
	version := len(o.aggregate.Sagas) + 1
	event := saga.Event{ID: saga.ID{byte(version)}, Type: eventType, Kind: kind, Version: int64(version)}
	o.aggregate.Ingest(testEnv, event, []saga.Planned{{Dest: "pay", SpecVersion: 1, Rules: &o.rules}}, "pay", 0)
}

// call makes the create's next call in a direction.
func (o *order) call(dir saga.Direction, result saga.Result) {
	o.Helper()
	epoch, err := o.aggregate.Claim(testEnv, createID, "pay", dir, "w", testEnv.Now.Add(time.Minute))
	require.NoError(o, err)
	require.NoError(o, o.aggregate.Record(testEnv, createID, "pay", dir, epoch, result))
}

func (o *order) charge() {
	o.Helper()
	o.call(saga.Do, saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned})
}

func (o *order) cancel() {
	o.aggregate.Cancel(testEnv, 9, "canceled")
	o.aggregate.StartCompensation(testEnv, createID)
}

func (o *order) rejectRefund() {
	o.Helper()
	o.charge()
	o.cancel()
	o.call(saga.Undo, saga.Result{Outcome: saga.OutcomeRejected, Status: 409, CodeArg: "no_balance"})
}

// explain returns the headline with its notes, and the recommended action followed by its alternative.
func (o *order) explain() (text string, offered []Action) {
	views := viewsWithAmounts(payLabels, o.aggregate)
	Surroundings{Words: Vocabulary{Labels: payLabels}}.Annotate(views)

	deciding := *DecidingSaga(views)
	actions := AllowedActions(deciding, payLabels, nil)
	if i := Recommend(deciding, actions); i >= 0 {
		offered = append(offered, actions[i].Action)
		actions = slices.Delete(actions, i, i+1)
		if j := Alternative(deciding, actions); j >= 0 {
			offered = append(offered, actions[j].Action)
		}
	}
	return headlineWithNotes(views), offered
}

func headlineWithNotes(views []sagastore.SagaView) string {
	sentences := []string{OrderHeadline(views).String()}
	for _, note := range Notes(views...) {
		sentences = append(sentences, note+".")
	}
	return strings.Join(sentences, " ")
}

func TestExplain_RecommendsWhatAnswersTheHeadline(t *testing.T) {
	t.Parallel()
	idempotent := saga.Rules{Idempotency: saga.Idempotent}
	pivot := saga.Rules{Idempotency: saga.Idempotent, Pivot: true}
	unmatched := saga.Result{Outcome: saga.OutcomeUnmatched, Code: saga.ReasonUnmatched, Status: 400, CodeArg: "receipt_failed"}
	for name, tt := range map[string]struct {
		rules   saga.Rules
		history func(*order)
		text    string // a regular expression
		offered []Action
	}{
		"completed": {idempotent, (*order).charge, `^Completed\. 1 step succeeded\.$`, nil},
		"blocked refund": {
			idempotent, (*order).rejectRefund,
			`^Refund blocked\. pay returned 409 no_balance\. 5.00 EUR is still charged\. Canceled by your service\.$`, []Action{Retry, Manual},
		},
		"skipped refund": {
			idempotent,
			func(o *order) {
				o.rejectRefund()
				require.NoError(o, o.aggregate.SkipStep(testEnv, createID, "pay", saga.Undo, "written off"))
			},
			`^Partly undone\. An operator skipped the refund\. 5.00 EUR is still charged\.`, nil,
		},
		"in doubt": {
			saga.Rules{}, func(o *order) { o.call(saga.Do, unmatched) },
			`^Outcome unknown\. pay returned 400 receipt_failed\.$`, []Action{Happened, Retry},
		},
		"in doubt before a change": {
			saga.Rules{},
			func(o *order) {
				o.call(saga.Do, unmatched)
				o.ingest("changed", saga.Change)
			},
			`^Outcome unknown\. .* The later changed event is blocked behind pay\.$`, []Action{Happened, Retry},
		},
		"awaited callback": {
			saga.Rules{PendingTimeout: 24 * time.Hour},
			func(o *order) { o.call(saga.Do, saga.Result{Outcome: saga.OutcomePending, Callback: true}) },
			`^Waiting for a callback\. pay has 24 h left\. If no result arrives in time, Ebb asks an operator\.$`, nil,
		},
		"cancel waits for a pivot": {
			saga.Rules{Pivot: true, PendingTimeout: time.Hour},
			func(o *order) {
				o.call(saga.Do, saga.Result{Outcome: saga.OutcomePending, Callback: true})
				o.cancel()
			},
			`^Cancel waiting for pay\. .* pay is a pivot, `, nil,
		},
		"cancel after a pivot": {
			pivot,
			func(o *order) {
				o.charge()
				o.cancel()
			},
			`^Decision needed\. .* 5.00 EUR is still charged\. pay is a pivot, `, []Action{Keep, Compensate},
		},
		"kept": {
			pivot,
			func(o *order) {
				o.charge()
				o.cancel()
				require.NoError(o, o.aggregate.Keep(testEnv, createID))
			},
			`^Kept despite a cancel\. .* 5.00 EUR is still charged\.`, nil,
		},
		"debt": {
			saga.Rules{ParkRejections: true, UndoNone: true},
			func(o *order) {
				o.call(saga.Do, saga.Result{Outcome: saga.OutcomeRejected, Status: 402, CodeArg: "expired"})
			},
			`^Charge rejected and still open\. pay returned 402 expired\. Ebb undoes nothing, `, []Action{Retry, Manual},
		},
		"an owed call cannot be rendered": {
			saga.Rules{ParkRejections: true, UndoNone: true},
			func(o *order) {
				o.call(saga.Do, saga.Result{Outcome: saga.OutcomeParked, Code: saga.ReasonMissingResponse})
			},
			`^Charge blocked\. `, []Action{Manual, Compensate},
		},
		"extra create": {
			idempotent,
			func(o *order) {
				o.charge()
				o.ingest("placed", saga.Create)
			},
			`^Created twice\. The second event has not been sent\.`, []Action{Skip, Retry},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newOrder(t, tt.rules)
			tt.history(o)
			text, offered := o.explain()
			require.Regexp(t, tt.text, text)
			require.Equal(t, tt.offered, offered)
		})
	}
}

func TestDecidingSaga_PrefersCompensatedCreate(t *testing.T) {
	t.Parallel()
	views := sagastore.ViewsOf(aggregateOf(
		&saga.Saga{Kind: saga.Create, State: saga.Compensated},
		&saga.Saga{Kind: saga.Change, State: saga.Compensated},
		&saga.Saga{Kind: saga.Canceling, State: saga.Completed},
		&saga.Saga{Kind: saga.Create, State: saga.Completed},
		&saga.Saga{Kind: saga.Change, State: saga.Completed},
	), testEnv)
	for known, want := range []int64{1, 1, 1, 4, 5} {
		require.Equal(t, want, DecidingSaga(views[:known+1]).Version)
	}
}
