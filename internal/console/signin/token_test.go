package signin_test

import (
	"encoding/base64"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/signin"
)

func TestGate_RefusesShortTokensOfEveryRole(t *testing.T) {
	t.Parallel()
	short := adaToken[:31]
	basic := base64.StdEncoding.EncodeToString([]byte("ada:" + short))
	for _, role := range []string{"callback, destinations: [pay]", "outcomes, sources: [order]", "viewer", "operator", "admin"} {
		h := protected(t, write(t, "users: [{ name: ada, role: %s, token_sha256: %s }]", role, hash(short)))
		for _, authorization := range []string{"Bearer " + short, "Basic " + basic, short} {
			status, text, header := send(h, "GET", "/api/status", "Authorization", authorization)
			require.Equal(t, http.StatusUnauthorized, status, role)
			require.Contains(t, text, "a token must have at least 32 characters")
			require.NotEmpty(t, header.Get("WWW-Authenticate"))
		}
	}
}

func TestNewGate_RejectsSharedToken(t *testing.T) {
	t.Parallel()
	_, err := signin.NewGate(config(write(t, `users:
  - { name: shop, role: outcomes, sources: [order], token_sha256: %s }
  - { name: ada, role: admin, token_sha256: %[1]s }`, hash(adaToken))))
	require.ErrorContains(t, err, "users[1].token_sha256: users[0] has the same token")
}

func TestGate_LimitsTokenToItsSources(t *testing.T) {
	t.Parallel()
	gate, err := signin.NewGate(config(write(t, `users: [{ name: shop, role: outcomes, sources: [order, refund], token_sha256: %s }]
proxy: { header: X-User, from: [192.0.2.1/32] }`, hash(adaToken))))
	require.NoError(t, err)
	var user signin.User
	h := gate.Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { user = signin.UserOf(r.Context()) }))

	send(h, "GET", "/", "Authorization", "Bearer "+adaToken)
	ctx := signin.WithUser(t.Context(), user)
	for role := signin.NoRole; role <= signin.Admin; role++ {
		require.Error(t, signin.Require(ctx, role), "%s, without a source", role)
		require.Error(t, signin.RequireForSource(ctx, role, "booking"), "%s, for another source", role)
		require.Equal(t, role == signin.Outcomes, signin.RequireForSource(ctx, role, "refund") == nil, "%s, for its own source", role)
	}

	send(h, "GET", "/", "X-User", "shop")
	require.Equal(t, signin.User{Name: "shop"}, user, "the role belongs to the token, not to the name")
}
