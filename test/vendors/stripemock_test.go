package vendors

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStripeMock(t *testing.T) {
	t.Parallel()
	env := map[string]string{"STRIPE_KEY": stripeKey, "STRIPE_URL": serve(t, "stripe-mock", func(port string) []string {
		return []string{"-http-addr", "127.0.0.1:" + port, "-https-addr", "127.0.0.1:", "-strict-version-check"}
	})}
	prices := []price{
		usd, jpy, kwd,
		// https://docs.stripe.com/currencies#special-cases
		{"ISK", "500", "250", "50000", "25000"}, {"UGX", "5000", "2500", "500000", "250000"}, {"MGA", "5000.00", "2500.00", "5000", "2500"},
	}
	for name, calls := range map[string][]string{
		"stripe":           {"request", "poll", "abort", "lookup", "undo", "undo.poll", "undo.lookup"},
		"stripe-authorize": {"request", "poll", "abort", "lookup", "undo", "undo.lookup"},
	} {
		t.Run(name, func(t *testing.T) {
			eachSample(t, prices, func(t *testing.T, event sample) {
				all := newStep(t, shipped(t, name), env, event).requireValid(`{"id": "pi_1"}`, `{"id": "re_1"}`)
				require.ElementsMatch(t, calls, slices.Collect(maps.Keys(all)))

				// stripe-mock echoes the parameters that it has parsed.
				require.Equal(t, event.totalMinor, field(t, all["request"].Body, "amount"))
				require.Equal(t, strconv.Quote(strings.ToLower(event.currency)), field(t, all["request"].Body, "currency"))
				form, err := url.ParseQuery(string(all["request"].request.Payload()))
				require.NoError(t, err)
				require.Equal(t, event.ifLines(event.unitMinor), form.Get("amount_details[line_items][0][unit_cost]"))
				require.Equal(t, event.ifLines("Tasse & Löffel"), form.Get("amount_details[line_items][0][product_name]"))
			})
		})
	}
	t.Run("stripe-capture", func(t *testing.T) {
		all := newStep(t, shipped(t, "stripe-capture"), env, sample{price: usd}).requireValid(`{"id": "pi_1"}`, `{"id": "re_1"}`)
		require.ElementsMatch(t, []string{"request", "poll", "lookup", "undo", "undo.poll", "undo.lookup"}, slices.Collect(maps.Keys(all)))
	})
	for _, p := range prices {
		t.Run("stripe-refund "+p.currency, func(t *testing.T) {
			all := newStep(t, shipped(t, "stripe-refund"), env, sample{price: p}).requireValid(`{"id": "re_1"}`, "")
			require.ElementsMatch(t, []string{"request", "poll", "lookup"}, slices.Collect(maps.Keys(all)))
			require.Equal(t, p.unitMinor, field(t, all["request"].Body, "amount"))
		})
	}
	for name, change := range map[string][2]string{
		"decimal amount":    {"minor(event.totalAmount, event.currency, {'ISK': 2, 'MGA': 0, 'UGX': 2})", "event.totalAmount"},
		"unknown parameter": {"unit_cost:", "unit_price:"},
		"other API version": {"Stripe-Version: 2", "Stripe-Version: 1"},
	} {
		t.Run("rejects "+name, func(t *testing.T) {
			x := newStep(t, replace(t, shipped(t, "stripe"), change[0], change[1]), env, sample{usd, true}).request()
			require.Equal(t, http.StatusBadRequest, x.Status, "%s", x.Body)
		})
	}
}
