package console_test

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga/sagastore"
)

func TestAudit_ListsWhoDidWhatAndWhy(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	plan := planIn(t, b.get("/api/plan?action=retry&destination=to-visit").text)
	skip := actionFields(t, b.get("/aggregates/booking/parked").text, "skip")
	skip.Set("reason", "duplicate")
	for _, a := range []response{
		b.post("/api/destinations/to-visit/pause", url.Values{"reason": {"maintenance"}}),
		b.post("/api/operations", url.Values{"plan": {plan}, "reason": {"fixed"}}),
		b.post("/api/operations/1/stop", url.Values{"reason": {"too early"}}),
		b.post("/api/actions", skip),
	} {
		require.Equal(t, 303, a.status, a.text)
	}
	for i := range 25 {
		require.NoError(t, b.sagas.RecordAction(t.Context(), "ship", "booking done", sagastore.Action{Who: "kim", Reason: fmt.Sprint(i)}))
	}
	require.Equal(t, "kim ship booking/done 24", b.rows("/audit")[0])
	older := b.rows(html.UnescapeString(regexp.MustCompile(`id="older" href="([^"]+)"`).FindStringSubmatch(b.get("/audit").text)[1]))
	require.Len(t, older, 4)
	require.Regexp(t, "^operator-1 skip .* PARKED → SKIPPED booking/parked duplicate$", older[0])
	require.Equal(t, []string{
		"operator-1 stop operation operation 1 too early",
		"operator-1 start retry operation 1 parked steps at to-visit fixed",
		"operator-1 pause destination to-visit maintenance",
	}, older[1:])
	require.Equal(t, 400, b.get("/audit?after=x").status)
}

func TestAudit_MasksCustomer(t *testing.T) {
	t.Parallel()
	b := setup(t)
	_, err := b.pool.Exec(t.Context(),
		"INSERT INTO ebb.operations (action, selection, who, reason, rate) VALUES ('cancel', $1, 'ops', 'fraud', 0)",
		"orders of"+sagastore.CustomerLabel+"someone@example.com")
	require.NoError(t, err)
	page := b.get("/audit").text
	require.Contains(t, page, "orders of customer ***")
	require.NotContains(t, page, "someone")
}
