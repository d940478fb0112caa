package console_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/console/signin"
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

	b.pool.Close()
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
