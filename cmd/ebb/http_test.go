package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// A web page open in the operator's browser can reach 127.0.0.1, either under its own host name
// (DNS rebinding) or with a cross-origin request. No server may let it read or write.
func TestHTTP_RejectsCrossSiteRequests(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	p := startPipeline(t, "testdata/destinations")
	send := func(method, url, host string, header ...string) int {
		var body string
		if method == http.MethodPost {
			body = `{"schema":"\"string\""}`
		}
		r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
		require.NoError(t, err)
		r.Host = host
		for i := 0; i < len(header); i += 2 {
			r.Header.Set(header[i], header[i+1])
		}
		resp, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		return resp.StatusCode
	}
	for _, url := range []string{
		p.run.HTTP + "/api/orders", p.run.HTTP + "/", p.run.Ops + "/metrics",
		p.run.Simulator + "/simulator/effects", p.run.Registry[0] + "/subjects",
	} {
		require.Equal(t, http.StatusOK, send(http.MethodGet, url, ""), url)
		require.Equal(t, http.StatusMisdirectedRequest, send(http.MethodGet, url, "evil.example"), url)
	}
	for _, url := range []string{
		p.run.HTTP + "/api/orders/1/cancel", p.run.HTTP + "/orders", p.run.Simulator + "/api/billing", p.run.Registry[0] + "/subjects/s/versions",
	} {
		require.Equal(t, http.StatusForbidden,
			send(http.MethodPost, url, "", "Origin", "https://evil.example", "Content-Type", "text/plain"), url)
	}
	require.Equal(t, http.StatusNotFound, send(http.MethodGet, p.run.HTTP+"/metrics", ""), "metrics are not public")
}
