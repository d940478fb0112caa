package flow_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/flow"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// handlerFile returns the file of a Go handler, which needs no samples.
func handlerFile(name, keys string) flowtest.Files {
	return flowtest.Files{"consumers/" + name + ".yaml": "destination: " + name + "\nhandler: go\nidempotent: true\nundo: none\n" + keys}
}

func TestRun_WaitsForDelays(t *testing.T) {
	t.Parallel()
	placedFor := func(at, calls string) string {
		return fmt.Sprintf("{ event: placed, payload: { total: 5, at: %q }, calls: [%s] }", at, calls)
	}
	const day730 = "2028-01-01T01:00:00+01:00"
	placed := placedFor(day730, "pay")
	tests := []struct{ name, steps, status, want string }{
		{"asleep", placed, "Waiting", "ok, Waiting\n  delayed: pack until 2026-01-04T00:00:00Z\n  delayed: mail until 2028-01-01T00:00:00Z"},
		{"to the second", placed + ", { wait: 71h59m59s }, { wait: 1s, calls: [pack] }", "Waiting", ": ok"},
		{"listed without a wait", placedFor(day730, "pay, pack"), "Waiting", "the call was not made"},
		{"listed too early", placed + ", { wait: 71h, calls: [pack] }", "Waiting", "the call was not made"},
		{"not listed", placed + ", { wait: 10d }", "Waiting", " at 2026-01-04T00:00:00Z"},
		{"canceled", placed + ", { wait: 1d }, { event: canceled, calls: [{ destination: pay, call: undo }] }, { wait: 9d }", "Undone", ": ok"},
		{"a sleep is not idle", placed + ", { wait: 400d, calls: [pack] }, { wait: 420d, calls: [mail] }", "Completed", ": ok"},
		{"the time after it is", placed + ", { wait: 790d, calls: [pack, mail] }, { wait: 60d }", "Completed", "idle for 120 days"},
		{"a retry on waking", placed + ", { wait: 730d, calls: [{ destination: pack, result: retry }, pack, mail] }", "Completed", ": ok"},
		{"a past time", placedFor("2025-01-01T00:00:00Z", "pay, mail"), "Waiting", ": ok"},
		{"no zone", placedFor("2028-01-01T00:00:00", "pay, { destination: mail, result: parked, reason: zone }"), "Needs action", ": ok"},
		{
			"a rejection stops a later call",
			placedFor("2026-01-05T00:00:00Z", "pay") +
				", { wait: 9d, calls: [{ destination: pack, result: rejected }, { destination: pay, call: undo }] }",
			"Undone", ": ok",
		},
		{
			"so does a timeout",
			placedFor(day730, "{ destination: pay, result: pending }") +
				", { wait: 9d, calls: [{ destination: pay, call: abort }, { destination: pay, call: poll, result: rejected }] }",
			"Undone", ": ok",
		},
	}
	flows := flowtest.Files{}
	for i, tt := range tests {
		flows[fmt.Sprintf("flows/%02d.yaml", i)] = "steps: [" + tt.steps + "]\nstatus: " + tt.status
	}
	pack := handlerFile("pack", "on: placed\ndelay: 3d")
	mail := handlerFile("mail", "on: placed\ndelay: $.at")

	results, err := flow.Run(t.Context(), configFor(t, testkit.DB(t), payment, pack, mail, flows))
	require.NoError(t, err)
	for i, tt := range tests {
		assert.Contains(t, strings.Join(flow.Report(results[i:i+1], false), "\n"), tt.want, tt.name)
	}
}

func TestRun_VariesADelay(t *testing.T) {
	t.Parallel()
	endings := whatIf(t,
		handlerFile("pack", "on: placed\ndelay: 1h\npivot: true"),
		handlerFile("survey", "on: shipped\ndelay: 200d\non_rejected: ignore"),
		flowtest.Files{
			"sources/order.yaml": orderSource + "\ncancel_after_pivot: keep",
			"flows/a.yaml":       "{ steps: [{ event: placed }, { wait: 1h, calls: [pack] }, { event: shipped }], status: Waiting }",
		})
	for title, want := range map[string]string{
		"canceled follows placed":                  "Undone",
		"pack is rejected":                         "Undone",
		"shipped arrives during the delay of pack": "Completed, request pack succeeded, request survey succeeded",
		"canceled follows the delay of pack":       "Completed",
		"canceled follows shipped":                 "Completed, request survey succeeded",
		"placed is written again":                  "Waiting",
		"shipped is written again":                 "Completed, request survey succeeded, request survey succeeded",
	} {
		assert.Equal(t, want, endings[title], title)
	}
}

func TestRun_BeginsAVariationWhereTheDelayEnds(t *testing.T) {
	t.Parallel()
	endings := whatIf(t, payment, flowtest.Files{
		"consumers/pay.yaml": polledPayment + "delay: 1h",
		"flows/a.yaml":       "{ steps: [{ event: placed, payload: { total: 5 } }, { wait: 9d, calls: [pay] }], status: Completed }",
	})
	require.Equal(t, "Undone, abort pay, poll pay rejected", endings["canceled arrives while pay is pending"])
}
