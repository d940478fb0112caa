package inspect_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

func TestMain(m *testing.M) { testkit.Main(m) }

const orderSource = `{ aggregate: order, topic: orders, created_by: placed, canceled_by: canceled,
  amount: $.total, currency: { const: EUR }, unique_by: { placed: id, changed: id, canceled: id } }`

const chargeLabels = "labels: { do: charge, undo: refund, effect: charged }"

// destinationFile returns a destination whose calls succeed with 200, are pending with 202, and are rejected with some 4xx. It
// retries only after an hour, so that the call of one order does not interrupt the flow of the next.
func destinationFile(name, keys string) flowtest.Files {
	return flowtest.Files{"consumers/" + name + ".yaml": `{ destination: ` + name + `, on: [placed, changed], on_rejected: compensate,
  base_url: "https://api.example", idempotent: true, retry: { base: 1h, max: 1h }, request: { url: /do },
  callback: { result: [succeeded: response.ok, rejected: "!response.ok"] },
  result: [succeeded: status == 200, pending: status == 202, rejected: "status in [402, 409, 422]"],
  undo: { method: POST, url: "/undo/{{ response.id }}", result: [succeeded: status == 200, rejected: "status in [409, 422]"] },
  ` + keys + "}"}
}

// incident is a store with the destination pay, whose orders are played as flows.
type incident struct {
	*testing.T
	*flowtest.Engine
}

func newIncident(t *testing.T) incident {
	files := destinationFile("pay", chargeLabels)
	files["sources/order.yaml"] = orderSource
	return incident{t, flowtest.Start(t, files)}
}

// event returns the step of a flow in which an event is worth 1,250.50 EUR, and causes calls.
func event(eventType string, calls ...string) string {
	return fmt.Sprintf("{ event: %s, payload: { total: 1250.50 }, calls: [%s] }", eventType, strings.Join(calls, ", "))
}

// call returns a call whose response has a status and an error code, which may be empty.
func call(destination, kind string, status int, code string) string {
	result, ok := map[int]string{
		200: "succeeded", 202: "pending", 401: "misconfigured", 403: "misconfigured", 404: "misconfigured",
		418: "parked", 429: "retry", 503: "unknown",
	}[status]
	if !ok {
		result = "rejected"
	}
	return fmt.Sprintf("{ destination: %s, call: %s, response: { status: %d, body: { id: p1, code: %q } }, result: %s }",
		destination, kind, status, code, result)
}

var (
	charge = call("pay", "request", 200, "")
	refund = call("pay", "undo", 200, "")
)

// rejectRefund plays an order that is charged and canceled, and whose refund is rejected.
func (in incident) rejectRefund(order string, status int, code string) {
	in.Helper()
	in.Play(order, wording.NeedsAction, event("placed", charge), event("canceled", call("pay", "undo", status, code)))
}

// write stores an event without making its calls.
func (in incident) write(order, eventType string) {
	in.Helper()
	require.NoError(in, in.Ingest(in.Context(), sagastore.Key{Type: "order", ID: order}, eventType, []byte("{}")))
}

// claim claims the next due charge.
func (in incident) claim() sagastore.Claimed {
	in.Helper()
	return in.claimIn(saga.Do)
}

// claimIn claims the next due charge or refund.
func (in incident) claimIn(dir saga.Direction) sagastore.Claimed {
	in.Helper()
	batch, err := in.Store.Steps.Claim(in.Context(), sagastore.ClaimRequest{
		Destination: "pay", Direction: dir, Worker: "w", Limit: 1, Lease: time.Minute,
		Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
			return sagastore.Prepared{Content: []byte("{}")}
		},
	})
	require.NoError(in, err)
	require.Len(in, batch.Claimed, 1)
	return batch.Claimed[0]
}

// finishCall ends the next due charge with a result. Unlike a flow, it leaves other due calls alone, and the result need
// not come from a response.
func (in incident) finishCall(result saga.Result) {
	in.Helper()
	errs, err := in.Store.Steps.Record(in.Context(), []sagastore.AttemptResult{{Claimed: in.claim(), Worker: "w", Result: result}})
	require.NoError(in, errors.Join(append(errs, err)...))
}

func (in incident) exec(sql string, args ...any) {
	in.Helper()
	_, err := in.Pool.Exec(in.Context(), sql, args...)
	require.NoError(in, err)
}

// sagas returns the explained sagas of an order, oldest first.
func (in incident) sagas(order string) []sagastore.SagaView {
	in.Helper()
	sagas, err := in.Store.Views.SagasOf(in.Context(), sagastore.Key{Type: "order", ID: order})
	require.NoError(in, err)
	require.NoError(in, inspect.Explain(in.Context(), in.Pool, in.Store, sagas))
	return sagas
}

func (in incident) list(f inspect.Filter) []inspect.Summary {
	in.Helper()
	list, err := inspect.List(in.Context(), in.StatusConfig, inspect.ListFilter{Filter: f, Limit: 100})
	require.NoError(in, err)
	require.NoError(in, inspect.ExplainList(in.Context(), in.StatusConfig, list))
	return list
}

func (in incident) findings() []inspect.Finding {
	in.Helper()
	work, err := inspect.ReadWork(in.Context(), in.StatusConfig)
	require.NoError(in, err)
	return work.Blocked
}

// problems returns the count and headline of each finding, and checks that its filter selects that many orders.
func (in incident) problems() (out []string) {
	in.Helper()
	for _, c := range in.findings() {
		require.Len(in, in.list(c.Impact.Filter), int(c.Impact.Aggregates), c.Message)
		out = append(out, fmt.Sprint(c.Impact.Aggregates, " ", c.Headline))
	}
	return out
}
