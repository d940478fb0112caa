package console_test

import (
	"html"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/keyring"
)

func TestActivity_TotalsLinkToLists(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	b.exec("UPDATE ebb.sagas SET state = 'COMPENSATED' WHERE aggregate_id = 'rejected'")
	for _, c := range []struct{ page, chart, count, ids string }{
		{"/", "completed", "0", ""}, {"/?range=7d", "completed", "1", "done"}, {"/?range=24h", "undone", "1", "rejected"},
	} {
		link := regexp.MustCompile(`id="chart-` + c.chart + `".*?<strong><a href="([^"]+)">([^<]+)`).FindStringSubmatch(b.get(c.page).text)
		require.NotNil(t, link, c)
		require.Equal(t, c.count, link[2], c)
		require.Equal(t, c.ids, b.ids(html.UnescapeString(link[1])), c)
	}
	require.NotContains(t, b.get("/").text, "≈")
	require.Contains(t, b.get("/api/activity?range=7d").text, `"completed":1,"compensated":1,"open":3`)
	for _, path := range []string{"/?range=2h", "/api/activity?range=2h", "/api/activity?source=booking"} {
		require.Equal(t, 400, b.get(path).status, path)
	}
}

func TestActivity_LabelsEstimates(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	for _, text := range []string{"No orders completed in this period", "No orders undone in this period", "No sources or destinations"} {
		require.Contains(t, b.get("/").text, text)
	}
	_, err := b.pool.Exec(t.Context(), `INSERT INTO ebb.events
		(id, type, aggregate_type, aggregate_id, aggregate_version, schema_id, encrypted)
		SELECT md5(i::text)::uuid, 'placed', 'booking', i, 1, 0, false FROM generate_series(1, 9000) i`)
	require.NoError(t, err)
	page := b.get("/").text
	require.Contains(t, page, "estimated from 1 in 4 orders")
	require.Contains(t, page, ">≈0</a></strong> orders")
}
