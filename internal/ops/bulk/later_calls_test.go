package bulk

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

const (
	holdFile = "{ destination: hold, on: placed, handler: go, idempotent: true }"
	// manyOrders is more than an operation lets fail before it stops.
	manyOrders = 5
)

// newHoldShop returns a shop whose orders get a hold, which their shipment releases through another destination.
func newHoldShop(t *testing.T, hold string) replayer {
	return newReplayer(t, flowtest.Files{
		"sources/order.yaml":     shippingSource,
		"consumers/hold.yaml":    hold,
		"consumers/release.yaml": "{ destination: release, on: shipped, handler: go, undo: none, on_rejected: park }",
	})
}

const (
	holdPlaced   = "{ event: placed, calls: [hold] }"
	holdReleased = "{ event: shipped, calls: [release] }"
)

func (r replayer) playAll(want wording.Status, steps ...string) {
	r.t.Helper()
	for n := range manyOrders {
		r.Play(strconv.Itoa(n), want, steps...)
	}
}

// run runs an operation to its end, and returns its plan.
func (r replayer) run(s Selection) Plan {
	r.t.Helper()
	s.Since = dryrun.StartTime
	plan, err := Preview(r.t.Context(), r.StatusConfig, s, 0, noBackfill)
	require.NoError(r.t, err)
	_, err = Start(r.t.Context(), r.Pool, plan.ID, by)
	require.NoError(r.t, err)
	runUntilIdle(r.t, r.runner)
	return plan
}

// onlyProblem returns the one cause for which orders need action.
func (r replayer) onlyProblem() inspect.Finding {
	r.t.Helper()
	causes, err := inspect.StoppedCauses(r.t.Context(), r.StatusConfig)
	require.NoError(r.t, err)
	require.Len(r.t, causes, 1)
	require.EqualValues(r.t, manyOrders, causes[0].Impact.Aggregates)
	return causes[0]
}

var (
	atHold     = inspect.Filter{Destination: "hold"}
	laterCalls = inspect.Filter{Code: saga.ReasonLaterCalls}
	skipAll    = Selection{Action: Resolve, Resolution: resolve.Request{Action: explain.Skip}, Filter: laterCalls}
)

func TestResend_AsksAboutOrdersWithLaterCalls(t *testing.T) {
	t.Parallel()
	r := newHoldShop(t, holdFile)
	r.playAll(wording.Completed, holdPlaced, holdReleased)

	plan := r.run(Selection{Action: Resend, Filter: atHold})
	const reason = "it will need action, because a later event may have replaced or reversed the call, at release"
	require.Equal(t, []PlannedSteps{{Destination: "hold", Effect: Manual, Reason: reason, Steps: manyOrders}}, plan.Steps)
	r.playAll(wording.NeedsAction, noCalls)

	problem := r.onlyProblem()
	require.Equal(t, "May no longer be needed", problem.Headline.Title)
	require.Contains(t, problem.Headline.Detail, "release")
	require.Equal(t, "Does the order still need the call of its placed event?", problem.Fix.Choice.Question)
	require.Contains(t, problem.Fix.String(), "ebb saga skip --destination hold --direction do --step PARKED --code later_calls")
	require.Contains(t, problem.Fix.String(), "ebb saga retry --destination hold --direction do --step PARKED --code later_calls")

	rows, err := Questions(t.Context(), r.StatusConfig, atHold)
	require.NoError(t, err)
	require.Empty(t, rows, "whether the provider has the call is not the question")
	unnamed, err := Preview(t.Context(), r.StatusConfig, Selection{Action: Retry, Filter: atHold}, 0, noBackfill)
	require.NoError(t, err)
	require.Zero(t, unnamed.Items, "a retry after an outage is no answer")

	r.run(skipAll)
	r.playAll(wording.Completed, noCalls)
}

func TestResend_ContinuesInBulkIfTheCallsAreNeeded(t *testing.T) {
	t.Parallel()
	r := newHoldShop(t, "{ destination: hold, on: placed, handler: go }")
	r.playAll(wording.Completed, holdPlaced, holdReleased)
	r.run(Selection{Action: Resend, Filter: atHold})

	plan := r.run(Selection{Action: Retry, Filter: laterCalls})
	require.Equal(t, []PlannedSteps{{Destination: "hold", Effect: Manual, Reason: reasonUnsafeResend, Steps: manyOrders}}, plan.Steps)
	require.Equal(t, "Outcome unknown", r.onlyProblem().Headline.Title)
}

func TestRedo_AsksAboutOrdersWithLaterCalls(t *testing.T) {
	t.Parallel()
	r := newHoldShop(t, holdFile)
	r.playAll(wording.Completed, holdPlaced, holdReleased)

	plan := r.run(Selection{Action: Redo, Filter: atHold})
	require.Equal(t, Manual, plan.Steps[0].Effect)
	require.Equal(t, "May no longer be needed", r.onlyProblem().Headline.Title)

	r.run(skipAll)
	r.playAll(wording.Completed, noCalls)
}

func TestRedo_SkipsACallWithoutUndo(t *testing.T) {
	t.Parallel()
	r := newHoldShop(t, holdFile)
	r.Play("1", wording.Completed, holdPlaced, holdReleased)

	redo := Selection{Action: Redo, Filter: inspect.Filter{Destination: "release", Since: dryrun.StartTime}}
	plan, err := Preview(t.Context(), r.StatusConfig, redo, 0, noBackfill)
	require.NoError(t, err)
	require.Equal(t, []PlannedSteps{{Destination: "release", Effect: Skip, Reason: saga.ErrRedoWithoutUndo.Error(), Steps: 1}}, plan.Steps)
}

func TestRedo_PlanWarnsThatANoticeIsSentTwice(t *testing.T) {
	t.Parallel()
	r := newReplayer(t, mailProject)
	r.Play("1", wording.Completed, "{ event: placed, "+mailSent+" }")
	r.Apply(flowtest.Files{"consumers/mail.yaml": mailProject["consumers/mail.yaml"] + "\n# corrected\n"})

	plan := r.run(Selection{Action: Redo, Filter: inspect.Filter{Destination: "mail"}})
	require.Equal(t, []PlannedSteps{{Destination: "mail", Effect: Repeat, Steps: 1}}, plan.Steps)
	require.Contains(t, plan.Summary, "1 cannot be undone and will take effect twice")
}
