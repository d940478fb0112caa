package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/signin"
)

func (b fixture) poll(path string) response {
	b.Helper()
	return call(b.T, b.console, http.MethodGet, path, nil, signin.PollHeader, "1")
}

func TestPoll_ReturnsCurrentContent(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.Contains(t, b.poll("/aggregates").text, "No bookings yet")
	b.parked("timeout")
	got := b.poll("/aggregates")
	require.Contains(t, got.text, "booking/1")
	require.NotContains(t, got.text, "<html")
	require.NotEmpty(t, got.header.Get(signin.PollHeader))
}

func TestPoll_FailsOnEveryPageWithoutDatabase(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.console.Pool.Close()
	for _, path := range []string{
		"/", "/aggregates", "/aggregates/booking/1",
		"/operations", "/operations/1", "/deadletters", "/deadletters/1", "/destinations", "/destinations/a",
		"/sources", "/api/status",
	} {
		got := b.poll(path)
		require.Equal(t, http.StatusServiceUnavailable, got.status, path)
		require.Contains(t, got.text, "The database is unreachable", path)
	}
}
