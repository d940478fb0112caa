package flow_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/flow"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

var pendingHandler = flowtest.Files{
	"sources/order.yaml": orderSource,
	"consumers/pay.yaml": `destination: pay
on: placed
handler: go
find: true
poll: true
abort: true
callback: { id: response.payment.id }
pending_timeout: 30m
on_timeout: compensate
undo: { find: true, poll: true, callback: { id: response.id, result: [succeeded: response.ok] } }`,
}

func TestRun_StandsInForEveryMethodOfAHandler(t *testing.T) {
	t.Parallel()
	const (
		pending  = "status: Undone\nsteps:\n- { event: placed, calls: [{ destination: pay, result: pending }] }\n"
		canceled = pending + "- { callback: pay, calls: [{ destination: pay, call: poll }] }\n- event: canceled\n  calls:\n"
		undoing  = canceled + "  - { destination: pay, call: undo, result: pending, response: { status: 200, body: { id: r1 } } }\n"
	)
	results, err := flow.Run(t.Context(), configFor(t, testkit.DB(t), pendingHandler, flowtest.Files{
		"flows/abort.yaml": pending +
			"- { wait: 31m, calls: [{ destination: pay, call: abort }, { destination: pay, call: poll, result: rejected }] }",
		"flows/poll.yaml": undoing + "  - { destination: pay, call: undo.poll, request: { body: { id: r1 } } }",
		"flows/hook.yaml": undoing + "- callback: { destination: pay, call: undo.callback, response: { body: { id: r1, ok: true } } }",
		"flows/find.yaml": canceled + "  - { destination: pay, call: undo, result: unknown }\n  - { destination: pay, call: undo.lookup }",
	}))
	require.NoError(t, err)
	require.Zero(t, flow.CountFailed(results), flow.Report(results, false))
}

func TestRun_VariesAHandlerThatCanBePending(t *testing.T) {
	t.Parallel()
	endings := whatIf(t, pendingHandler, flowtest.Files{"flows/a.yaml": "{ steps: [{ event: placed, calls: [pay] }], status: Completed }"})
	require.Equal(t, "Undone", endings["pay is rejected"])
	require.Equal(t, "Undone, poll pay pending, abort pay, poll pay rejected", endings["pay is still pending after 30 min"])
	require.Equal(t, "Undone, abort pay, poll pay rejected", endings["canceled arrives while pay is pending"])
	require.Equal(t, "Undone, undo pay succeeded", endings["canceled follows placed"])
}

func TestValidate_RejectsCallsThatAHandlerCannotGet(t *testing.T) {
	t.Parallel()
	for want, text := range map[string]string{
		"book has no poll":      "steps: [{ event: placed, calls: [{ destination: book, call: poll }] }]",
		"cannot be pending":     "steps: [{ event: placed, calls: [{ destination: book, result: pending }] }]",
		"has no sample":         "steps: [{ callback: { destination: pay, call: undo.callback } }]",
		"not listed under only": "only: pay\nsteps: [{ event: placed, calls: [book] }]",
		`no destination "boo"`:  "only: boo\nsteps: [{ event: placed }]",
	} {
		_, err := check(t, pendingHandler, flowtest.Files{
			"consumers/book.yaml": "{ destination: book, on: placed, handler: go }",
			"flows/a.yaml":        text + "\nstatus: Completed",
		})
		require.ErrorContains(t, err, want)
	}
}
