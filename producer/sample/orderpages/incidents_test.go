package orderpages_test

import (
	"errors"
	"log/slog"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/producer/sample/incident"
	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/producer/sample/orderpages"
)

// press presses an incident's button, and returns the page that it leads to.
func (b fixture) press(name string) string {
	b.Helper()
	a := b.post(orderpages.IncidentsPath+"/"+name, url.Values{})
	require.Equal(b.T, orderpages.IncidentsPath+"#"+name, a.header.Get("Location"), a.text)
	return b.get(orderpages.IncidentsPath).text
}

// latestOrders returns the latest n orders, latest first.
func (b fixture) latestOrders(n int) []order.Order {
	b.Helper()
	orders, _, err := b.orders.List(b.Context(), order.Filter{Limit: n})
	require.NoError(b.T, err)
	require.Len(b.T, orders, n)
	return orders
}

func TestIncidents_WorkInAnyOrder(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for i, step := range []struct {
		button         string
		down, refusing bool
	}{
		{button: "outage", down: true},
		{button: "outage", down: true},
		{button: "refuse", refusing: true},
		{button: "outage", down: true, refusing: true},
		{button: "lose", refusing: true},
		{button: "outage", down: true, refusing: true},
		{button: "decline", refusing: true},
		{button: "outage", down: true, refusing: true},
		{button: "repair"},
	} {
		page := b.press(step.button)
		require.Equal(t, step.down, b.simulator.Settings().IsDown(simulator.Billing), "step %d", i)
		require.Equal(t, step.refusing, b.simulator.Settings().RefusesRefunds(), "step %d", i)
		require.Equal(t, step.down, strings.Contains(page, "Down now"), "step %d", i)
		require.Equal(t, step.refusing, strings.Contains(page, "Refusing now"), "step %d", i)
		require.Contains(t, page, `id="order-`+b.latestOrders(1)[0].Number()+`"`, "step %d", i)
	}
	require.Equal(t, 404, b.post(orderpages.IncidentsPath+"/flood", url.Values{}).status)
}

func TestIncidents_RepairEndsFailuresThatWereSetByHand(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.press("repair")
	healthy := b.simulator.Settings()
	_, err := b.simulator.ChangeSettings(simulator.Settings{
		Rates:      map[string]simulator.Rate{"inventory.reserve": 1},
		Rejections: map[string]simulator.Rate{simulator.Shipping: 1},
		Latency:    map[string]simulator.Duration{simulator.Billing: 1},
		Reject:     map[string][]string{simulator.Billing: {"7"}},
	})
	require.NoError(t, err)
	b.press("repair")
	require.Equal(t, healthy, b.simulator.Settings())
}

func TestIncidents_LinkToTheLatestOrderOnceEbbKnowsIt(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for range 2 {
		require.NotContains(t, b.press("decline"), `id="decline-look"`)
		declined := b.latestOrders(1)[0].Number()
		b.applyOutcome("/sample/orders/"+declined, order.SagaCompensated)
		require.Contains(t, b.get(orderpages.IncidentsPath).text, `id="decline-look" href="`+consoleURL+`/aggregates/order/`+declined+`"`)
	}
}

func TestIncidents_CancelOnlyTheirOwnPaidOrders(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.press("refuse")
	b.applyOutcome("/sample/orders/"+b.latestOrders(1)[0].Number(), order.SagaCompleted)
	b.applyOutcome(b.create(), order.SagaCompleted)

	require.NoError(t, incident.CancelConfirmed(t.Context(), b.orders))
	var statuses []order.Status
	for _, o := range b.latestOrders(4) {
		statuses = append(statuses, o.Status)
	}
	require.Equal(t, []order.Status{order.StatusConfirmed, order.StatusCanceling, order.StatusPending, order.StatusPending}, statuses)
}

func TestIncidents_ReportOrdersThatWereNotPlaced(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	b := setup(t, func(cfg *orderpages.Config) {
		cfg.Store = failingStore{&order.UnavailableError{Err: errors.New("secret-host rejected")}}
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	})
	a := b.post(orderpages.IncidentsPath+"/outage", url.Values{})
	require.Equal(t, 503, a.status)
	require.Contains(t, a.text, "the simulated APIs were changed")
	require.NotContains(t, a.text, "secret-host")
	require.Contains(t, log.String(), "secret-host")
}
