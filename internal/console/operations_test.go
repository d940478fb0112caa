package console_test

import (
	"html"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

func TestOperation_Lifecycle(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for range 3 {
		b.parked("Gateway timeout")
	}
	require.Contains(t, b.get("/destinations").text, `step=PARKED">3</a>`)
	shown := b.get("/operations/new?action=retry&destination=inventory&error=400").text
	require.Contains(t, shown, "Retry 3 bookings worth 299.70 CHF")
	require.Contains(t, b.get("/operations/new?action=retry").text, "selection matches everything")
	require.Contains(t, b.get("/operations/new?action=replay&destination=partner&since=2h").text, "partner")
	require.Equal(t, 400, b.get("/api/plan?action=retry&destination=inventory&since=noon").status)
	require.Contains(t, b.get("/api/plan?action=retry&destination=inventory").text, `"steps":3`)

	form := url.Values{"reason": {"the gateway is back"}}
	started := b.post("/api/operations", url.Values{"plan": {planIn(t, shown)}, "reason": form["reason"]})
	require.Equal(t, 303, started.status, started.text)
	path := started.header.Get("Location")
	require.Contains(t, b.get(path).text, "0 of 3 succeeded")
	require.Contains(t, b.get(path).text, path+`/items/PENDING">3<`)
	require.Equal(t, 3, strings.Count(b.get(path+"/items/PENDING").text, `href="/aggregates/booking/`))
	require.Contains(t, b.get(path+"/items/FAILED").text, "No items")
	require.Equal(t, 404, b.get(path+"/items/other").status)
	for _, step := range [][2]string{{"pause", "PAUSED"}, {"resume", "RUNNING"}} {
		require.Equal(t, 303, b.post("/api"+path+"/"+step[0], form).status)
		require.Contains(t, b.get("/api"+path).text, `"state":"`+step[1]+`"`)
	}
	require.Equal(t, 303, b.post("/api"+path+"/stop", form).status)
	require.Contains(t, b.get(path).text, "the gateway is back (operator-1)")
	require.Contains(t, b.get("/api"+path).text, `"state":"STOPPED"`)
	require.Contains(t, b.get("/operations").text, "Stopped")
	require.Equal(t, 409, b.post("/api"+path+"/resume", form).status, "a stopped operation cannot be resumed")
	require.Equal(t, 404, b.get("/operations/99").status)
	require.Equal(t, 400, b.post("/api/operations", url.Values{"plan": {planIn(t, shown)}}).status, "without a reason")
	require.Contains(t, b.get("/operations/new?action=retry&destination=inventory&error=409").text, "Nothing to do")
}

func TestDestination_TimedPause(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.parked("Gateway timeout")
	form := url.Values{"reason": {"maintenance"}, "for": {"1d"}}
	require.Equal(t, 303, b.post("/api/destinations/inventory/pause", form).status)
	shown := b.get("/destinations/inventory").text
	require.Contains(t, shown, "Paused for 2")
	require.Contains(t, shown, "destination: inventory")
	require.Equal(t, 303, b.post("/api/destinations/inventory/pause", form).status)
	require.Equal(t, 303, b.act(actionFields(t, b.get(page).text, "retry")).status)
	require.Contains(t, b.get("/").text, `href="/destinations/inventory">Resume…`)
	require.Equal(t, 400, b.post("/api/destinations/inventory/resume", form).status, "for applies only to pause")
	form.Del("for")
	require.Equal(t, 303, b.post("/api/destinations/inventory/resume", form).status)
	require.NotContains(t, b.get("/destinations").text, "Paused")
	require.Equal(t, 404, b.post("/api/destinations/partner/pause", form).status)
	require.Equal(t, 400, b.post("/api/destinations/inventory/pause", url.Values{"reason": {"x"}, "for": {"soon"}}).status)
}

func TestDeadLetters_ShowAndDismiss(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for offset := range int64(2) {
		r := &kgo.Record{
			Topic: bookingTopic, Offset: offset, Key: []byte("<7>"), Value: []byte("\x00\x01<script>"),
			Headers: []kgo.RecordHeader{{Key: "eventType", Value: []byte("placed")}},
		}
		storetest.SaveDeadLetter(t, b.sagas, inbox.PositionOf(r), inbox.DeadLetter(r, "no header id"))
	}
	list := b.get("/deadletters").text
	require.Contains(t, list, "No header id")
	require.Contains(t, list, `href="/deadletters/retry?topic=booking.events&amp;cause=no%20header%20id"`)
	const group = "/deadletters?topic=booking.events&cause="
	require.Contains(t, html.UnescapeString(list), group+`no%20header%20id#records">2 records<`)
	require.Equal(t, 2, strings.Count(b.get(group+"no+header+id").text, `id="letter-`))
	require.NotContains(t, b.get(group+"other").text, `id="letter-`)
	require.Contains(t, b.get("/deadletters/1").text, "00 01 3c 73 63 72 69 70")
	require.Contains(t, b.get("/deadletters/retry?cause=no+header").text, "Nothing can be retried yet")
	ended := b.post("/api/deadletters/dismiss", url.Values{
		"plan": {planIn(t, b.get("/deadletters/retry?cause=no+header").text)}, "reason": {"a test"},
	})
	require.Equal(t, 303, ended.status, ended.text)
	require.Contains(t, b.get("/deadletters").text, "No dead letters")
	require.Contains(t, b.get("/api/deadletters/dismiss").text, `"items":0`)
}

func TestRoles_BulkRequiresAdmin(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for _, path := range []string{"/api/operations", "/api/operations/1/stop", "/api/deadletters/retry",
		"/api/deadletters/dismiss", "/api/destinations/inventory/compensate"} {
		r := httptest.NewRequestWithContext(signin.WithUser(t.Context(), signin.User{Role: signin.Operator}), "POST", path, strings.NewReader(""))
		w := httptest.NewRecorder()
		b.console.ServeHTTP(w, r)
		require.Equal(t, 403, w.Code, path)
		require.Contains(t, w.Body.String(), "admin")
	}
}

func TestPreview_RejectsFiltersThatWouldBeIgnored(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("timeout")
	for _, filter := range []string{"id=", "customer=", "destination=", "error", "to=", "to=0001-01-01T00:00:00Z"} {
		require.Equal(t, 400, b.get("/api/plan?action=cancel&since=1h&"+filter).status, filter)
	}
	for _, filter := range []string{"id=", "topic=", "cause=", "since="} {
		require.Equal(t, 400, b.get("/api/deadletters/dismiss?"+filter).status, filter)
	}
	require.Contains(t, b.get("/operations/new?action=retry&destination=inventory&customer=&until=").text, "Retry 1 booking")
}
