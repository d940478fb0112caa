package consumertest_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/consumertest"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

func TestMain(m *testing.M) { testkit.Main(m) }

const paymentsFile = "consumers/payments.yaml"

// shop returns a copy of the project in testdata without its flows. It adds keys to the handler's file, and then writes files.
func shop(t *testing.T, keys string, files flowtest.Files) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/shop")))
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "flows")))
	text, err := os.ReadFile(filepath.Join(dir, paymentsFile))
	require.NoError(t, err)
	flowtest.Files{paymentsFile: string(text) + keys}.Write(t, dir)
	files.Write(t, dir)
	return dir
}

// flowsOf runs the project in dir on the tests' shared server, with one handler for all flows.
func flowsOf(t *testing.T, dir string, h consumers.Handler[Order, Charge]) consumertest.Flows {
	t.Helper()
	t.Setenv("EBB_SCRATCH_POSTGRES", testkit.DB(t))
	return consumertest.Flows{Path: dir, Setup: func(client *consumers.Client) { consumers.Add(client, "payments", h) }}
}

// placed returns a flow in which an order is placed with a card, and completes. Further steps can be appended.
func placed(card, calls string) string {
	return "status: Completed\nsteps:\n- { event: placed, payload: { card: " + card + ", cents: 500 }, calls: [" + calls + "] }\n"
}

func charged(id string) string {
	return "{ destination: payments, response: { status: 200, body: { id: " + id + " } } }"
}

const receiptFile = `{ destination: receipt, on: placed, base_url: "https://mail.example", idempotent: true, undo: none,
  result: [succeeded: status == 200], request: { url: "/receipts/{{ from.payments.id }}" } }`

func receiptFor(id string) string {
	return ", { destination: receipt, request: { url: /receipts/" + id + " }, response: { status: 200 } }"
}

func TestRunFlows_ComparesWithTheRealHandler(t *testing.T) {
	bank := NewBank()
	dir := shop(t, "redact: { body: $.card }", flowtest.Files{
		"consumers/receipt.yaml": receiptFile,
		"flows/a.yaml":           placed("visa", "payments"+receiptFor("ch_1")),
		"flows/b.yaml":           placed("visa", charged("any-charge")+receiptFor("any-charge")),
		"flows/c.yaml":           placed("visa", charged("invented")),
		"flows/d.yaml":           placed("visa", charged("any-charge")+receiptFor("any-other")),
		"flows/e.yaml":           placed("declined", "payments"),
		"flows/f.yaml":           placed("visa", "{ destination: payments, result: pending }"),
		"flows/g.yaml":           placed("visa", "payments") + "only: payments",
	})
	err := consumertest.RunFlows(t.Context(), flowsOf(t, dir, Payments{bank}))
	for _, want := range []string{
		"a.yaml: ok", "b.yaml: ok", "g.yaml: ok", "3 flows passed, 4 failed",
		"c.yaml:3: FAIL request of payments (- expected, + actual)\n    - output.id: \"invented\"\n    + output.id: \"ch_3\"",
		"- url: /receipts/any-other\n    + url: /receipts/ch_4",
		"+ result: rejected\n    card declined",
		"- result: pending\n    + result: succeeded",
	} {
		require.ErrorContains(t, err, want)
	}
	require.Equal(t, 6*500, bank.balance, "each flow has its own keys")
}

func TestRunFlows_CallsAHandlerUnderItsFormerName(t *testing.T) {
	bank := NewBank()
	flows := flowsOf(t, shop(t, "renamed_from: charge", flowtest.Files{"flows/a.yaml": placed("visa", "payments")}), nil)
	flows.Setup = func(client *consumers.Client) { consumers.Add(client, "charge", Payments{bank}) }
	require.NoError(t, consumertest.RunFlows(t.Context(), flows))
	require.Equal(t, 500, bank.balance)
}

func TestRunFlows_ReplacesAPlaceholderInALaterEvent(t *testing.T) {
	dir := shop(t, "", flowtest.Files{
		"consumers/receipt.yaml": `{ destination: receipt, on: noted, base_url: "https://mail.example", idempotent: true, undo: none,
  on_rejected: compensate, result: [succeeded: status == 200], request: { url: "/receipts/{{ event.charge }}" } }`,
		"flows/a.yaml": placed("visa", charged("any-charge")) + `- event: noted
  payload: { charge: any-charge }
  calls: [{ destination: receipt, request: { url: /receipts/ch_1 }, response: { status: 200 } }]`,
	})
	require.NoError(t, consumertest.RunFlows(t.Context(), flowsOf(t, dir, Payments{NewBank()})))
}

func TestRunFlows_FindsALostResponse(t *testing.T) {
	h := altered{Payments: Payments{NewBank()}, do: func(ctx context.Context, p Payments, c call) (Charge, error) {
		_, _ = p.Do(ctx, c)
		return Charge{}, errors.New("connection reset")
	}}
	dir := shop(t, "", flowtest.Files{
		paymentsFile:   "{ destination: payments, on: placed, handler: go, find: true, poll: true, abort: true }",
		"flows/a.yaml": placed("visa", "{ destination: payments, result: unknown }, { destination: payments, call: lookup }"),
	})
	require.NoError(t, consumertest.RunFlows(t.Context(), flowsOf(t, dir, h)))
	require.Equal(t, 500, h.bank.balance)
}

func TestRunFlows_DeliversAWebhookWithAGeneratedID(t *testing.T) {
	dir := shop(t, "", flowtest.Files{
		paymentsFile: `{ destination: payments, on: placed, handler: go, find: true, poll: true, abort: true,
  callback: { id: response.id, result: [succeeded: response.reference == key] } }`,
		"flows/a.yaml": placed("needs-approval", "{ destination: payments, result: pending, response: { status: 200, body: { id: any-id } } }") +
			"- callback: { destination: payments, id: any-id, response: { body: { id: any-id, reference: test-key } } }",
	})
	flows := flowsOf(t, dir, Payments{NewBank()})
	var calls []string
	flows.BeforeCall = func(c consumertest.ExpectedCall) { calls = append(calls, c.Kind+" "+c.Result) }
	require.NoError(t, consumertest.RunFlows(t.Context(), flows))
	require.Equal(t, []string{"request pending", "callback succeeded"}, calls)
}

func TestRunFlows_FailsAWebhookThatUndoCouldNotRead(t *testing.T) {
	dir := shop(t, "", flowtest.Files{
		paymentsFile: `{ destination: payments, on: placed, handler: go, find: true, poll: true, abort: true,
  callback: { result: [succeeded: true] } }`,
		"flows/a.yaml": placed("needs-approval", "{ destination: payments, result: pending }") +
			"- callback: { destination: payments, response: { body: { charge: ch_1 } } }",
	})
	require.ErrorContains(t, consumertest.RunFlows(t.Context(), flowsOf(t, dir, Payments{NewBank()})), "output.id is missing")
}

func TestRunFlows_ChecksWiringFirst(t *testing.T) {
	const head = "destination: payments\non: placed\nhandler: go\nfind: true\npoll: true\n"
	for want, files := range map[string]flowtest.Files{
		"input.cent is not a field":    {paymentsFile: head + "abort: true\ninput: { card: visa, cent: 5 }"},
		"the handler implements Abort": {paymentsFile: head},
		"no destination file has":      {paymentsFile: "{ destination: pay, on: placed, handler: go }"},
		"lists a call of payments":     nil,
		"chargeId is not a field": {
			"consumers/book.yaml": `{ destination: book, on: placed, handler: go, input: { id: "{{ from.payments.chargeId }}" } }`,
		},
	} {
		flows := consumertest.Flows{
			Path:  shop(t, "", files),
			Setup: func(client *consumers.Client) { consumers.Add(client, "payments", Payments{}) },
		}
		require.ErrorContains(t, consumertest.RunFlows(t.Context(), flows), want)
	}
}

func TestRunFlows_RequiresEachHandlerToBeRegisteredOrStubbed(t *testing.T) {
	dir := shop(t, "", flowtest.Files{
		"consumers/book.yaml": "{ destination: book, on: placed, handler: go }",
		"flows/a.yaml":        placed("visa", "payments, book"),
	})
	flows := flowsOf(t, dir, Payments{NewBank()})
	require.ErrorContains(t, consumertest.RunFlows(t.Context(), flows), "book has no handler")

	flows.Stubbed = []string{"book", "payments", "bok"}
	err := consumertest.RunFlows(t.Context(), flows)
	require.ErrorContains(t, err, "remove payments from Stubbed")
	require.ErrorContains(t, err, "remove bok from Stubbed")

	flows.Stubbed = []string{"book"}
	require.NoError(t, consumertest.RunFlows(t.Context(), flows))
}

func TestWhatIf_AbortsAndUndoesThroughTheRealHandler(t *testing.T) {
	dir := shop(t, "undo: { poll: true }", flowtest.Files{
		"flows/a.yaml": placed("needs-approval", "{ destination: payments, result: pending }, { destination: payments, call: poll }"),
	})
	var balances []int
	bank := NewBank()
	flows := flowsOf(t, dir, nil)
	flows.Setup = func(client *consumers.Client) {
		balances = append(balances, bank.balance)
		bank = NewBank()
		consumers.Add(client, "payments", slowRefunds{Payments{bank}})
	}
	flows.BeforeCall = func(c consumertest.ExpectedCall) {
		if c.Kind == "poll" && c.Result == "succeeded" {
			_ = bank.Approve(c.IdempotencyKey)
		}
	}
	list, err := consumertest.WhatIf(t.Context(), flows)
	require.NoError(t, err)
	require.NotContains(t, list, "not run")
	require.Contains(t, list, "If payments is rejected: Undone")
	require.Contains(t, list, "still pending after 30 min: Undone\n  abort payments  Abort {\"id\":\"ch_1\"}")
	require.Contains(t, list, "If canceled follows placed: Undone")
	require.Contains(t, list, `PollUndo {"id":"re_1"}`)
	require.Contains(t, list, "the undo of payments is rejected: Needs action")
	require.Equal(t, 500, bank.balance, "the last variation's undo did not reach the bank")
	require.Subset(t, []int{0, 500}, balances)
}

func TestWhatIf_ShowsAnUndoThatNeverSucceeds(t *testing.T) {
	h := altered{
		do: func(_ context.Context, _ Payments, c call) (Charge, error) {
			return Charge{ID: "ch_" + c.IdempotencyKey}, nil
		},
		undo: func(context.Context, Payments, call) error {
			return consumers.Unavailable(errors.New("not implemented"))
		},
	}
	dir := shop(t, "", flowtest.Files{"flows/a.yaml": placed("visa", charged("ch_test-key"))})
	list, err := consumertest.WhatIf(t.Context(), flowsOf(t, dir, h))
	require.NoError(t, err)
	require.Contains(t, list, "If canceled follows placed: Waiting")
	require.NotRegexp(t, `ch_[0-9a-f]{8}`, list, "random keys would change the list on every run")
}
