package orderpages_test

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/order"
)

// form returns a valid order form, with changes given as pairs of name and value.
func form(values ...string) url.Values {
	v := url.Values{"customerId": {"customer-1"}, "totalAmount": {"99.90"}, "currency": {"EUR"}, "shippingType": {"domestic"}}
	for i := 0; i+1 < len(values); i += 2 {
		v.Set(values[i], values[i+1])
	}
	return v
}

// create creates an order with the form and returns the path of its page.
func (b fixture) create(values ...string) string {
	b.Helper()
	a := b.post("/sample/orders", form(values...))
	require.Equal(b.T, http.StatusSeeOther, a.status, a.text)
	return a.header.Get("Location")
}

func (b fixture) applyOutcome(path string, kind order.Trigger) {
	b.Helper()
	var id int64
	_, err := fmt.Sscanf(path, "/sample/orders/%d", &id)
	require.NoError(b.T, err)
	o, err := b.orders.Get(b.Context(), id)
	require.NoError(b.T, err)
	outcome := order.Outcome{
		OrderID: id, SagaID: o.CreatedEvent, Kind: kind, Revision: o.SagaRevision + 1, Reason: "billing do needs action: <why>",
	}
	_, err = b.orders.ApplyOutcomes(b.Context(), []order.Outcome{outcome})
	require.NoError(b.T, err)
}

func TestOrderForm_CreatesOrder(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.Contains(t, b.get("/sample/").text, "No orders found")
	blank := b.get("/sample/orders/new")
	require.Equal(t, 200, blank.status)
	key := regexp.MustCompile(`name="key" value="(page-[A-Z0-9]+)"`).FindStringSubmatch(blank.text)
	require.Len(t, key, 2)

	path := b.create("key", key[1], "customerId", " customer-7 ", "totalAmount", "0012.5", "currency", "eur")
	require.Equal(t, path, b.create("key", key[1], "customerId", "customer-7", "totalAmount", "12.50"),
		"resubmitting the form must not create a duplicate")
	shown := b.get(path)
	require.Equal(t, 200, shown.status)
	require.Contains(t, shown.text, "customer-7")
	require.Contains(t, shown.text, "12.50 EUR")
	require.Contains(t, shown.text, "Pending</span>")

	again := b.post("/sample/orders", form("key", key[1], "totalAmount", "13"))
	require.Equal(t, 409, again.status)
	require.Contains(t, again.text, "already used to create an order")
	require.NotContains(t, again.text, key[1], "the form has a new key")
	require.NotEqual(t, path, b.create("key", "invalid key"))
	list := b.get("/sample/").text
	require.Equal(t, 2, strings.Count(list, `id="order-`))
}

func TestOrderForm_ReportsInvalidFields(t *testing.T) {
	t.Parallel()
	b := setup(t)
	a := b.post("/sample/orders", form("customerId", "", "totalAmount", `9.999"><script>`, "currency", "<b>", "shippingType", "express"))
	require.Equal(t, 400, a.status)
	for _, text := range []string{
		"Customer must not be empty", "Amount is not a decimal number", "Currency must be an ISO 4217 code", "Shipping must be",
		`value="9.999&#34;&gt;&lt;script&gt;"`, `value="&lt;B&gt;"`,
	} {
		require.Contains(t, a.text, text)
	}
	for amount, problem := range map[string]string{
		"0.001": "3 decimal places, the limit is 2", "-1": "negative", "0": "greater than 0", "": "not a decimal",
	} {
		require.Contains(t, b.post("/sample/orders", form("totalAmount", amount)).text, problem, amount)
	}
	require.Contains(t, b.post("/sample/orders", form("totalAmount", "1.5", "currency", "JPY")).text, "the limit is 0")
	require.Equal(t, 413, b.post("/sample/orders", form("customerId", strings.Repeat("x", 70_000))).status)
	require.Equal(t, 400, b.call("POST", "/sample/orders", nil).status, "empty body")
	require.Contains(t, b.get("/sample/").text, "No orders found")
}

func TestOrderList_PaginatesAndFilters(t *testing.T) {
	t.Parallel()
	b := setup(t)
	var paths []string
	for range 27 {
		paths = append(paths, b.create())
	}
	b.applyOutcome(paths[0], order.SagaParked)
	first := b.get("/sample/").text
	require.Contains(t, first, `href="`+paths[26]+`"`)
	require.NotContains(t, first, `href="`+paths[1]+`"`)
	older := regexp.MustCompile(`id="older" href="([^"]+)"`).FindStringSubmatch(first)
	require.Len(t, older, 2)
	second := b.get(older[1]).text
	require.Contains(t, second, `href="`+paths[1]+`"`)
	require.Contains(t, second, `id="latest" href="/sample/"`)
	require.NotContains(t, second, `id="older"`)

	flagged := b.get("/sample/?attention=true").text
	require.Contains(t, flagged, `href="`+paths[0]+`"`)
	require.Contains(t, flagged, "Needs action</span>")
	require.NotContains(t, flagged, `href="`+paths[1]+`"`)
	require.Contains(t, b.get("/sample/?status=SHIPPED").text, "No orders found")
	for _, bad := range []string{"/sample/?status=open", "/sample/?before=x", "/sample/?before=-1", "/sample/?status=%zz"} {
		require.Equal(t, 400, b.get(bad).status, bad)
	}
}

func TestOrderPage_Cancels(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.create()
	require.Contains(t, b.get(page).text, `action="`+page+`/cancel"`)
	for _, reason := range []string{"", strings.Repeat("x", 501)} {
		require.Equal(t, 400, b.post(page+"/cancel", url.Values{"reason": {reason}}).status)
	}
	require.Contains(t, b.get(page).text, "Pending</span>")

	reason := url.Values{"reason": {"changed my mind"}}
	for range 2 { // duplicate submission
		require.Equal(t, page, b.post(page+"/cancel", reason).header.Get("Location"))
	}
	text := b.get(page).text
	require.Contains(t, text, "Canceling</span>")
	require.NotContains(t, text, page+"/cancel", "cancel is no longer offered")
	canceled, err := b.orders.Get(t.Context(), 1)
	require.NoError(t, err)
	require.EqualValues(t, 2, canceled.Version, "one cancel event")

	rejected := b.create()
	b.applyOutcome(rejected, order.SagaCompensated)
	a := b.post(rejected+"/cancel", reason)
	require.Equal(t, 409, a.status)
	require.Contains(t, a.text, "REJECTED")
}

func TestOrderPage_ShipsAndDelivers(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.create()
	require.NotContains(t, b.get(page).text, page+"/ship")
	require.Equal(t, 409, b.post(page+"/ship", nil).status, "not confirmed yet")

	b.applyOutcome(page, order.SagaCompleted)
	for _, step := range []struct{ command, status string }{{"/ship", "Shipped"}, {"/deliver", "Delivered"}} {
		require.Contains(t, b.get(page).text, `action="`+page+step.command+`"`)
		require.Equal(t, page, b.post(page+step.command, nil).header.Get("Location"))
		require.Contains(t, b.get(page).text, step.status+"</span>")
	}
	require.NotContains(t, b.get(page).text, "<form")
}
