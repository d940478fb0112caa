package bulk

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit/flowtest"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// replayer replays the events that destinations have missed.
type replayer struct {
	*flowtest.Engine
	t      *testing.T
	runner *Runner
}

func newReplayer(t *testing.T, files flowtest.Files) replayer {
	e := flowtest.Start(t, files)
	return replayer{Engine: e, t: t, runner: New(Config{Env: e.Env, Store: e.Store})}
}

func (r replayer) preview(destination string) Plan {
	r.t.Helper()
	filter := inspect.Filter{Destination: destination, Since: dryrun.StartTime}
	plan, err := Preview(r.t.Context(), r.StatusConfig, Selection{Action: Replay, Filter: filter}, 0, noBackfill)
	require.NoError(r.t, err)
	return plan
}

func (r replayer) replay(destination string) {
	r.t.Helper()
	_, err := Start(r.t.Context(), r.Pool, r.preview(destination).ID, by)
	require.NoError(r.t, err)
	runUntilIdle(r.t, r.runner)
}

func (r replayer) requireRefusal(destination, reason string) {
	r.t.Helper()
	want := PlannedSteps{Destination: destination, Effect: Skip, Reason: saga.ErrReplayOutOfOrder.Error() + ": " + reason, Steps: 1}
	require.Equal(r.t, []PlannedSteps{want}, r.preview(destination).Steps)
}

// skip gives up on a call of the first event of order 1.
func (r replayer) skip(destination string) {
	r.t.Helper()
	sagas, err := r.Store.Views.SagasOf(r.t.Context(), sagastore.Key{Type: "order", ID: "1"})
	require.NoError(r.t, err)
	require.NoError(r.t, r.Store.Operator.Skip(r.t.Context(), sagas[0].ID, destination, saga.Do, by))
}

const (
	cardFile     = "{ destination: card, on: placed, handler: go }"
	cardDeclined = "{ wait: 1s, calls: [{ destination: card, result: rejected }] }"
	noCalls      = "{ wait: 1s, calls: [] }"
)

// The void of an old payment must not run unless its replacement exists.
func TestReplay_WaitsForTheCallsThatItRunsAfter(t *testing.T) {
	t.Parallel()
	r := newReplayer(t, mailProject)
	r.Play("1", wording.Completed, "{ event: placed, "+mailSent+" }", "{ wait: 1h }")
	r.Apply(flowtest.Files{
		"consumers/card.yaml": cardFile,
		"consumers/void.yaml": "{ destination: void, on: placed, after: card, handler: go, undo: none, on_rejected: park }",
	})
	r.requireRefusal("void", "first replay the event to card")

	r.replay("card")
	r.Play("1", wording.NeedsAction, cardDeclined)
	r.replay("void")
	r.skip("card")
	r.Play("1", wording.NeedsAction, noCalls)

	r.skip("void")
	r.Play("1", wording.PartlyCompleted, noCalls)
}

func TestReplay_LooksBehindACallThatHasFinished(t *testing.T) {
	t.Parallel()
	r := newReplayer(t, mailProject)
	r.Apply(flowtest.Files{"consumers/label.yaml": "{ destination: label, on: placed, handler: go }"})
	r.Play("1", wording.Completed, "{ event: placed, "+strings.Replace(mailSent, "[", "[label, ", 1)+" }", "{ wait: 1h }")
	r.Apply(flowtest.Files{
		"consumers/card.yaml":  cardFile,
		"consumers/label.yaml": "{ destination: label, on: placed, after: card, handler: go }",
		"consumers/void.yaml":  "{ destination: void, on: placed, after: label, handler: go, undo: none, on_rejected: park }",
	})
	r.requireRefusal("void", "first replay the event to card")

	r.replay("card")
	r.Play("1", wording.NeedsAction, cardDeclined)
	r.requireRefusal("void", "first complete the call to card")

	r.skip("card")
	r.requireRefusal("void", "first complete the call to card")
}

func TestReplay_DoesNotChargeAnOrderThatALaterEventHasCharged(t *testing.T) {
	t.Parallel()
	r := newReplayer(t, flowtest.Files{
		"sources/order.yaml":     shippingSource,
		"consumers/stock.yaml":   "{ destination: stock, on: placed, handler: go }",
		"consumers/postpay.yaml": "{ destination: postpay, on: shipped, handler: go, on_rejected: park }",
	})
	r.Play("1", wording.Completed, "{ event: placed, calls: [stock] }", "{ event: shipped, calls: [postpay] }", "{ wait: 1h }")
	r.Apply(flowtest.Files{
		"consumers/card.yaml":    cardFile,
		"consumers/postpay.yaml": `{ destination: postpay, on: shipped, when: "!has(from.card)", handler: go, on_rejected: park }`,
	})
	r.requireRefusal("card", "postpay runs after it, and has been sent for a later event")
}

const (
	shippingSource    = "{ aggregate: order, topic: orders, created_by: placed, unique_by: { placed: once, shipped: once } }"
	testedWithoutCard = "the condition of next reads it, and has been tested without it"
)

// newReplayerWithoutCard places order 1, and then adds the destination card, and the destination next for shipments.
// nextKeys holds the further keys of that file.
func newReplayerWithoutCard(t *testing.T, nextKeys string) replayer {
	t.Helper()
	r := newReplayer(t, flowtest.Files{
		"sources/order.yaml":   shippingSource,
		"consumers/stock.yaml": "{ destination: stock, on: placed, handler: go }",
	})
	r.Play("1", wording.Completed, "{ event: placed, calls: [stock] }", "{ wait: 1h }")
	r.Apply(flowtest.Files{
		"consumers/card.yaml": cardFile,
		"consumers/next.yaml": "{ destination: next, on: shipped, handler: go, " + nextKeys + " }",
	})
	return r
}

func TestReplay_DoesNotSendACallAfterAConditionWasTestedWithoutIt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		next      string
		isRefused bool
	}{
		"a skipped capture":           {`when: has(from.card), on_rejected: park`, true},
		"a skipped optional read":     {`when: "from.?card.id.hasValue()", on_rejected: park`, true},
		"a condition on the event":    {`when: has(event.gift), after: card, on_rejected: park`, false},
		"a condition on another call": {`when: "!has(from.stock)", after: card, on_rejected: park`, false},
		"a skipped notice":            {`when: has(from.card), undo: none, on_rejected: ignore`, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newReplayerWithoutCard(t, c.next)
			r.Play("1", wording.Completed, "{ event: shipped, calls: [] }")
			if c.isRefused {
				r.requireRefusal("card", testedWithoutCard)
				return
			}
			r.replay("card")
			r.Play("1", wording.Completed, "{ wait: 1s, calls: [card] }")
		})
	}
}

func TestReplay_FindsASkippedStepUnderItsFormerName(t *testing.T) {
	t.Parallel()
	r := newReplayerWithoutCard(t, "when: has(from.card), on_rejected: park")
	r.Play("1", wording.Completed, "{ event: shipped, calls: [] }")
	_, err := storetest.Add(t.Context(), r.Store, []sagastore.Destination{{
		Name: "capture", FormerNames: []string{"next"}, Hash: "1", Source: []byte("1"), Aggregate: "order", EventTypes: []string{"shipped"},
		Rules: saga.Rules{After: []string{"card"}, Conditional: true, ConditionsRead: []string{"card"}},
	}})
	require.NoError(t, err)
	r.requireRefusal("card", testedWithoutCard)
}

func TestReplay_IgnoresASkippedStepOfAnUndoneEvent(t *testing.T) {
	t.Parallel()
	r := newReplayerWithoutCard(t, "when: has(from.card), on_rejected: compensate")
	r.Apply(flowtest.Files{"consumers/label.yaml": "{ destination: label, on: shipped, after: next, handler: go, on_rejected: compensate }"})
	r.Play("1", wording.ChangeUndone, "{ event: shipped, calls: [{ destination: label, result: rejected }] }")
	r.replay("card")
	r.Play("1", wording.ChangeUndone, "{ wait: 1s, calls: [card] }")
}

func TestReplay_SendsACallForWhichAStepHasParked(t *testing.T) {
	t.Parallel()
	r := newReplayerWithoutCard(t, "when: from.card.approved, on_rejected: park")
	r.Play("1", wording.NeedsAction, "{ event: shipped, calls: [] }")
	r.replay("card")
	r.Play("1", wording.NeedsAction, "{ wait: 1s, calls: [{ destination: card, response: { status: 200, body: { approved: true } } }] }")
}

func TestReplay_DoesNotChargeAnOrderThatAFallbackHasCharged(t *testing.T) {
	t.Parallel()
	r := newReplayer(t, flowtest.Files{
		"sources/order.yaml":     shippingSource,
		"consumers/invoice.yaml": "{ destination: invoice, on: placed, handler: go }",
	})
	r.Play("1", wording.Completed, "{ event: placed, calls: [invoice] }", "{ wait: 1h }")
	r.Apply(flowtest.Files{
		"consumers/card.yaml":    cardFile,
		"consumers/invoice.yaml": `{ destination: invoice, on: placed, when: "!has(from.card)", handler: go }`,
	})
	r.requireRefusal("card", "the condition of invoice reads it, and has been tested without it")
}

// This follows "The old provider is down during a switch" in docs/guides/changes.md.
func TestReplay_MovesWaitingOrdersToAnotherProvider(t *testing.T) {
	t.Parallel()
	r := newReplayer(t, flowtest.Files{
		"sources/order.yaml":         shippingSource,
		"consumers/old.yaml":         "{ destination: old, on: placed, handler: go }",
		"consumers/old-capture.yaml": "{ destination: old-capture, on: shipped, when: has(from.old), handler: go, on_rejected: park }",
	})
	require.NoError(t, r.Store.Operator.Pause(t.Context(), "old", 0, by))
	r.Play("1", wording.Waiting, "{ event: placed, calls: [] }", "{ event: shipped, calls: [] }", "{ wait: 1h }")
	r.Apply(flowtest.Files{
		"consumers/new.yaml":         `{ destination: new, on: placed, when: "!has(from.old)", handler: go }`,
		"consumers/new-capture.yaml": "{ destination: new-capture, on: shipped, when: has(from.new), handler: go, on_rejected: park }",
	})
	r.replay("new")
	r.replay("new-capture")
	r.Play("1", wording.Waiting, noCalls)

	r.Apply(flowtest.Files{"consumers/old.yaml": "{ destination: old, on: placed, when: false, handler: go }"})
	require.NoError(t, r.Store.Operator.ChooseConditions(t.Context(), "old", 2, saga.NewConditions, by))
	require.NoError(t, r.Store.Operator.Resume(t.Context(), "old", by))
	r.Play("1", wording.Completed, "{ wait: 1s, calls: [new, new-capture] }")
}
