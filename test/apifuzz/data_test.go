//go:build schemathesis

package apifuzz

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/orders"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// walletFile is a destination that reports its results by webhook.
const walletFile = `destination: wallet
on: OrderCreated
when: event.customerId == "wallet"
base_url: "${env:CRM_URL}"
idempotent: true
request: { method: POST, url: /deals, body: {} }
result: [{ succeeded: 'response.status == "paid"' }, { pending: 'response.status == "received"' }]
callback:
  id: response.id
  result: [{ succeeded: response.event == "paid" }, { pending: response.event == "processing" }]
undo: none
`

// pipeline is a running Ebb with a console.
type pipeline struct {
	*harness.Ebb
	t   *testing.T
	sim *harness.Sim
	url string
}

func start(t *testing.T) pipeline {
	t.Helper()
	sim := harness.StartSim(t)
	dir := harness.ShippedDestinations(t)
	sim.SkipCheck() // the fuzzer resolves steps arbitrarily
	require.NoError(t, os.WriteFile(filepath.Join(dir, "wallet.yaml"), []byte(walletFile), 0o644))
	harness.RemoveLookup(t, dir, "shipping")
	ebb := harness.Start(t, harness.Options{Sim: sim, Destinations: dir})
	return pipeline{ebb, t, sim, harness.StartService(t, ebb, "console").API()}
}

// call makes a request that must succeed, and returns the response body.
func (p pipeline) call(method, path, body string) []byte {
	p.t.Helper()
	status, text := harness.Request(p.t, method, p.url+path, body)
	require.Equal(p.t, http.StatusOK, status, "%s: %s", path, text)
	return []byte(text)
}

// plan returns the ID of the plan that the preview at path saves.
func (p pipeline) plan(path string) string {
	p.t.Helper()
	return p.planIn(p.call("GET", path, ""))
}

// planIn returns the plan ID in the response to a preview.
func (p pipeline) planIn(response []byte) string {
	p.t.Helper()
	var preview struct{ Plan string }
	require.NoError(p.t, json.Unmarshal(response, &preview))
	require.NotEmpty(p.t, preview.Plan, "%s", response)
	return preview.Plan
}

func (p pipeline) await(from string) {
	p.t.Helper()
	testkit.Eventually(p.t, func() (found bool, _ string) {
		require.NoError(p.t, p.DB().QueryRow(p.t.Context(), "SELECT EXISTS (SELECT FROM "+from+")").Scan(&found))
		return found, "no row in " + from
	})
}

// seedOrders creates orders 1 to 12 and returns their saga IDs. Order 5 is rejected, 6, 7, 10 and 11
// are parked, 8 awaits a delivered result, and the rest are confirmed.
func (p pipeline) seedOrders() (sagas []any) {
	for _, id := range []string{"6", "7", "10", "11"} {
		p.sim.AddFaults(simulator.Fault{
			Aggregate: id, Destination: simulator.Shipping, Action: simulator.Respond, Status: 400, Body: []byte(`{"code":"closed"}`),
		})
	}
	p.sim.AddFaults(simulator.Fault{
		Destination: simulator.CRM, Action: simulator.Respond, Status: 202, Body: []byte(`{"id":"pay-1","status":"received"}`),
	})
	api := p.Orders()
	var ids []string
	for _, customer := range []string{"ann", "bob", "cho", "dee", "reject-billing", "eve", "fay", "wallet", "gus", "hal", "ida", "jo"} {
		ids = append(ids, api.Create(customer, harness.Order{Customer: customer}))
	}
	p.await("ebb.calls WHERE vendor_id IS NOT NULL")
	for _, id := range ids {
		v := api.Await(id, "settled", func(v harness.OrderView) bool {
			return len(v.Sagas) > 0 && (v.Status != "PENDING" || v.Attention != nil || id == "8")
		})
		sagas = append(sagas, v.Saga().ID)
	}
	return sagas
}

// seedDeadLetters creates dead letter 1, which can be retried, and one that is unreadable.
func (p pipeline) seedDeadLetters() {
	ctx := testkit.Context(p.t)
	addresses, _ := p.Addresses()
	client, err := kgo.NewClient(kgo.SeedBrokers(addresses.Brokers...), kgo.ConsumeTopics(testkit.TopicOrder))
	require.NoError(p.t, err)
	defer client.Close()
	fetches := client.PollRecords(ctx, 1)
	require.NoError(p.t, fetches.Err())
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(p.DB()), Encoder: orders.Encoder{}})
	require.NoError(p.t, err)
	for _, record := range []*kgo.Record{fetches.Records()[0], {Topic: testkit.TopicOrder, Offset: 1000, Value: []byte("\x00\xff")}} {
		storetest.SaveDeadLetter(p.t, store, inbox.PositionOf(record), inbox.DeadLetter(record, "unknown schema"))
	}
}

// seedConditions registers version 2 of wallet, which changes its condition.
func (p pipeline) seedConditions() {
	changed := strings.Replace(walletFile, `== "wallet"`, `in ["wallet", "purse"]`, 1)
	require.NoError(p.t, os.WriteFile(filepath.Join(p.Destinations(), "wallet.yaml"), []byte(changed), 0o644))
	p.await("ebb.destinations WHERE name = 'wallet' AND version = 2")
}

// seed creates data for every operation of the console. It returns valid values by parameter or property name.
// "#id" holds the values for integer IDs.
func (p pipeline) seed(sagas []any) map[string][]any {
	p.seedDeadLetters()
	p.seedConditions()
	_, err := p.DB().Exec(p.t.Context(), "INSERT INTO ebb.compensation_holds VALUES ('wallet', true, 'too many failures')")
	require.NoError(p.t, err)

	// Operation 1 cannot finish while its destination is paused.
	p.call("POST", "/api/destinations/shipping/pause", `{"reason":"maintenance"}`)
	retry := p.plan("/api/plan?action=retry&id=order/7")
	p.call("POST", "/api/operations", `{"plan":"`+retry+`","reason":"fixed"}`)
	return map[string][]any{
		"#id": {1, 2, 3, 4, 5, 6, 7}, "id": {"pay-1", "4", "6", "order/3"}, "aggregateId": {"4", "6"}, "source": {"order"},
		"sagaId": {sagas[5], sagas[3]}, "name": {"wallet", "billing"}, "destination": {"wallet", "shipping", "billing"},
		"plan": {
			p.plan("/api/destinations/wallet/compensate"), retry, p.plan("/api/deadletters/dismiss?id=2"),
			p.plan("/api/deadletters/retry?id=1"),
		},
		"since": {"1h"}, "until": {"1s"}, "for": {"1s"}, "wait": {"1ms"}, "topic": {testkit.TopicOrder}, "cause": {"status"},
		"code": {"rejected"}, "error": {"timeout"}, "#version": {2}, "use": {"old"},
		"customer": {"ann"}, "reason": {"fuzzing"},
		"payload": {map[string]any{"event": "processing"}, map[string]any{"event": "paid"}},
	}
}

// addRequests adds examples for the operations that need a particular combination of values. They
// use orders 8 to 12, which no other example changes.
func (p pipeline) addRequests(paths object, sagas []any) {
	body := func(path, method string) object {
		return at(paths, path, method, "requestBody", "content", "application/json")
	}
	body("/api/actions/preview", "post")["example"] = object{"action": "retry", "sagaId": sagas[9]}
	retry := p.planIn(p.call("POST", "/api/actions/preview", fmt.Sprintf(`{"action":"retry","sagaId":%q}`, sagas[10])))
	body("/api/actions", "post")["example"] = object{"action": "retry", "sagaId": sagas[10], "plan": retry, "reason": "fixed"}

	cancel := at(paths, "/api/aggregates/{source}/{aggregateId}/cancel", "post")
	cancel["parameters"] = []any{
		object{"name": "source", "in": "path", "required": true, "example": "order", "schema": object{"type": "string"}},
		object{"name": "aggregateId", "in": "path", "required": true, "example": "12", "schema": object{"type": "string"}},
	}
	// The body is shared with other operations, so the example needs a copy of it.
	cancel["requestBody"] = object{"required": true, "content": object{"application/json": object{
		"schema":  object{"$ref": "#/components/requestBodies/Plan/content/application~1json/schema"},
		"example": object{"plan": p.plan("/api/plan?action=cancel&id=order/12"), "reason": "customer request"},
	}}}

	body("/api/results", "post")["example"] = object{
		"destination": "wallet", "direction": "do", "id": "pay-1", "payload": object{"id": "pay-1", "event": "processing"},
	}
	at(paths, "/api/sheet", "get")["parameters"].([]any)[0].(object)["example"] = "shipping"
	body("/api/plan/sheet", "post")["example"] = object{"sheet": p.answeredSheet()}
	at(paths, "/api/plan", "get")["parameters"].([]any)[0].(object)["example"] = "retry"
}

// answeredSheet returns the answer sheet of the parked shipments, which says that all were rejected.
func (p pipeline) answeredSheet() string {
	rows, err := csv.NewReader(bytes.NewReader(p.call("GET", "/api/sheet?destination=shipping", ""))).ReadAll()
	require.NoError(p.t, err)
	answer := slices.Index(rows[0], "answer")
	for _, row := range rows[1:] {
		row[answer] = "rejected"
	}
	var sheet strings.Builder
	require.NoError(p.t, csv.NewWriter(&sheet).WriteAll(rows))
	return sheet.String()
}
