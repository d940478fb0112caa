package console_test

import (
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/signin"
)

func TestDestinationPage_ShowsMaskedCalls(t *testing.T) {
	t.Parallel()
	b := setup(t)
	file := b.registerFile(payFile)
	require.Contains(t, b.get("/destinations/pay").text, "No calls yet")
	const event = `{"kind":"card","currency":"EUR","pan":"4","pin":"1","payer":"x"}`
	b.charge(file, event, 200, `{"id":"c","token":"t"}`)
	b.charge(file, event, 402, `{"code":"card_declined"}`)
	b.charge(file, event, 500, `{"message":"secret name"}`)

	page := b.sendAs(signin.Viewer, "GET", "/destinations/pay", "").text
	require.Contains(t, page, "failed (33.3%), 1 rejected")
	require.Regexp(t, `(?s)id="call-list".*href="/aggregates/booking/3".*>500 secret name<`+
		`.*href="/aggregates/booking/2".*>402 card_declined<.*href="/aggregates/booking/1".*>200<`, page)
	require.NotContains(t, page, "Pause…")
	require.Contains(t, b.get("/destinations").text, ">33.3%<")
	rejected := b.get("/api/destinations/pay/calls?only=rejected").text
	require.Contains(t, rejected, `"error":"card_declined"`)
	require.NotContains(t, rejected, "secret name")

	b.registerFile(payFile + "redact: { body: [$.message] }\n")
	for _, path := range []string{"/destinations/pay", "/api/destinations/pay/calls"} {
		require.Contains(t, b.get(path).text, "card_declined")
		require.NotContains(t, b.get(path).text, "secret name")
	}
	for _, query := range []string{"only=slow", "before=noon", "range=2h"} {
		require.Equal(t, 400, b.get("/api/destinations/pay/calls?"+query).status, query)
	}
	require.Equal(t, 404, b.get("/api/destinations/none/calls").status)
}

func TestDestinationPage_KeepsFilterWhilePaging(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.registerFile(payFile)
	b.exec(`INSERT INTO ebb.calls (saga_id, destination, direction, epoch, attempt, worker, sent, settled, fenced, outcome, started_at,
		duration_us, recorded_at)
	SELECT gen_random_uuid(), 'pay', 'do', 1, 1, 'w', true, false, false, CASE i % 2 WHEN 0 THEN 'RETRY' ELSE 'REJECTED' END, now(), 1,
		now() - i * interval '1 s' FROM generate_series(1, 46) i`)
	first := b.get("/destinations/pay?only=failed").text
	require.Equal(t, 20, strings.Count(first, "Failed</span>"))
	older := regexp.MustCompile(`id="older" href="([^"#]+)`).FindStringSubmatch(first)
	require.NotNil(t, older)
	second := b.get(html.UnescapeString(older[1])).text
	require.Equal(t, 3, strings.Count(second, "Failed</span>"))
	require.NotContains(t, second, "Rejected</span>")
	require.NotContains(t, second, `id="older"`)
}

func TestDestinations_ShowOwnHealthAndProblems(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("Gateway timeout")
	b.registerFile(payFile)
	require.Equal(t, 303, b.post("/api/destinations/pay/pause", url.Values{"reason": {"maintenance"}}).status)
	require.Regexp(t, `(?s)>inventory<.*Up</span>.*step=PARKED">1<.*>pay<.*Paused</span>`, b.get("/destinations").text)

	paused := b.get("/destinations/pay").text
	require.Contains(t, paused, `id="resume"`)
	require.Contains(t, paused, "“maintenance”")
	require.NotContains(t, paused, `id="needs-action"`)
	blocked := b.get("/destinations/inventory").text
	require.Contains(t, blocked, `id="pause"`)
	require.Contains(t, blocked, `id="needs-action"`)
	require.NotContains(t, blocked, "“maintenance”")
}
