package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ebbline/ebb/test/harness"
)

// fixture generates the destination files for a test. There are two layouts:
//
//	chain  shipping after inventory; billing after fraudCheck and shipping (as shipped)
//	flat   billing after fraudCheck; other dependencies are up to the test
//
// Durations are at most a tenth of the shipped ones. The exception is the call timeout, which must
// expire only when a test intends it to, even on a busy machine.
type fixture struct {
	files map[string]*file
}

// file holds the destination settings that tests vary. Zero values select the fixture's defaults.
type file struct {
	after      string
	idempotent string // default { same_response: true }, like the simulator
	timeout    string // default 20s
	attempts   int    // default 4
	maxElapsed string // default 15m
	undo       string // replaces the default undo block; two-space indent
	lookup     string // a complete YAML line
}

func chain() *fixture {
	return &fixture{map[string]*file{
		"inventory": {}, "fraudCheck": {}, "shipping": {after: "[inventory]"}, "billing": {after: "[fraudCheck, shipping]"},
	}}
}

func flat() *fixture {
	return &fixture{map[string]*file{"inventory": {}, "fraudCheck": {}, "shipping": {}, "billing": {}}}
}

// withShortLease shortens the call timeout so that a dead worker's claims expire quickly. A lease
// lasts a few seconds longer than the timeout. A busy machine can stall a process for a second or
// two, so use a shorter timeout only if the test passes when a healthy call times out.
func withShortLease(d *file) { d.timeout = "5s" }

// with changes one destination.
func (f *fixture) with(name string, change func(*file)) *fixture {
	change(f.files[name])
	return f
}

// write writes the files to a new directory and returns its path.
func (f *fixture) write(t *testing.T) string {
	t.Helper()
	return harness.WriteDestinations(t, f.texts())
}

func (f *fixture) texts() map[string]string {
	out := map[string]string{}
	for name, d := range f.files {
		out[name+".yaml"] = d.text(name)
	}
	return out
}

func (d *file) text(name string) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	or := func(v, fallback string) string {
		if v == "" {
			return fallback
		}
		return v
	}
	line("destination: %s", name)
	line("aggregate: order")
	line("on: OrderCreated")
	if d.after != "" {
		line("after: %s", d.after)
	}
	line("base_url: \"${env:%s_URL}\"", strings.ToUpper(name))
	line("auth: { bearer: \"${env:FIELD_TOKEN}\" }")
	line("idempotent: %s", or(d.idempotent, "{ same_response: true }"))
	line("timeout: %s", or(d.timeout, "20s"))
	line("result:")
	line("  - succeeded: %s", successes[name])
	line("  - rejected: status == 422")
	line(`  - unknown: status == 409 && response.code == "in_progress"`)
	attempts := d.attempts
	if attempts == 0 {
		attempts = 4
	}
	line("retry: { max_attempts: %d, max_elapsed: %s, base: 40ms, max: 200ms, retry_after: { cap: 50ms } }",
		attempts, or(d.maxElapsed, "15m"))
	if d.lookup != "" {
		line("%s", d.lookup)
	}
	if name == "billing" {
		b.WriteString(billingRoutes)
		return b.String()
	}
	b.WriteString(requests[name])
	if d.undo != "" {
		line("%s", d.undo)
		return b.String()
	}
	b.WriteString(undos[name])
	return b.String()
}

var successes = map[string]string{
	"inventory": `response.status == "reserved"`, "fraudCheck": `has(response.riskScore)`,
	"shipping": `response.status == "confirmed"`, "billing": `response.status == "success"`,
}

var requests = map[string]string{
	"inventory": `request:
  method: POST
  url: /api/inventory/reserve
  body: { orderId: "{{ event.orderId }}", shippingType: "{{ event.shippingType }}" }
`,
	"fraudCheck": `request:
  method: POST
  url: /api/fraud/check
  body: { orderId: "{{ event.orderId }}", totalAmount: "{{ event.totalAmount }}" }
`,
	"shipping": `request:
  method: POST
  url: /api/domestic-shipping
  body: { orderId: "{{ event.orderId }}", customerId: "{{ event.customerId }}" }
`,
}

// undoResult holds the rules for the simulator's responses to an undo.
const undoResult = `result: [ { succeeded: response.status == "undone" }, { rejected: status == 422 } ]`

var undos = map[string]string{
	"inventory": `undo:
  method: DELETE
  url: /api/inventory/{{ response.reservationId }}/release
  ` + undoResult + "\n",
	"fraudCheck": "undo: none\n",
	"shipping": `undo:
  method: POST
  url: /api/domestic-shipping/{{ response.shipmentId }}/cancel
  body: { shipmentId: "{{ response.shipmentId }}" }
  ` + undoResult + "\n",
}

// billingRoutes defines the fixture's two billing routes, selected by risk score.
const billingRoutes = `request:
  method: POST
  body: { orderId: "{{ event.orderId }}", amount: "{{ event.totalAmount }}", currency: "{{ event.currency }}" }
routes:
  - when: from.fraudCheck.riskScore < 70
    url: /api/billing
    undo:
      method: POST
      url: /api/billing/{{ response.transaction.id }}/refund
      body: { charge: "{{ response.transaction.id }}", amount: "{{ request.amount }}", currency: "{{ request.currency }}" }
      ` + undoResult + `
  - when: from.fraudCheck.riskScore >= 70
    url: /api/high-value-processing
    undo:
      method: POST
      url: /api/high-value-processing/{{ response.processingId }}/cancel
      body: { charge: "{{ response.processingId }}", amount: "{{ request.amount }}", currency: "{{ request.currency }}" }
      ` + undoResult + `
otherwise: park
`
