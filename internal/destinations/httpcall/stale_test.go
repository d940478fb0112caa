package httpcall_test

import (
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/test/testkit"
)

// After a DNS change, only new connections reach the new server.
func TestSender_LeavesRetiredServer(t *testing.T) {
	t.Parallel()
	var first atomic.Value
	var env sync.Map
	env.Store("TOKEN", "token")
	env.Store("URL", serve(t, func(w http.ResponseWriter, r *http.Request) {
		first.CompareAndSwap(nil, r.RemoteAddr)
		if first.Load() == r.RemoteAddr {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}).URL)
	s := newSender(t, httpcall.Config{Resolve: resolver(t, `auth: { bearer: "${env:TOKEN}" }`, &env)})
	testkit.Eventually(t, func() (bool, string) {
		return s.Send(t.Context(), attempt("POST", "/a", `{}`)).Status == http.StatusOK, "still on the first connection"
	})
}

func TestSender_DropsForbiddenToken(t *testing.T) {
	t.Parallel()
	world := startTokenServer(t)
	world.env.Store("URL", serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer canary-token-1" {
			w.WriteHeader(http.StatusForbidden)
		}
	}).URL)
	s := world.sender(t, "")
	for _, want := range []int{http.StatusForbidden, http.StatusOK} {
		require.Equal(t, want, s.Send(t.Context(), attempt("POST", "/a", `{}`)).Status)
	}
}
