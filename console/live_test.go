package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/console/signin"
)

func (b fixture) poll(path string) response {
	b.Helper()
	return call(b.T, b.console, http.MethodGet, path, nil, signin.PollHeader, "1")
}

func TestPoll_ReturnsCurrentContent(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.Contains(t, b.poll("/orders").text, "No orders found")
	b.create("customerId", "customer-news")
	got := b.poll("/orders")
	require.Contains(t, got.text, "customer-news")
	require.NotContains(t, got.text, "<html")
	require.NotEmpty(t, got.header.Get(signin.PollHeader))
}

func TestPoll_FailsOnEveryPageWithoutDatabase(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.pool.Close()
	for _, path := range []string{
		"/", "/orders", "/aggregates", "/aggregates/order/1",
		"/operations", "/operations/1", "/deadletters", "/deadletters/1", "/destinations", "/destinations/a",
		"/simulator", "/api/status",
	} {
		got := b.poll(path)
		require.Equal(t, http.StatusServiceUnavailable, got.status, path)
		require.Contains(t, got.text, "The database is unreachable", path)
	}
}
