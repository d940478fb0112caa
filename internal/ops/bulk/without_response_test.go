package bulk

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// callFile returns the file of a destination that has no lookup, with further keys.
func callFile(name, keys string) string {
	return "{ destination: " + name + ", base_url: 'https://api.example.com', request: { url: /calls }, " +
		"result: [{ succeeded: has(response.id) }], undo: none, " + keys + " }"
}

// callTo returns a flow step in which the destination is called, and answers with a body.
func callTo(step, destination, response string) string {
	return "{ " + step + ", calls: [{ destination: " + destination + ", " + response + " }] }"
}

const (
	withID      = "response: { status: 200, body: { id: c_1 } }"
	unexplained = "response: { status: 200, body: {} }, result: parked"
)

// latestSaga returns the saga of order 1's latest event.
func (r replayer) latestSaga() sagastore.SagaView {
	r.t.Helper()
	sagas, err := r.Store.Views.SagasOf(r.t.Context(), sagastore.Key{Type: "order", ID: "1"})
	require.NoError(r.t, err)
	return sagas[len(sagas)-1]
}

// decide previews and applies an action on the latest event of order 1.
func (r replayer) decide(request resolve.Request) {
	r.t.Helper()
	d := Decision{Saga: r.latestSaga().ID, Request: request}
	plan, err := d.Preview(r.t.Context(), r.StatusConfig)
	require.NoError(r.t, err)
	require.NoError(r.t, d.Apply(r.t.Context(), r.StatusConfig, plan.ID, by))
	runUntilIdle(r.t, r.runner)
}

// requireAdvice requires `ebb why` to offer a command for order 1, and returns the case in which it applies.
func (r replayer) requireAdvice(command ...string) string {
	r.t.Helper()
	why, err := inspect.Why(r.t.Context(), r.StatusConfig, "order/1")
	require.NoError(r.t, err)
	answers := why.Next.Choice.Answers
	i := slices.IndexFunc(answers, func(a suggest.Answer) bool {
		return len(a.Args) >= len(command) && slices.Equal(a.Args[:len(command)], command)
	})
	require.GreaterOrEqual(r.t, i, 0, "%s", why.Next)
	return answers[i].If
}

// newOrderWithoutResponse places order 1, and records its call to old without a response. The destination next has
// further keys.
func newOrderWithoutResponse(t *testing.T, nextKeys string) replayer {
	t.Helper()
	r := newReplayer(t, flowtest.Files{
		"sources/order.yaml":  shippingSource,
		"consumers/old.yaml":  callFile("old", "on: placed"),
		"consumers/next.yaml": callFile("next", nextKeys),
	})
	r.Play("1", wording.NeedsAction, callTo("event: placed", "old", unexplained))
	r.decide(resolve.Request{Action: explain.Happened, Destination: "old", WithoutResponse: true})
	return r
}

func TestWithoutResponse_SecondProviderDoesNotCharge(t *testing.T) {
	t.Parallel()
	r := newOrderWithoutResponse(t, "on: placed, when: '!has(from.old)'")
	r.Play("1", wording.NeedsAction, noCalls)
	next := r.latestSaga().Step("next", saga.Do)
	require.Equal(t, saga.ReasonMissingResponse, next.Code)
	require.Regexp(t, `from.old: its call for placed succeeded.* whether the condition !has\(from.old\) is true`, next.Reason)

	r.decide(resolve.Request{Action: explain.Retry, Destination: "next"})
	r.Play("1", wording.NeedsAction, noCalls)

	require.Contains(t, r.requireAdvice("saga", "skip", "order/1", "next"), "as no longer needed")
	r.decide(resolve.Request{Action: explain.Skip, Destination: "next"})
	r.Play("1", wording.PartlyCompleted, noCalls)

	r.requireAdvice("saga", "record", "not-needed", "order/1", "next")
	r.decide(resolve.Request{Action: explain.NotNeeded, Destination: "next"})
	r.Play("1", wording.Completed, noCalls)
}

func TestWithoutResponse_NeededCallIsNotSkipped(t *testing.T) {
	t.Parallel()
	const keys = "on: placed, when: has(from.old)"
	t.Run("made by hand", func(t *testing.T) {
		t.Parallel()
		r := newOrderWithoutResponse(t, keys)
		r.Play("1", wording.NeedsAction, noCalls)
		r.requireAdvice("saga", "record", "manual", "order/1", "next")
		r.decide(resolve.Request{Action: explain.Manual, Destination: "next", Reference: "ticket 7", WithoutResponse: true})
		r.Play("1", wording.Completed, noCalls)
	})
	t.Run("sent by a corrected file", func(t *testing.T) {
		t.Parallel()
		r := newOrderWithoutResponse(t, keys)
		r.Play("1", wording.NeedsAction, noCalls)
		r.requireAdvice("saga", "retry", "order/1")
		r.Apply(flowtest.Files{"consumers/next.yaml": callFile("next", "on: placed, after: old")})
		r.decide(resolve.Request{Action: explain.Retry, Destination: "next"})
		r.Play("1", wording.Completed, callTo("wait: 1s", "next", withID))
	})
}

func TestWithoutResponse_StepThatReadsNothingRuns(t *testing.T) {
	t.Parallel()
	r := newOrderWithoutResponse(t, "on: placed, after: old")
	r.Play("1", wording.Completed, callTo("wait: 1s", "next", withID))
}
