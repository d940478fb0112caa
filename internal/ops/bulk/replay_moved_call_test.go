package bulk

import (
	"testing"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// This follows examples/move-a-call. The charge moves to the earlier event, which is then replayed.
func TestReplay_ChargesEachOrderOnceAfterAMove(t *testing.T) {
	t.Parallel()
	r := newReplayer(t, flowtest.Files{
		"sources/order.yaml":     shippingSource,
		"consumers/stock.yaml":   "{ destination: stock, on: placed, handler: go }",
		"consumers/postpay.yaml": "{ destination: postpay, on: shipped, handler: go, on_rejected: park }",
	})
	r.Play("shipped", wording.Completed, "{ event: placed, calls: [stock] }", "{ event: shipped, calls: [postpay] }")
	r.Play("open", wording.Completed, "{ event: placed, calls: [stock] }", "{ wait: 1h }")
	r.Apply(flowtest.Files{
		"consumers/prepay.yaml":  "{ destination: prepay, on: placed, when: true, handler: go }",
		"consumers/postpay.yaml": `{ destination: postpay, on: shipped, when: "!has(from.prepay)", handler: go, on_rejected: park }`,
	})

	r.replay("prepay")
	r.Play("open", wording.Completed, "{ wait: 1s, calls: [prepay] }", "{ event: shipped, calls: [] }")
	r.Play("shipped", wording.Completed, noCalls)
}
