package orderpages_test

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/orderpages"
)

func TestSimulator_SetsRates(t *testing.T) {
	t.Parallel()
	b := setup(t)
	const page = "/sample/simulator"
	require.Contains(t, b.get(page).text, `name="failure:billing.charge"`)
	require.Equal(t, 303, b.post(page, url.Values{"failure:billing.charge": {"0.25"}, "rejection:shipping": {"1"}}).status)
	now := b.simulator.Settings()
	require.Equal(t, "0.25", now.Rates["billing.charge"].String())
	require.Equal(t, "1", now.Rejections["shipping"].String())

	for name, value := range map[string]string{"failure:billing.charge": "often", "failure:partner": "1", "latency:billing": "1"} {
		require.Equal(t, 400, b.post(page, url.Values{name: {value}}).status, name)
	}
	require.Equal(t, now, b.simulator.Settings())
}

func TestSimulator_IsOptional(t *testing.T) {
	t.Parallel()
	b := setup(t, func(cfg *orderpages.Config) { cfg.Simulator = nil })
	require.NotContains(t, b.get("/sample/").text, "Simulator")
	require.NotContains(t, b.get("/sample/").text, "Incidents")
	require.Equal(t, 404, b.get("/sample/incidents").status)
	require.Equal(t, 404, b.get("/sample/simulator").status)
}
