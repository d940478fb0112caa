package harness

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/orders"
)

// Attention is a pseudo-status for AwaitOrder that matches an order requiring operator action.
const Attention = "ATTENTION"

// Order is a request to create an order. Empty fields use defaults.
type Order struct {
	Customer string // default customer-1
	Amount   string // default 10.50
	Currency string // default USD
	Shipping string // default domestic
	Metadata map[string]string
}

// OrderView is an order as the API returns it. Get and Await add its sagas from Ebb's database.
type OrderView struct {
	ID          json.Number          `json:"id"`
	CustomerID  string               `json:"customerId"`
	TotalAmount json.Number          `json:"totalAmount"`
	Currency    string               `json:"currency"`
	Status      string               `json:"status"`
	Attention   *string              `json:"attention"`
	Version     int64                `json:"version"`
	Event       string               `json:"createdEvent"`
	Sagas       []sagastore.SagaJSON `json:"-"`
}

// Saga returns the saga of the order's create event, or the zero value if the event has not been
// consumed.
func (v OrderView) Saga() sagastore.SagaJSON {
	for _, s := range v.Sagas {
		if s.ID == v.Event {
			return s
		}
	}
	return sagastore.SagaJSON{}
}

// Step returns a step of the create event's saga, or the zero value if there is none.
func (v OrderView) Step(destination, direction string) sagastore.StepJSON {
	for _, s := range v.Saga().Steps {
		if s.Destination == destination && s.Direction == direction {
			return s
		}
	}
	return sagastore.StepJSON{}
}

// APIError is a non-2xx response from the order API.
type APIError struct {
	Status int
	Body   string
}

func (e *APIError) Error() string {
	return fmt.Sprintf("order API returned %d: %s", e.Status, e.Body)
}

// Orders is an order API client that tolerates server restarts. It retries with the same
// idempotency key if it gets a 503 or no response.
type Orders struct {
	t    testing.TB
	ebb  *Ebb
	base func() string
	http *http.Client
}

// Orders returns a client for the child's order API.
func (e *Ebb) Orders() *Orders { return &Orders{e.t, e, e.API, client(e.t)} }

// Orders returns a client for the order API of a producer process. Its orders have no sagas.
func (p *Process) Orders() *Orders { return &Orders{t: p.t, base: p.API, http: client(p.t)} }

// OrdersAt returns a client for the order API of a separate producer process.
func OrdersAt(infra *Ebb, producer *Process) *Orders {
	return &Orders{infra.t, infra, producer.API, client(infra.t)}
}

// For returns a client that reports failures to t, for use in a subtest.
func (o *Orders) For(t testing.TB) *Orders { return &Orders{t, o.ebb, o.base, o.http} }

// Create creates an order with the given idempotency key and returns its ID.
func (o *Orders) Create(key string, order Order) string {
	o.t.Helper()
	return o.retry(http.MethodPost, "/api/orders", key, order.body()).ID.String()
}

// Cancel cancels an order.
func (o *Orders) Cancel(key, id string) OrderView {
	o.t.Helper()
	return o.retry(http.MethodPost, "/api/orders/"+id+"/cancel", key, map[string]any{"reason": "the customer changed their mind"})
}

// SetStatus changes an order's status to SHIPPED or DELIVERED.
func (o *Orders) SetStatus(key, id, status string) OrderView {
	o.t.Helper()
	return o.retry(http.MethodPut, "/api/orders/"+id+"/status", key, map[string]any{"status": status})
}

// Get reads an order with its sagas.
func (o *Orders) Get(id string) OrderView {
	o.t.Helper()
	return o.Await(id, "readable", func(OrderView) bool { return true })
}

// read makes one attempt to read an order, without its sagas.
func (o *Orders) read(ctx context.Context, id string) (OrderView, error) {
	return o.Try(ctx, http.MethodGet, "/api/orders/"+id, "", nil)
}

// readSagas makes one attempt to read an order's sagas. A Sample's orders have none.
func (o *Orders) readSagas(ctx context.Context, id string) ([]sagastore.SagaJSON, error) {
	if o.ebb == nil {
		return nil, nil
	}
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(o.ebb.DB()), Encoder: orders.Encoder{}})
	if err != nil {
		return nil, err
	}
	views, err := store.Views.SagasOf(ctx, sagastore.Key{Type: "order", ID: id})
	if err != nil {
		return nil, err
	}
	var sagas []sagastore.SagaJSON
	for _, v := range views {
		sagas = append(sagas, v.JSON())
	}
	return sagas, nil
}

// Try makes one request. It returns an *APIError for a non-2xx response.
func (o *Orders) Try(ctx context.Context, method, path, key string, body any) (OrderView, error) {
	var v OrderView
	var content io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return v, err
		}
		content = bytes.NewReader(text)
	}
	req, err := http.NewRequestWithContext(ctx, method, o.base()+path, content)
	if err != nil {
		return v, err
	}
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := o.http.Do(req)
	if err != nil {
		return v, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return v, err
	}
	if resp.StatusCode >= 300 {
		return v, &APIError{resp.StatusCode, strings.TrimSpace(string(text))}
	}
	return v, json.Unmarshal(text, &v)
}

// CreateOnce makes one attempt to create an order, for callers with their own retries.
func (o *Orders) CreateOnce(ctx context.Context, key string, order Order) (id string, err error) {
	v, err := o.Try(ctx, http.MethodPost, "/api/orders", key, order.body())
	return v.ID.String(), err
}

// CancelOnce makes one attempt to cancel an order.
func (o *Orders) CancelOnce(ctx context.Context, key, id string) error {
	_, err := o.Try(ctx, http.MethodPost, "/api/orders/"+id+"/cancel", key, map[string]any{"reason": "the customer changed their mind"})
	return err
}

// retry retries a request until it succeeds. It fails the test on a permanent error.
func (o *Orders) retry(method, path, key string, body any) OrderView {
	o.t.Helper()
	var v OrderView
	testkit.Eventually(o.t, func() (bool, string) {
		var err error
		v, err = o.Try(testkit.Context(o.t), method, path, key, body)
		if err == nil {
			return true, ""
		}
		var api *APIError
		if errors.As(err, &api) && api.Status != http.StatusServiceUnavailable {
			o.t.Fatalf("%s %s: %v", method, path, err)
		}
		return false, fmt.Sprintf("%s %s: %v", method, path, err)
	})
	return v
}

func (o Order) body() map[string]any {
	body := map[string]any{
		"customerId": cmp.Or(o.Customer, "customer-1"), "totalAmount": json.Number(cmp.Or(o.Amount, "10.50")),
		"currency": cmp.Or(o.Currency, "USD"), "shippingType": cmp.Or(o.Shipping, "domestic"),
	}
	if o.Metadata != nil {
		body["metadata"] = o.Metadata
	}
	return body
}

// AwaitOrder waits until the order is in one of the given states and returns it. Each state is an
// order status or Attention.
func (o *Orders) AwaitOrder(id string, states ...string) OrderView {
	o.t.Helper()
	inState := func(v OrderView) bool {
		return slices.Contains(states, v.Status) || v.Attention != nil && slices.Contains(states, Attention)
	}
	return o.await(id, fmt.Sprint(states), inState, inState)
}

// Await waits until the condition holds for the order.
func (o *Orders) Await(id, what string, wanted func(OrderView) bool) OrderView {
	o.t.Helper()
	return o.await(id, what, func(OrderView) bool { return true }, wanted)
}

// await waits until wanted holds for the order with its sagas. They cost far more to read than the
// order, so while likely is false for the order alone, they are read only for the failure message.
func (o *Orders) await(id, what string, likely, wanted func(OrderView) bool) OrderView {
	o.t.Helper()
	const messageInterval = 5 * time.Second
	var v OrderView
	message := fmt.Sprintf("order %s is not %s", id, what)
	described := time.Now()
	testkit.Eventually(o.t, func() (bool, string) {
		var err error
		v, err = o.read(testkit.Context(o.t), id)
		if err != nil {
			return false, err.Error()
		}
		if !likely(v) && time.Since(described) < messageInterval {
			return false, message
		}
		v.Sagas, err = o.readSagas(testkit.Context(o.t), id)
		if err != nil {
			return false, err.Error()
		}
		message = fmt.Sprintf("order %s is not %s: %s", id, what, v)
		described = time.Now()
		return wanted(v), message
	})
	return v
}

// AwaitAllFinished waits until there are n orders, and every order and saga has either finished or
// needs attention. An order has finished if it is CONFIRMED or later, REJECTED or CANCELED. The
// wait does not time out as long as orders keep finishing. Any meanwhile functions are called
// before each check.
func (o *Orders) AwaitAllFinished(n int, meanwhile ...func()) {
	o.t.Helper()
	for least := math.MaxInt; least > 0; {
		testkit.Eventually(o.t, func() (bool, string) {
			for _, f := range meanwhile {
				f()
			}
			remaining, message := o.remaining(testkit.Context(o.t), n)
			if remaining >= least {
				return false, message
			}
			least = remaining
			return true, ""
		})
	}
}

const (
	openOrdersSQL = `WITH open AS (SELECT id, status FROM orders.orders WHERE attention IS NULL AND status IN ('PENDING', 'CANCELING'))
SELECT (SELECT count(*) FROM orders.orders), (SELECT count(*) FROM open),
	coalesce((SELECT string_agg(id || ' ' || status, ', ') FROM (SELECT * FROM open ORDER BY id LIMIT 5) o), '')`
	openSagasSQL = `SELECT (SELECT count(*) FROM ebb.sagas WHERE attention = '' AND state IN ('RUNNING', 'FAILING', 'COMPENSATING')),
	coalesce((SELECT string_agg(t.what, ', ')
		FROM (SELECT count(*) || ' ' || destination || ' ' || direction || ' ' || state AS what FROM ebb.steps
		WHERE state IN ('EXPECTED', 'WAITING', 'READY', 'CALLING', 'RESOLVING') GROUP BY destination, direction, state ORDER BY 1) t), 'none')`
)

// remaining counts and describes the orders and sagas that AwaitAllFinished is still waiting for.
// An unreachable database does not fail the test.
func (o *Orders) remaining(ctx context.Context, n int) (int, string) {
	var total, open, sagas int
	var some, steps string
	if err := o.ebb.OrdersDB().QueryRow(ctx, openOrdersSQL).Scan(&total, &open, &some); err != nil {
		return math.MaxInt, err.Error()
	}
	if err := o.ebb.DB().QueryRow(ctx, openSagasSQL).Scan(&sagas, &steps); err != nil {
		return math.MaxInt, err.Error()
	}
	return max(n-total, total-n) + open + sagas,
		fmt.Sprintf("%d of %d orders, %d open (%s), %d open sagas, steps: %s", total, n, open, some, sagas, steps)
}

// String formats the order for failure messages, with one line per saga and step.
func (v OrderView) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "order %s v%d %s", v.ID, v.Version, v.Status)
	if v.Attention != nil {
		fmt.Fprintf(&b, ", attention %q", *v.Attention)
	}
	for _, s := range v.Sagas {
		fmt.Fprintf(&b, "\n  %s v%d %s %s %s", s.EventType, s.Version, s.State, s.Attention, s.Reason)
		for _, t := range s.Steps {
			fmt.Fprintf(&b, "\n    %s %s %s attempt %d seq %d maybe %t %s %s",
				t.Destination, t.Direction, t.State, t.Attempt, t.Seq, t.InDoubt, t.Resolution, t.Reason)
			if t.DueAt != nil {
				b.WriteString(" due " + t.DueAt.UTC().Format("15:04:05.000"))
			}
		}
	}
	return b.String()
}

// ClientKey returns a test's nth idempotency key.
func ClientKey(prefix string, n int) string { return prefix + "-" + strconv.Itoa(n) }
