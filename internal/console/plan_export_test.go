package console_test

import (
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/signin"
)

func TestPlan_AnswersFromExport(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for range 2 {
		b.parked("timeout")
	}
	b.exec("UPDATE ebb.steps SET doubt = 'attempt' WHERE state = 'PARKED'")
	require.Contains(t, b.get("/operations/export?destination=inventory&direction=do").text, "<option selected>inventory")

	page := b.post("/api/plan/export", url.Values{
		"destination": {"inventory"}, "direction": {"do"}, "resolution": {"happened"}, "withoutResponse": {"true"},
		"exportedAt": {"2100-01-01T00:00:00.123Z"},
		"export":     {"order,id\r\n" + strings.Repeat("1,R-1\r\n", 10_000)}, "match": {"order"}, "where": {""}, "field": {""}, "complete": {""},
	})
	require.Contains(t, page.text, "until 2100-01-01")
	require.Contains(t, page.text, "(1 answered by a row, 0 to send if still needed), and leave 1 in doubt")
	require.Equal(t, 303, b.post("/api/operations", url.Values{"plan": {planIn(t, page.text)}, "reason": {"see the export"}}).status)

	const body = `{"destination":"inventory","direction":"do","resolution":"happened","withoutResponse":true,"match":"order",` +
		`"export":"order\n1\n","exportedAt":"2100-01-01T00:00:00Z","complete":`
	require.Contains(t, b.sendAs(signin.Operator, "POST", "/api/plan/export", body+"1}").text, `"items":2`)
	require.Equal(t, 400, b.sendAs(signin.Operator, "POST", "/api/plan/export", body+"2}").status)
}
