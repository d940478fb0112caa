package vendors

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/awsauth"
	"github.com/ebbline/ebb/internal/destinations/classify"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

// price is an order's total and, for an order of two mugs, the price of one.
type price struct {
	currency              string
	total, unit           string
	totalMinor, unitMinor string
}

// Currencies with two, zero and three decimals.
var (
	usd = price{"USD", "39.98", "19.99", "3998", "1999"}
	jpy = price{"JPY", "1000", "500", "1000", "500"}
	kwd = price{"KWD", "2.460", "1.230", "2460", "1230"}
)

// sample is an OrderCreated event, which also has the fields of a return of one mug.
type sample struct {
	price
	lines bool
}

func (s sample) json() []byte {
	lines := ""
	if s.lines {
		lines = fmt.Sprintf(`{"sku": "mug-1", "name": "Tasse & Löffel", "quantity": 2, "price": %s}`, s.unit)
	}
	return fmt.Appendf(nil, `{
		"orderId": 1001, "customerId": "customer-1", "totalAmount": %s, "currency": %q, "shippingType": "domestic", "lines": [%s],
		"refundAmount": %s,
		"metadata": {
			"stripeCustomer": "cus_1", "stripePaymentMethod": "pm_1", "paypalVaultId": "vault-1", "adyenPaymentMethod": "token-1",
			"phone": "+15555550100", "name": "Augusta Ada King-Noel, Countess of Lovelace", "street": "2 Oak Ave", "city": "Austin",
			"state": "TX", "postalCode": "78701", "weightLbs": "2.5"
		}
	}`, s.total, s.currency, lines, s.unit)
}

// eachSample runs a subtest for each price, with and without line items.
func eachSample(t *testing.T, prices []price, f func(*testing.T, sample)) {
	for _, p := range prices {
		t.Run(p.currency, func(t *testing.T) { f(t, sample{p, false}) })
		t.Run(p.currency+" with lines", func(t *testing.T) { f(t, sample{p, true}) })
	}
}

// step sends the calls of a destination file for one event.
type step struct {
	t      *testing.T
	spec   *config.Spec
	sender *httpcall.Sender
	input  render.Input
}

func newStep(t *testing.T, file string, env map[string]string, event sample) *step {
	t.Helper()
	spec, err := config.Parse("destination.yaml", []byte(file))
	require.NoError(t, err)
	lookup := config.Lookup{Env: func(name string) (string, bool) { value, ok := env[name]; return value, ok }}
	lookup.NewAWSSigner = awsauth.NewSigner
	sender := httpcall.NewSender(httpcall.FromSpec(spec, lookup, slog.New(slog.DiscardHandler)))
	t.Cleanup(sender.Close)
	payment := response(fmt.Sprintf(`{"id": "pi_1", "currency": %q}`, strings.ToLower(event.currency)))
	return &step{t, spec, sender, render.Input{
		Event: event.json(), EventID: uuid.NewString(), EventType: "OrderCreated", AggregateID: "1001", Key: uuid.NewString(),
		CreatedAt: time.Now(), Responses: map[string]render.Response{"stripe-authorize": payment, "stripe-capture": payment},
	}}
}

func response(body string) render.Response {
	return render.NewResponse(http.StatusOK, http.Header{}, []byte(body))
}

// exchange is a request and its response.
type exchange struct {
	httpcall.Exchange
	request render.Request
}

func (s *step) send(call *config.Call, r render.Rendered) exchange {
	s.t.Helper()
	require.Zero(s.t, r.Outcome, r.Reason)
	x := s.sender.Send(testkit.Context(s.t), httpcall.Attempt{
		Request: r.Request, Key: s.input.Key, Classify: func(x httpcall.Exchange) saga.Result {
			scope := render.Scope{Destination: s.spec.Name, Input: s.input, Request: r.Request, Response: x.Response}
			return classify.Response(call, classify.Attempt{Rules: s.spec.Rules}, scope).Result
		},
	})
	require.NoError(s.t, x.Err)
	return exchange{x, r.Request}
}

// request sends the forward call.
func (s *step) request() exchange {
	s.t.Helper()
	return s.send(&s.spec.Routes[0].Call, render.Do(s.spec, s.input))
}

// requireValid sends the request, its abort, the undo, and their polls and lookups, and requires that
// each is accepted. paid is a successful response to the request, and undone one to the undo. It
// returns the exchanges by key, such as "undo.poll".
func (s *step) requireValid(paid, undone string) map[string]exchange {
	s.t.Helper()
	route := &s.spec.Routes[0]
	all := map[string]exchange{"request": s.request()}
	query := func(q *config.Query, sent render.Request, body string) {
		if q != nil {
			scope := render.Scope{Destination: s.spec.Name, Input: s.input, Request: sent, Response: response(body), OwnKey: uuid.NewString()}
			all[q.Name] = s.send(&q.Call, scope.Render(s.spec, &q.Call))
		}
	}
	query(route.Call.Poll, all["request"].request, paid)
	query(route.Call.Lookup, all["request"].request, paid)
	if abort := route.Call.Abort; abort != nil && abort.Call != nil {
		query(&config.Query{Name: abort.Name, Call: *abort.Call}, all["request"].request, paid)
	}
	if route.Undo != nil {
		s.input.Key = uuid.NewString()
		all["undo"] = s.send(route.Undo, render.Undo(s.spec, s.input, all["request"].request, response(paid)))
		query(route.Undo.Poll, all["undo"].request, undone)
		query(route.Undo.Lookup, all["undo"].request, paid)
	}
	for name, x := range all {
		require.Equal(s.t, 2, x.Status/100, "%s: %s %s: status %d: %s", name, x.request.Method, x.request.URL, x.Status, x.Body)
	}
	return all
}

// field returns the JSON text at a path of member names and list indexes, or "" if there is none.
func field(t *testing.T, document []byte, path ...any) string {
	t.Helper()
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	var value any
	require.NoError(t, decoder.Decode(&value))
	for _, key := range path {
		object, _ := value.(map[string]any)
		list, _ := value.([]any)
		value = object[fmt.Sprint(key)]
		if i, ok := key.(int); ok && i < len(list) {
			value = list[i]
		}
	}
	if value == nil {
		return ""
	}
	text, err := json.Marshal(value)
	require.NoError(t, err)
	return string(text)
}

// ifLines returns text for an event with line items, and "" otherwise.
func (s sample) ifLines(text string) string {
	if s.lines {
		return text
	}
	return ""
}
