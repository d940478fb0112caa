//go:build browser

package browser

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/test/fakeapi"
)

// For each repair, an agent and a colleague open the same form. The agent submits it with a double click, and then goes
// back. The colleague's form is stale by then.
func TestRepairs_TakeEffectOnce(t *testing.T) {
	t.Parallel()
	for name, repairs := range map[string][]repair{"order": orderRepairs, "operation": operationRepairs, "pipeline": pipelineRepairs} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := startDesk(t)
			agent := openTab(t, d.API())
			colleague := openTab(t, d.API())
			agent.expect(http.StatusConflict) // for a preview that Back loads again
			colleague.expect(http.StatusConflict)

			orders := make([]string, len(repairs))
			for i, r := range repairs {
				t.Log(r.name)
				orders[i] = r.try(d, agent, colleague)
			}
			for i, r := range repairs {
				require.Equal(t, r.calls, d.ledger.Effects(orders[i]), "%s: no call comes late", r.name)
			}
		})
	}
}

// try plays the repair, and returns its order.
func (r repair) try(d desk, agent, colleague *tab) (order string) {
	order = r.cause(d)
	r.open(colleague, order)
	colleague.enterReason(r.button, "a stale form to "+r.name)
	if r.differ != nil {
		r.differ(colleague)
	}

	agent.open("/audit")
	r.open(agent, order)
	reason := "a double click to " + r.name
	agent.enterReason(r.button, reason)
	agent.submitTwice(r.button)
	require.False(d.t, agent.isRefused(), "%s: a double click: %q", r.name, agent.texts("main"))
	agent.backUntil("/audit")

	colleague.click(r.button)
	require.Equal(d.t, !r.isRepeatable, colleague.isRefused(), "%s: a stale form: %q", r.name, colleague.texts("main"))
	if !r.isRepeatable {
		colleague.click("#back")
		require.False(d.t, colleague.isRefused(), "%s: the way back: %q", r.name, colleague.texts("main"))
	}

	if r.finish != nil {
		r.finish(d)
	}
	d.awaitLedger(d.t, order, r.calls)
	d.await("ebb.operator_actions WHERE reason = $1", reason)
	d.await("ebb.operator_actions WHERE reason = $1 HAVING count(*) = count(DISTINCT (action, target))", reason)
	return order
}

// enterReason fills in the form that a button submits.
func (b *tab) enterReason(button, reason string) {
	b.t.Helper()
	b.until(fmt.Sprintf("(document.querySelector(%q).form.elements.reason.value = %q) !== ''", button, reason), "the form has a reason")
}

// isRefused reports whether the page answers a request that has failed.
func (b *tab) isRefused() bool {
	b.t.Helper()
	b.waitText("main", "")
	return run(b, chromedp.Evaluate[int](`performance.getEntriesByType("navigation")[0].responseStatus`)) != http.StatusOK
}

// backUntil presses Back until it reaches a path. Each page on the way must be the console's, and not the browser's own.
func (b *tab) backUntil(path string) {
	b.t.Helper()
	for b.url() != b.base+path {
		b.script("window.ebbLeft = true; addEventListener('pagehide', () => delete window.ebbLeft)")
		b.back()
		b.until(`!window.ebbLeft && document.readyState === "complete"`, "Back has loaded a page")
		require.NotEmpty(b.t, b.texts("#navigation"), "Back leads to %q", b.texts("body"))
	}
}

func TestRepairs_CoverEveryActionOnAnOrder(t *testing.T) {
	t.Parallel()
	document, err := os.ReadFile("../../internal/console/openapi.yaml")
	require.NoError(t, err)
	actions := regexp.MustCompile(`ActionType: { enum: \[(.+)\] }`).FindSubmatch(document)
	require.NotNil(t, actions)
	for action := range strings.SplitSeq(string(actions[1]), ", ") {
		require.True(t, slices.ContainsFunc(orderRepairs, func(r repair) bool { return r.name == action }), "%s has no repair", action)
	}
}

// A colleague answers first. The charge is sent again and is in doubt again, so the agent's answer is about an older attempt.
func TestStaleAnswer_IsRefusedAfterAnotherAttempt(t *testing.T) {
	t.Parallel()
	d := startDesk(t)
	order := d.lost()
	b := openTab(t, d.API())
	b.open(pageOf(order))
	b.choose(string(explain.NotHappened))

	d.api.InjectOnce(order, "POST "+charge, fakeapi.LoseResponse)
	d.run("saga", "record", "not-happened", order, "payments", "--reason", "not in the report", "--yes")
	d.await("ebb.steps WHERE state = 'PARKED' AND epoch > 1")

	b.expect(http.StatusConflict)
	b.click("#primary")
	b.waitText("main", "sent again since you opened the page")
	b.waitGone("#start")
	require.Equal(t, []string{reserve, charge}, d.ledger.Effects(order))
}
