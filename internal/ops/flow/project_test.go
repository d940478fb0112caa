package flow_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit/flowtest"
)

func TestValidate_ExplainsMistakes(t *testing.T) {
	t.Parallel()
	for step, want := range map[string]string{
		"{ event: plased }":                                                `2:5: no file mentions the event "plased" (did you mean "placed"?)`,
		"{ event: placed, calls: [pai] }":                                  `source order has no destination "pai" (did you mean "pay"?)`,
		"{ event: placed, calls: pay }":                                    "steps[0].calls must be a list",
		"{ event: placed, calls: [{ call: undo }] }":                       "steps[0].calls[0].destination is required",
		"{ event: placed, calls: [{ destination: pay, call: lookup }] }":   "pay has no lookup",
		"{ event: placed, calls: [{ destination: pay, call: callback }] }": "steps[0].calls[0].call cannot be",
		"{ event: placed, calls: [{ destination: pay, result: retry }] }":  "pay.test.yaml needs a case with { call: request,",
		"{ wait: 1h, calls: [{ call: abort, result: rejected }] }":         "an abort has no result",
		"{ callback: pay }":                                                "pay has no callback",
		"{ event: placed, wait: 1h }":                                      "must have exactly one of event, callback and wait",
		"{ calls: [pay] }":                                                 "must have exactly one of event, callback and wait",
		"{ wait: 1h, payload: {} }":                                        "payload applies only to an event",
		"{ wait: 30 }":                                                     "steps[0].wait",
		"{ event: placed, payload: [] }":                                   "steps[0].payload must be a mapping",
	} {
		_, err := check(t, payment, flowtest.Files{"flows/a.yaml": "steps:\n- " + step + "\nstatus: Completed"})
		require.ErrorContains(t, err, want, step)
	}
}

func TestValidate_RequiresAStatusAndOneSource(t *testing.T) {
	t.Parallel()
	twoSources := flowtest.Files{
		"sources/order.yaml": orderSource,
		"sources/trip.yaml":  strings.ReplaceAll(orderSource, "order", "trip"),
		"consumers/pay.yaml": polledPayment + "aggregate: order",
	}
	for keys, want := range map[string]string{
		"aggregate: order":                    "status is required",
		"aggregate: order\nstatus: COMPLETED": "Completed",
		"status: Completed":                   "aggregate is required, because the project has several sources",
		"aggregate: orders\nstatus: Undone":   `unknown aggregate "orders" (did you mean "order"?)`,
		"aggregate: trip\nstatus: Undone":     `source trip has no destination "pay"`,
	} {
		_, err := check(t, twoSources, flowtest.Files{"flows/a.yaml": keys + "\nsteps: [{ event: placed, calls: [pay] }]"})
		require.ErrorContains(t, err, want, keys)
	}
}

func TestValidate_RejectsWhatWouldBeIgnored(t *testing.T) {
	t.Parallel()
	_, err := check(t, payment, flowtest.Files{"flows/payments/a.yaml": "steps: []"})
	require.ErrorContains(t, err, "a.yaml is in a subdirectory")

	_, err = check(t, flowtest.Files{
		"sources/order.yaml":  orderSource,
		"consumers/book.yaml": "{ destination: book, on: placed, handler: go, idempotent: true }",
		"flows/a.yaml":        "{ steps: [{ event: placed, calls: [{ destination: book, response: { status: 500 } }] }], status: Completed }",
	})
	require.ErrorContains(t, err, "the response of a Go handler is the output of a success")
}

func TestValidate_ChecksWhatACallWaitsFor(t *testing.T) {
	t.Parallel()
	trip := flowtest.Files{
		"sources/order.yaml":     "{ aggregate: order, topic: orders, created_by: placed, unique_by: { placed: once, flown: once } }",
		"consumers/seat.yaml":    "{ destination: seat, on: placed, handler: go }",
		"consumers/hotel.yaml":   "{ destination: hotel, on: placed, handler: go }",
		"consumers/ticket.yaml":  `{ destination: ticket, on: placed, handler: go, input: { seat: "{{ from.seat.id }}" } }`,
		"consumers/capture.yaml": "{ destination: capture, on: placed, handler: go, after: ticket }",
		"consumers/miles.yaml":   "{ destination: miles, on: flown, handler: go, after: ticket, on_rejected: park }",
	}
	for call, want := range map[string]string{
		"destination: capture, after: ticket":             "",
		"destination: ticket, after: seat":                "",
		"destination: capture, after: [ticket, seat]":     "",
		"destination: miles, after: ticket":               "",
		"destination: capture, after: hotel":              "capture does not run after hotel",
		"destination: seat, after: ticket":                "seat does not run after ticket (the files have them the other way around)",
		"destination: capture, after: tickt":              `did you mean "ticket"?`,
		"destination: capture, after: []":                 "must name a destination",
		"destination: capture, call: undo, after: ticket": "applies only to a request",
	} {
		story := "{ steps: [{ event: placed, calls: [{ " + call + " }] }], status: Completed }"
		_, err := check(t, trip, flowtest.Files{"flows/a.yaml": story})
		if want == "" {
			require.NoError(t, err, call)
			continue
		}
		require.ErrorContains(t, err, want, call)
	}
}
