package main

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

func TestAuth_RequiresLoopbackWithoutUsers(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, addr := range []string{"0.0.0.0:0", ":8080", "192.0.2.1:8080", "ebb.example.com:8080"} {
		status, _, stderr := ebb(t, "up", "--data", t.TempDir(), "--http", addr)
		require.Equal(t, exitUsage, status)
		require.Contains(t, stderr, "set --users or EBB_USERS, or give everyone full access with --allow-anyone")
	}
	status, _, stderr := ebb(t, "up", "--data", t.TempDir(), "--users", "/nowhere")
	require.Equal(t, exitUsage, status)
	require.Contains(t, stderr, "--users or EBB_USERS: cannot read the file: no such file")
}

// TestAuth_EnforcesRoles checks that unauthenticated clients cannot read, viewers cannot write, and
// changes are attributed to the user who made them.
func TestAuth_EnforcesRoles(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "users.yaml")
	operator := rand.Text() + rand.Text()
	viewer := rand.Text() + rand.Text()
	callback := rand.Text() + rand.Text()
	outcomes := rand.Text() + rand.Text()
	hash := func(token string) [sha256.Size]byte { return sha256.Sum256([]byte(token)) }
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, `users:
- { name: ada, role: operator, token_sha256: %x }
- { name: bob, role: viewer, token_sha256: %x }
- { name: hooks, role: callback, destinations: [billing], token_sha256: %x }
- { name: shop, role: outcomes, sources: [order], token_sha256: %x }
- { name: short, role: admin, token_sha256: %x }
`, hash(operator), hash(viewer), hash(callback), hash(outcomes), hash("short")), 0o600))
	p := startPipeline(t, "testdata/destinations", "--users", file)
	const order, reason = `{"customerId":"c","totalAmount":1,"currency":"EUR","shippingType":"domestic"}`, `{"reason":"double bookings"}`
	send := func(token, method, path, body string) int {
		r, err := http.NewRequestWithContext(t.Context(), method, p.run.HTTP+path, strings.NewReader(body))
		require.NoError(t, err)
		r.Header.Set("Content-Type", "application/json")
		if token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		resp, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		return resp.StatusCode
	}
	for _, c := range []struct {
		token, method, path, body string
		status                    int
	}{
		{"", "GET", "/", "", http.StatusUnauthorized},
		{"", "GET", "/api/orders", "", http.StatusUnauthorized},
		{"short", "GET", "/api/orders", "", http.StatusUnauthorized},
		{"wrong" + viewer, "GET", "/api/orders", "", http.StatusUnauthorized},
		{"", "GET", "/readyz", "", http.StatusOK},
		{viewer, "GET", "/", "", http.StatusOK},
		{viewer, "GET", "/api/orders", "", http.StatusOK},
		{viewer, "POST", "/api/orders", order, http.StatusForbidden},
		{viewer, "POST", "/api/destinations/billing/pause", reason, http.StatusForbidden},
		{callback, "GET", "/api/orders", "", http.StatusForbidden},
		{callback, "POST", "/api/orders", order, http.StatusForbidden},
		{callback, "POST", "/api/results", "{}", http.StatusBadRequest},
		{outcomes, "GET", "/api/aggregates/order/1", "", http.StatusNotFound},
		{outcomes, "GET", "/api/aggregates/booking/1", "", http.StatusForbidden},
		{outcomes, "GET", "/api/orders", "", http.StatusForbidden},
		{outcomes, "GET", "/sample/", "", http.StatusForbidden},
		{operator, "POST", "/api/orders", order, http.StatusCreated},
	} {
		require.Equal(t, c.status, send(c.token, c.method, c.path, c.body), "%q %s %s", c.token, c.method, c.path)
	}
	testkit.Eventually(t, func() (bool, string) { // an earlier cancel would record a different reason
		status, _, stderr := p.ebb("saga", "show", "1")
		return status == exitOK, stderr
	})
	require.Equal(t, http.StatusOK, send(operator, "POST", "/api/orders/1/cancel", reason))
	testkit.Eventually(t, func() (bool, string) {
		text := p.mustRun("saga", "show", "1")
		return strings.Contains(text, "canceled: double bookings (by ada)"), text
	})
	require.Equal(t, http.StatusOK, send(operator, "POST", "/api/destinations/billing/pause", reason))
	p.mustRun("destination", "resume", "billing", "--reason", "issue resolved", "--by", "eve")
	rows, err := testkit.Pool(t, p.run.DSN).Query(t.Context(), `SELECT who || ': ' || reason FROM ebb.operator_actions
		WHERE action NOT IN ('add source', 'add destination', 'access denied') ORDER BY id`)
	require.NoError(t, err)
	actions, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	require.Equal(t, []string{"ada: double bookings", "eve: issue resolved"}, actions)
}
