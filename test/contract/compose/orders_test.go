//go:build compose

package compose

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/testkit"
)

const (
	amount = "99.90"

	confirmed = "CONFIRMED"
	canceled  = "CANCELED"
	// lost marks a confirmed order that is no longer in the database. Its effects remain.
	lost = "lost"
	// lostAndCanceled marks a lost order whose effects an operator has undone.
	lostAndCanceled = "lost and canceled"
)

// shop places orders and tracks their expected outcomes independently of Ebb's database.
type shop struct {
	*stack
	want map[string]string // final status by order ID
}

func (s *stack) simulator(t *testing.T) *simulator.Client {
	t.Helper()
	return simulator.NewClient(s.url(t, "simulator", "8090/tcp"), http.DefaultClient)
}

// quietSimulator turns off the simulator's random failures, which return whenever it restarts.
func (s *stack) quietSimulator(t *testing.T) {
	t.Helper()
	_, err := s.simulator(t).ChangeSettings(testkit.Context(t), simulator.Quiet())
	require.NoError(t, err)
}

// post sends one request to the order API and returns the response body.
func (s *stack) post(t *testing.T, path, body string) []byte {
	t.Helper()
	s.quietSimulator(t)

	url := s.url(t, "producer", "8080/tcp") + path
	req, err := http.NewRequestWithContext(testkit.Context(t), http.MethodPost, url, strings.NewReader(body))
	require.NoError(t, err)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", rand.Text())
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Less(t, resp.StatusCode, http.StatusMultipleChoices, "%s", data)
	return data
}

// createOrder places an order and returns its ID without waiting for the saga.
func (s *stack) createOrder(t *testing.T) string {
	t.Helper()
	var created struct{ ID json.Number }
	body := s.post(t, "/api/orders", `{"customerId":"c-1","totalAmount":`+amount+`,"currency":"USD","shippingType":"domestic"}`)
	require.NoError(t, json.Unmarshal(body, &created))
	return created.ID.String()
}

// cancelOrder cancels a confirmed order without waiting for the compensation.
func (s *stack) cancelOrder(t *testing.T, id string) {
	t.Helper()
	s.post(t, "/api/orders/"+id+"/cancel", `{"reason":"test"}`)
}

// awaitOrder waits until an order has the status, and the saga of its create event has the state.
func (s *stack) awaitOrder(t *testing.T, id, status, state string) {
	t.Helper()
	s.awaitSQL(t, ordersDB, status, "SELECT status FROM orders.orders WHERE id = %s", id)
	s.awaitSQL(t, ebbDB, state, "SELECT state FROM %s WHERE order_id = %s", orderSagas, id)
}

// order places an order and expects it to be confirmed.
func (s *shop) order(t *testing.T) string {
	t.Helper()
	id := s.createOrder(t)
	require.NotContains(t, s.want, id, "order ID was reused")
	s.want[id] = confirmed
	return id
}

// cancel cancels an order and expects it to be compensated.
func (s *shop) cancel(t *testing.T, id string) {
	t.Helper()
	if s.want[id] == lost {
		s.run(t, "ebb saga cancel order/"+id+" --reason lost --yes")
		s.awaitSQL(t, ebbDB, "COMPENSATED", "SELECT state FROM %s WHERE order_id = %s", orderSagas, id)
		s.want[id] = lostAndCanceled
		return
	}
	s.cancelOrder(t, id)
	s.want[id] = canceled
}

// verify waits until every order has its expected status, then checks the simulator's ledger: each
// order was charged, reserved and shipped exactly once, and undone only if it was canceled.
func (s *shop) verify(t *testing.T) {
	t.Helper()
	eventually(t, func() (bool, string) {
		var got map[string]string
		statuses := s.sql(t, ordersDB, "SELECT coalesce(json_object_agg(id, status), '{}') FROM orders.orders")
		require.NoError(t, json.Unmarshal([]byte(statuses), &got))
		for id, want := range s.want {
			if want == lost || want == lostAndCanceled {
				want = ""
			}
			if got[id] != want {
				return false, fmt.Sprintf("order %s is %q, want %q", id, got[id], want)
			}
		}
		open := s.sql(t, ebbDB, "SELECT aggregate_id, state, attention FROM ebb.sagas WHERE state NOT IN ('COMPLETED', 'COMPENSATED')")
		return open == "", "open sagas: " + open
	})

	effects, err := s.simulator(t).Effects(testkit.Context(t), simulator.Filter{})
	require.NoError(t, err)
	require.Empty(t, simulator.Check(effects))
	want := map[string][3]simulator.Count{}
	got := map[string][3]simulator.Count{}
	amounts := map[string]string{}
	for id, status := range s.want {
		count := simulator.Count{Made: 1, Live: 1}
		if status == canceled || status == lostAndCanceled {
			count.Live = 0
		}
		want[id] = [3]simulator.Count{count, count, count}
		amounts[id] = amount
	}
	for _, order := range simulator.Summarize(effects) {
		got[order.Aggregate] = [3]simulator.Count{order.Charges, order.Holds, order.Shipments}
	}
	require.Equal(t, want, got, "charges, holds and shipments by order")
	require.Empty(t, simulator.CheckAmounts(effects, amounts))
}
