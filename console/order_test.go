package console_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/endpoint"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/producer/orderpages"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/orders"
)

const evil = `<script>alert(1)</script>"'>`

// parked creates an order and parks its inventory step with the given reason.
func (b fixture) parked(reason string) (page string) {
	b.Helper()
	source, err := os.ReadFile("../consumers/inventory.yaml")
	require.NoError(b, err)
	file, err := config.Parse("inventory.yaml", source)
	require.NoError(b, err)
	_, err = b.sagas.Apply(b.Context(), []sagastore.Destination{endpoint.Destination(file)}, sagastore.Replace)
	require.NoError(b, err)
	page = b.create("customerId", evil)
	var event string
	require.NoError(b, b.pool.QueryRow(b.Context(), "SELECT created_event::text FROM orders.orders ORDER BY id DESC LIMIT 1").Scan(&event))
	id, err := saga.ParseID(event)
	require.NoError(b, err)
	number, err := strconv.ParseInt(path.Base(page), 10, 64)
	require.NoError(b, err)
	_, err = b.sagas.Ingest(b.Context(),
		sagastore.Poll{Reader: sagastore.Reader{Name: "ebb.inventory", Destination: "inventory"}, Records: []sagastore.Record{{
			Position: sagastore.Position{Topic: testkit.TopicOrder, Offset: number},
			Event: &sagastore.Event{
				ID: id, Type: schemas.EventOrderCreated, Aggregate: sagastore.Key{Type: "order", ID: path.Base(page)},
				Version: 1, Body: []byte(`{"totalAmount":"99.90","currency":"EUR"}`), CreatedAt: time.Now(),
			},
		}}})
	require.NoError(b, err)
	got, err := b.sagas.Claim(b.Context(), sagastore.ClaimRequest{
		Destination: "inventory", Direction: saga.Do, Worker: "w", Limit: 1, Lease: time.Minute,
		Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
			return sagastore.Prepared{Content: []byte("call")}
		},
	})
	require.NoError(b, err)
	require.Len(b, got.Claimed, 1)
	_, err = b.sagas.Record(b.Context(), []sagastore.AttemptResult{{
		Claimed: got.Claimed[0], Worker: "w", Result: saga.Result{Outcome: saga.OutcomeParked, Reason: reason},
		Exchange: sagastore.Exchange{Sent: true},
	}})
	require.NoError(b, err)
	return page
}

// actionFields returns the fields of the page's form for the given action.
func actionFields(t *testing.T, text, action string) url.Values {
	t.Helper()
	_, rest, found := strings.Cut(text, `name="action" value="`+action+`"`)
	require.True(t, found, "%s is not offered: %s", action, text)
	fields, _, _ := strings.Cut(rest, "</form>")
	v := url.Values{"action": {action}, "reason": {"checked with the warehouse"}}
	for _, m := range regexp.MustCompile(`name="([a-z]+)"[^>]* value="([^"]*)"`).FindAllStringSubmatch(fields, -1) {
		v.Set(m[1], m[2])
	}
	return v
}

func TestOrderPage_ShowsAndResolvesParkedStep(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.parked("status 409: no such article")
	text := b.get(page).text
	for _, want := range []string{
		"inventory requires operator action: status 409: no such article", "ebb saga retry ", "PARKED", "<rect", "Idempotency-Key",
	} {
		require.Contains(t, text, want)
	}
	require.Less(t, strings.Index(text, "Retry inventory"), strings.Index(text, "Cancel order"), "cancel is listed last")

	manual := actionFields(t, text, "manual")
	require.Equal(t, 400, b.act(manual).status, "missing reference")
	manual.Set("reference", "ticket 7")
	for _, response := range []string{"{}", ""} {
		manual.Set("response", response)
		unconfirmed := b.act(manual)
		require.Equal(t, 400, unconfirmed.status)
		require.Contains(t, unconfirmed.text, "withoutResponse")
	}
	manual.Set("withoutResponse", "on")
	done := b.act(manual)
	require.Equal(t, 303, done.status, done.text)
	require.Equal(t, page, done.header.Get("Location"))
	text = b.get(page).text
	require.Contains(t, text, "<strong>operator-1</strong> complete inventory do manually, ticket 7: checked with the warehouse")
	require.Contains(t, text, "inventory do PARKED → SUCCEEDED")
	require.NotContains(t, text, "Mark as completed manually")
	require.Equal(t, 409, b.act(manual).status, "the step is already resolved")
	for _, bad := range []string{"retry it", ""} {
		manual.Set("action", bad)
		require.Equal(t, 400, b.act(manual).status)
	}
}

func TestPages_EscapeValues(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.parked(evil)
	for _, p := range []string{"/", "/orders", page, page + "/cancel", "/orders?customer=" + url.QueryEscape(evil)} {
		a := b.get(p)
		require.Equal(t, 200, a.status, a.text)
		if p != page+"/cancel" {
			require.Contains(t, a.text, "&lt;script&gt;alert(1)", p)
		}
		require.NotContains(t, a.text, "<script>alert", p)
	}
}

func TestOrderPage_DisablesForbiddenActions(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.parked("why")
	w := httptest.NewRecorder()
	b.console.ServeHTTP(w, httptest.NewRequestWithContext(signin.WithUser(t.Context(), signin.User{Name: "v", Role: signin.Viewer}),
		"GET", page, nil))
	require.Contains(t, w.Body.String(), "<fieldset disabled>")
	require.Contains(t, w.Body.String(), "You need the operator role")
	require.NotContains(t, b.get(page).text, "<fieldset disabled>")
}

func TestCancel(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.create()
	require.Contains(t, b.get(page).text, `action="`+page+`/cancel"`)
	require.Contains(t, b.get(page+"/cancel").text, "adds no undo requests")
	require.Contains(t, b.get(page).text, "PENDING", "the preview changes nothing")
	require.Equal(t, 400, b.post("/api"+page+"/cancel", url.Values{"reason": {strings.Repeat("x", 501)}}).status)
	require.Equal(t, 400, b.post("/api"+page+"/cancel", url.Values{}).status, "no reason")
	require.Equal(t, 409, b.post("/orders/1/ship", url.Values{"reason": {"why"}}).status, "not confirmed yet")

	reason := b.cancelForm(page, "changed my mind")
	for range 2 { // duplicate submission
		a := b.post("/api"+page+"/cancel", reason)
		require.Equal(t, 303, a.status)
		require.Equal(t, page, a.header.Get("Location"))
	}
	text := b.get(page).text
	require.Contains(t, text, "CANCELING")
	require.Equal(t, 1, strings.Count(text, "</strong> cancel: changed my mind"))
	require.NotContains(t, text, page+"/cancel", "cancel is no longer offered")

	rejected := b.create()
	reason = b.cancelForm(rejected, "changed my mind")
	b.applyOutcome(rejected, order.SagaCompensated)
	for _, a := range []response{b.get(rejected + "/cancel"), b.post("/api"+rejected+"/cancel", reason)} {
		require.Equal(t, 409, a.status)
		require.Contains(t, a.text, "REJECTED")
	}
}

func TestFind_RedirectsByID(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.create("customerId", "customer-9")
	for id, want := range map[string]string{
		path.Base(page): page, " " + path.Base(page) + " ": page, "customer-9": "/orders?customer=customer-9",
	} {
		a := b.get("/find?id=" + url.QueryEscape(id))
		require.Equal(t, 303, a.status, a.text)
		require.Equal(t, want, a.header.Get("Location"), id)
	}
	unknown := b.get("/find?id=unknown")
	require.Equal(t, 404, unknown.status)
	require.Contains(t, unknown.text, "No results for unknown")
	require.Contains(t, b.get("/orders?customer=customer-9").text, "no consumer has read its event yet")
}

// failingStore is an order store whose methods all return err.
type failingStore struct {
	err error
}

func (s failingStore) Create(context.Context, order.New, order.Request) (order.Result, error) {
	return order.Result{}, s.err
}

func (s failingStore) UpdateStatus(context.Context, int64, order.Status, order.Request) (order.Result, error) {
	return order.Result{}, s.err
}

func (s failingStore) Cancel(context.Context, int64, string, order.Request) (order.Result, error) {
	return order.Result{}, s.err
}

func (s failingStore) Get(context.Context, int64) (order.Order, error) { return order.Order{}, s.err }

func (s failingStore) List(context.Context, order.Filter) ([]order.Order, int64, error) {
	return nil, 0, s.err
}

func TestConsole_StoreErrors(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		err    error
		status int
		text   string
	}{
		"down":     {&order.UnavailableError{Err: errors.New("secret-host rejected")}, 503, "nothing was changed"},
		"in doubt": {&order.UnavailableError{InDoubt: true, Err: errors.New("secret-host cut")}, 503, "may have been saved"},
		"bug":      {errors.New("secret-host: column missing"), 500, "see the console log"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			var log strings.Builder
			cfg := b.console.Config
			cfg.Sample = orderpages.Service{Orders: failingStore{tt.err}, Ebb: cfg.StatusConfig, CurrencyScale: orders.Scale}
			cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
			b.console = newConsole(t, cfg)
			sent := b.post("/orders", form("key", "page-KEPT"))
			require.Equal(t, tt.status == 503, strings.Contains(sent.text, `value="page-KEPT"`), "the form keeps its idempotency key")
			for _, a := range []response{b.get("/orders"), sent} {
				require.Equal(t, tt.status, a.status)
				require.Contains(t, a.text, tt.text)
				require.NotContains(t, a.text, "secret-host")
			}
			require.Contains(t, log.String(), "secret-host")
		})
	}
}
