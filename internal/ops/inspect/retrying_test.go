package inspect_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// forbidRefund plays an order whose refund the credential does not allow.
func (in incident) forbidRefund(order string) {
	in.Helper()
	in.Play(order, wording.Waiting, event("placed", charge), event("canceled", call("pay", "undo", 403, "")))
}

// report returns the message and the fix of each finding, one finding per line.
func (in incident) report() string {
	in.Helper()
	var lines []string
	for _, f := range in.findings() {
		lines = append(lines, f.Message+" "+f.Fix.String())
	}
	return strings.Join(lines, "\n")
}

// failQuery ends the next due poll or lookup with an HTTP status that tells nothing about the call.
func (in incident) failQuery(status int) {
	in.Helper()
	claimed := in.claim()
	require.True(in, claimed.LookingUp)
	errs, err := in.Store.Steps.Record(in.Context(), []sagastore.AttemptResult{{
		Claimed: claimed, Worker: "w", Exchange: sagastore.Exchange{Sent: true, Status: status},
		Result: saga.Result{Outcome: saga.OutcomeUnknown, Code: saga.ReasonHTTPStatus},
	}})
	require.NoError(in, err)
	require.NoError(in, errs[0])
}

func TestStatus_ChargesDoNotClearFailingRefunds(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.forbidRefund("stuck")
	in.complete("paid")
	in.write("queued", "placed")

	require.Equal(t, []string{"1 Credentials rejected. pay returned 403 Forbidden."}, in.problems())
	require.Equal(t, "Queued", in.sagas("queued")[0].Headline.Title)
	states, err := inspect.DestinationStates(t.Context(), in.StatusConfig)
	require.NoError(t, err)
	require.EqualValues(t, 2, states[0].Waiting)
}

func TestStatus_NamesEveryErrorThatLastsFiveMinutes(t *testing.T) {
	t.Parallel()
	unreachable := saga.Result{Outcome: saga.OutcomeNotSent, Code: saga.ReasonUnreachable}
	for name, tt := range map[string]struct {
		history func(incident)
		want    []string // one for each finding
	}{
		"other charges succeed": {func(in incident) {
			in.throttle(1)
			in.complete("a")
			require.Empty(in, in.findings(), "a brief failure is no problem")
		}, []string{"Retrying. pay returned 429"}},

		"other refunds succeed": {func(in incident) {
			in.forbidRefund("a")
			in.Play("b", wording.Undone, event("placed", charge), event("canceled", refund))
		}, []string{"Retrying. pay returned 403"}},

		"the retry is late": {func(in incident) {
			in.throttle(1)
			in.complete("a")
			in.Wait(2 * time.Hour)
		}, []string{"Retrying. pay returned 429"}},

		"other calls are late": {func(in incident) {
			in.throttle(1)
			in.complete("a")
			in.write("b", "placed")
			in.Wait(time.Minute)
		}, []string{"Retrying. pay returned 429", "Queued"}},

		"the directions have different errors": {func(in incident) {
			in.complete("a")
			in.write("b", "placed")
			in.finishCall(unreachable)
			in.Play("a", wording.Waiting, event("canceled", call("pay", "undo", 403, "")))
		}, []string{"Credentials rejected. pay returned 403", "Retrying. pay could not be reached"}},

		"all have the same error": {func(in incident) {
			in.throttle(5)
		}, []string{"Rate limited. pay returned 429"}},

		"the destination is paused": {func(in incident) {
			in.forbidRefund("a")
			require.NoError(in, in.Store.Operator.Pause(in.Context(), "pay", 0, by))
		}, []string{"before the pause, requests failed with 403"}},

		"a poll fails": {func(in incident) {
			in.write("a", "placed")
			in.finishCall(saga.Result{Outcome: saga.OutcomePending})
			in.Wait(90 * time.Minute)
			in.failQuery(500)
		}, []string{"Checking the outcome. pay returned 500"}},

		"a handler panics": {func(in incident) {
			in.write("a", "placed")
			in.finishCall(saga.Result{Outcome: saga.OutcomeUnknown, Outage: true, Code: saga.ReasonHandlerPanicked, Reason: "panic: nil map"})
			require.Contains(in, in.report(), "(panic: nil map) fix the bug")
		}, []string{"Handler panicked. The Go handler pay has a bug"}},

		"a lookup fails": {func(in incident) {
			in.Apply(destinationFile("pay", "lookup: { url: '/calls/{{ key }}', result: [succeeded: response.ok, not_found: status == 404] }"))
			in.Play("a", wording.Waiting, event("placed", call("pay", "request", 418, "")))
			in.Wait(90 * time.Minute)
			in.failQuery(403)
		}, []string{"the lookup fails with 403"}},

		"a lookup fails before a pause": {func(in incident) {
			in.Apply(destinationFile("pay", "lookup: { url: '/calls/{{ key }}', result: [succeeded: response.ok, not_found: status == 404] }"))
			in.Play("a", wording.Waiting, event("placed", call("pay", "request", 418, "")))
			in.Wait(90 * time.Minute)
			in.failQuery(403)
			require.NoError(in, in.Store.Operator.Pause(in.Context(), "pay", 0, by))
		}, []string{"before the pause, requests failed with 403 and 418"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := newIncident(t)
			tt.history(in)
			in.Wait(5 * time.Minute)

			report := in.report()
			require.Len(t, in.problems(), len(tt.want), report)
			require.NotContains(t, report, "concurrency")
			for _, want := range tt.want {
				require.Contains(t, report, want)
			}

			require.NoError(t, in.Advance(t.Context(), 2*time.Hour))
			require.Contains(t, in.report(), tt.want[0], "no service is running")
		})
	}
}

func TestStatus_NamesFailingAbortWhilePollsWork(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.Apply(destinationFile("pay", `abort: { method: POST, url: "/calls/{{ response.id }}/cancel" },
		poll: { url: "/calls/{{ response.id }}", result: [succeeded: has(response.paid), pending: has(response.id)] }`))
	in.write("a", "placed")
	in.finishCall(saga.Result{Outcome: saga.OutcomePending, Abort: saga.AbortDue})
	in.write("a", "canceled")
	in.finishCall(saga.Result{Outcome: saga.OutcomeAbort, Code: saga.ReasonAbortFailed, Status: 403, CodeArg: "Forbidden"})
	in.finishCall(saga.Result{Outcome: saga.OutcomePending, Abort: saga.AbortDue})
	require.Empty(t, in.findings(), "a brief failure is no problem")

	in.Wait(5 * time.Minute)
	require.Equal(t, []string{"1 Abort failing. pay returned 403 Forbidden."}, in.problems())
	require.Equal(t, "Abort failing", in.sagas("a")[0].FindStep("pay", saga.Do).Headline.Title)

	in.Wait(time.Hour)
	in.finishCall(saga.Result{Outcome: saga.OutcomeAbort})
	require.Empty(t, in.findings())
}

func TestStatus_NamesRefundThatFindsNothing(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	loseCharge := func(order string) {
		in.Play(order, wording.Waiting, event("placed", charge), event("canceled", call("pay", "undo", 404, "")))
	}
	loseCharge("a")
	in.complete("paid")
	in.Wait(time.Minute)
	require.Equal(t, []string{"1 Refund finds nothing to undo. pay returned 404 Not Found."}, in.problems())
	const manual = "ebb saga record manual order/a pay undo"
	require.Contains(t, in.report(), manual)
	require.Contains(t, in.sagas("a")[0].Next.String(), manual)

	for _, order := range []string{"b", "c", "d", "e"} {
		loseCharge(order)
	}
	require.Equal(t, []string{"5 Misconfigured. pay returned 404 Not Found."}, in.problems())
}

func TestStatus_OffersToGiveUpOnUnexplainedResponse(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.Play("a", wording.NeedsAction, event("placed", call("pay", "request", 418, "")))
	require.Contains(t, in.report(), "you give up on it but keep the order, run `ebb saga skip order/a pay")
}
