package console_test

import (
	"encoding/json"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/signin"
)

func TestPlan_AnswersWithSheet(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for range 2 {
		b.parked("timeout")
	}
	b.exec("UPDATE ebb.steps SET doubt = 'attempt', sent_until = now() WHERE state = 'PARKED'")
	require.Contains(t, b.get("/operations/sheet?destination=inventory&direction=do").text, "<option selected>inventory")
	require.Equal(t, 400, b.get("/api/sheet?direction=do").status)
	questions := b.get("/api/sheet?destination=inventory&direction=do").text
	require.Equal(t, 2, strings.Count(questions, ",,\n"), questions)

	// The sheet is larger than any other request may be.
	filled := strings.Replace(questions, ",,\n", ",happened,\r\n", 1) + strings.Repeat("stale,,,,,,,,,,,\n", 9000)
	page := b.post("/api/plan/sheet", url.Values{"sheet": {filled}, "withoutResponse": {"true"}, "responseStatus": {""}})
	require.Contains(t, page.text, "Record 1 answer (1 happened, 0 rejected, 0 to send if still needed), and leave 1 in doubt")
	require.Contains(t, page.text, "no longer open: 9,000")
	require.Contains(t, page.text, ">Record answers for 1 booking worth")
	require.Contains(t, page.text, "Stays in doubt: its answer is blank")
	require.Contains(t, page.text, "and 1 left in doubt")
	require.NotRegexp(t, "Resolve|[Ss]kipped", page.text)
	require.Equal(t, 303, b.post("/api/operations", url.Values{"plan": {planIn(t, page.text)}, "reason": {"see the report"}}).status)

	question := regexp.MustCompile(`(?m)^q[0-9a-f]+,`).FindAllString(questions, -1)
	fromQuery := "question,answer,why_blank\n" + question[0] + "rejected,\n" + question[1] + ",the amount or currency differs\n"
	page = b.post("/api/plan/sheet", url.Values{"sheet": {fromQuery}})
	require.Contains(t, page.text, "1 rejected, 0 to send if still needed), and leave 1")

	body, err := json.Marshal(map[string]string{"sheet": strings.ReplaceAll(questions, ",,\n", ",rejected,\n")})
	require.NoError(t, err)
	require.Contains(t, b.sendAs(signin.Operator, "POST", "/api/plan/sheet", string(body)).text, `"items":2`)
	require.Equal(t, 400, b.sendAs(signin.Operator, "POST", "/api/plan/sheet", `{"sheet":"Charge ID,Order\n"}`).status)
}

func TestSheetPage_NamesTheRoleBeforeTheDownload(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.Regexp(t, "(?s)needs the admin role.*1. Download", b.get("/operations/sheet").text)
	page := b.sendAs(signin.Operator, "GET", "/operations/sheet", "").text
	require.Regexp(t, "(?s)needs the admin role.*an admin must upload it again.*1. Download", page)
}
