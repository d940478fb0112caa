package flow_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/flow"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// The flow has two attempts, and the second has an ID that no sample has. Its refund has no samples, and the wrong unique_by.
func TestRun_VariationsKeepTheIDsOfTheFlow(t *testing.T) {
	t.Parallel()
	cfg := configFor(t, testkit.DB(t), payment, flowtest.Files{
		"sources/order.yaml": `aggregate: order
outbox: { table: public.outbox }
created_by: placed
canceled_by: canceled
unique_by: { placed: $.attempt.id, canceled: $.attempt.id, returned: id }`,
		"consumers/refund.yaml": `destination: refund
on: returned
on_rejected: compensate
base_url: https://pay.example
idempotent: true
request: { url: /refunds }
result: [succeeded: status == 200]
undo: none`,
		"flows/second-card.yaml": `steps:
  - { event: placed, payload: { attempt: { id: 1 }, total: 5 }, calls: [pay] }
  - { event: canceled, payload: { attempt: { id: 1 } }, calls: [{ destination: pay, call: undo }] }
  - event: placed
    payload: { attempt: { id: 2 }, total: 5 }
    calls: [{ destination: pay, response: { status: 200, body: { id: second, state: paid } } }]
  - { event: returned, calls: [{ destination: refund, response: { status: 200, body: { id: r1 } } }] }
status: Completed`,
	})
	cfg.WhatIf = true
	results, err := flow.Run(t.Context(), cfg)
	require.NoError(t, err)
	require.Nil(t, results[0].Failure)
	variations := map[string]flow.Variation{}
	for _, v := range results[0].Variations {
		variations[v.If] = v
	}

	require.Equal(t, "$.attempt.id", results[0].Cancels[0].Attempt)
	for _, title := range []string{"canceled follows placed #2", "canceled arrives while pay #2 is pending"} {
		v := variations[title]
		require.NotEmpty(t, v.Calls, title)
		require.Equal(t, "Undone", v.Ending.Title(), title)
		for _, call := range v.Calls {
			require.Contains(t, call.Request.URL, "second", title)
		}
	}

	repeated := variations["returned is written again"]
	require.Empty(t, repeated.NotRun)
	require.EqualExportedValues(t,
		[]flow.Effect{{Destination: "pay", Record: "second"}, {Destination: "refund", Record: "r1", Twice: true}}, repeated.Ending.Effects)
}

// renewals is a project that charges for every renewal.
var renewals = flowtest.Files{
	"sources/order.yaml":    "{ aggregate: order, topic: orders, created_by: placed, unique_by: { placed: once, renewed: id } }",
	"consumers/open.yaml":   "{ destination: open, on: placed, handler: go, idempotent: true }",
	"consumers/charge.yaml": "{ destination: charge, on: renewed, on_rejected: compensate, handler: go, idempotent: true }",
}

// cancelableRenewals is a source for renewals that also has a cancel.
var cancelableRenewals = strings.Replace(orderSource, "unique_by: {", "unique_by: { renewed: id,", 1)

func TestRun_MarksOnlyTheEffectOfARepeatedEvent(t *testing.T) {
	t.Parallel()
	const renewed = "{ event: renewed, calls: [{ destination: charge, response: { status: 200, body: { id: c1 } } }] }"
	cfg := configFor(t, testkit.DB(t), renewals,
		flowtest.Files{"flows/a.yaml": "{ steps: [{ event: placed, calls: [open] }, " + renewed + ", " + renewed + "], status: Completed }"})
	cfg.WhatIf = true
	results, err := flow.Run(t.Context(), cfg)
	require.NoError(t, err)
	twice := map[string][]bool{}
	for _, v := range results[0].Variations {
		for _, effect := range v.Ending.Effects {
			twice[v.If] = append(twice[v.If], effect.Twice)
		}
	}
	require.Equal(t, []bool{false, false, false}, twice["placed is written again"])
	require.Equal(t, []bool{false, false, true}, twice["renewed #2 is written again"])
}

func TestRun_PlaysLaterEventsAfterACancelOrABlockedCall(t *testing.T) {
	t.Parallel()
	endings := whatIf(t, renewals, flowtest.Files{
		"sources/order.yaml":  cancelableRenewals,
		"consumers/mail.yaml": "{ destination: mail, on: noted, handler: go, idempotent: true, on_rejected: ignore, undo: none }",
		"flows/a.yaml":        "{ steps: [{ event: placed, calls: [open] }, { wait: 1d }, { event: noted, calls: [mail] }], status: Completed }",
	})
	require.Equal(t, "Undone, undo open succeeded", endings["canceled follows placed"])
	require.Equal(t, "Undone, request mail succeeded", endings["canceled follows placed, and the service still writes noted"])
	require.Equal(t, "Needs action, request mail succeeded", endings["noted arrives while open is blocked"], "mail does not depend on open")
	require.Equal(t, "Needs action", endings["canceled follows placed, and the undo of open is rejected"])
	require.NotContains(t, endings, "canceled follows noted, and the undo of open is rejected")
}

func TestPlay_FailsAWaitBeyondRetention(t *testing.T) {
	t.Parallel()
	const renewed = "{ event: renewed, calls: [charge] }"
	for name, c := range map[string]struct{ keys, steps, want string }{
		"a year":             {steps: "{ wait: 365d }", want: "idle for 365 days, but Ebb may delete it after 90 days"},
		"two waits":          {steps: "{ wait: 60d }, { event: viewed }, { wait: 60d }", want: "idle for 120 days"},
		"activity between":   {steps: "{ wait: 60d }, " + renewed + ", { wait: 60d }"},
		"a longer retention": {keys: "retention: 400d", steps: "{ wait: 365d }"},
		"beyond that":        {keys: "retention: 100d", steps: "{ wait: 101d }", want: "after 100 days"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := configFor(t, testkit.DB(t, flow.Migrate), renewals, flowtest.Files{
				"sources/order.yaml": cancelableRenewals + "\nignore: viewed\n" + c.keys,
				"flows/a.yaml":       "{ steps: [{ event: placed, calls: [open] }, " + c.steps + ", " + renewed + "], status: Completed }",
			})
			engine, err := flow.Open(t.Context(), cfg.DSN, cfg.Project)
			require.NoError(t, err)
			defer engine.Close()
			result, err := engine.Play(t.Context(), cfg.Flows[0])
			require.NoError(t, err)
			if c.want == "" {
				require.Nil(t, result.Failure)
				return
			}
			require.NotNil(t, result.Failure)
			require.Contains(t, result.Failure.Note, c.want)
		})
	}
}

func TestRun_CancelsTheFinishedOrder(t *testing.T) {
	t.Parallel()
	endings := whatIf(t, renewals, flowtest.Files{
		"sources/order.yaml":  cancelableRenewals,
		"consumers/open.yaml": "{ destination: open, on: placed, handler: go, idempotent: true, poll: true, callback: { id: response.id } }",
		"flows/a.yaml": `steps:
  - { event: placed, calls: [{ destination: open, result: pending }] }
  - { callback: open, calls: [{ destination: open, call: poll }] }
status: Completed`,
	})
	require.Equal(t, "Undone, undo open succeeded", endings["canceled follows the last step"])
}
