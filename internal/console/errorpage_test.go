package console_test

import (
	"context"
	"errors"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/test/testkit"
)

func TestErrorPage_OffersWayForward(t *testing.T) {
	t.Parallel()
	b := setup(t)
	from := func(referer string) string {
		return call(t, b.console, "GET", "/nothing", nil, "Referer", referer).text
	}
	require.Contains(t, from("http://example.com/destinations?a=b"), `id="back" href="/destinations?a=b"`)
	require.Contains(t, from("http://example.com//elsewhere.example"), `id="back" href="/elsewhere.example"`)
	for _, referer := range []string{"", "http://elsewhere.example/audit", "http://example.com/api/actions"} {
		page := from(referer)
		require.NotContains(t, page, `id="back"`, referer)
		require.Contains(t, page, "Open Status", referer)
	}
	require.NotRegexp(t, `(?i)\bsaga`, b.get("/aggregates/booking/1").text)

	b.console.Pool.Close()
	down := b.get("/destinations")
	require.Equal(t, 503, down.status)
	require.Contains(t, down.text, `id="retry" href="/destinations"`)
}

func TestErrorPage_ShowsNothingToUserWithoutRole(t *testing.T) {
	t.Parallel()
	page := setup(t).sendAs(signin.NoRole, "GET", "/", "")
	require.Equal(t, 403, page.status)
	require.NotRegexp(t, `(?i)booking|href="/destinations"|Open Status`, page.text)
}

func TestWrites_RejectedUntilWritable(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("timeout")
	notReady := errors.New("schemas are not loaded")
	b.console = newConsole(t, console.Config{
		StatusConfig:  inspect.StatusConfig{Env: testkit.Env(b.pool), Store: b.sagas},
		CheckWritable: func(context.Context) error { return notReady },
	})
	form := url.Values{"plan": {planIn(t, b.get("/operations/new?action=retry&source=booking").text)}, "reason": {"fixed"}}

	page := b.post("/api/operations", form)
	require.Equal(t, 503, page.status)
	require.Contains(t, page.header.Get("Content-Type"), "text/html")
	require.Contains(t, page.text, "nothing was changed")
	api := b.sendAs(signin.Admin, "POST", "/api/operations", "{}")
	require.Equal(t, 503, api.status)
	require.Equal(t, "application/problem+json", api.header.Get("Content-Type"))
	require.Equal(t, "1", api.header.Get("Retry-After"))

	notReady = nil
	require.Equal(t, 303, b.post("/api/operations", form).status)
}
