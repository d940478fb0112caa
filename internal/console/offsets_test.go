package console_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPlans_RequireAnOffsetExceptInForms(t *testing.T) {
	t.Parallel()
	b := withTwoPeriods(t)
	for _, path := range []string{
		"/api/plan?action=retry&since=", "/api/plan?action=retry&until=", "/api/plan?action=retry&rejectedSince=",
		"/api/plan?action=retry&rejectedUntil=", "/api/deadletters/retry?since=", "/api/deadletters/dismiss?until=",
	} {
		refused := b.get(path + "2026-03-02+09:00")
		require.Equal(t, 400, refused.status, path)
		require.Contains(t, refused.text, "write 2026-03-02T09:00:00Z if you mean UTC", path)

		accepted := b.get(path + "2026-03-02T09:00%2B01:00")
		require.Equal(t, 200, accepted.status, path)
		require.Contains(t, accepted.text, "2026-03-02T08:00:00Z", "the plan of %s must name its period", path)
	}

	page := b.get("/operations/new?action=retry&since=2026-03-02").text
	require.Contains(t, page, "2026-03-02 00:00:00 UTC")
	require.Contains(t, page, "Since (UTC)")
	require.Contains(t, page, "Until (UTC)")
}
