package endpoint_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// An API would answer a poll, lookup or abort that has the call's key with the call's response.
func TestAttempt_SendsOwnKeyInHeaders(t *testing.T) {
	t.Parallel()
	const file = vault + `headers: { Request-Id: "ebb-{{ key }}" }
lookup: { url: /find, headers: { X-Ref: "{{ key }}" }, result: &states [ { succeeded: response.ok }, { pending: response.open } ] }
poll: { url: /poll, headers: { X-Ref: "{{ key }}" }, result: *states }
abort: { method: POST, url: /stop, headers: { X-Ref: "{{ key }}" }, query: { ref: "{{ key }}" } }
`
	for _, path := range []string{"/find", "/poll", "/stop"} {
		b := setup(t)
		var got *http.Request
		b.response = func(w http.ResponseWriter, r *http.Request) {
			got = r
			w.WriteHeader(http.StatusInternalServerError)
		}
		e := b.endpoint(versions{text: file, latest: file})
		claim := attempt(saga.Do, b.prepare(e))
		claim.LookingUp = true
		claim.Aborting = path == "/stop"
		if path != "/find" {
			claim.Stored.Kind = saga.Polled
		}
		e.Attempt(t.Context(), claim)

		require.Equal(t, path, got.URL.Path)
		own := got.Header.Get("Idempotency-Key")
		require.NotEqual(t, claim.Key, own)
		require.Equal(t, "ebb-"+own, got.Header.Get("Request-Id"), path)
		if claim.Aborting {
			require.Equal(t, own, got.Header.Get("X-Ref"))
			require.Equal(t, claim.Key, got.URL.Query().Get("ref"))
		} else {
			require.Equal(t, claim.Key, got.Header.Get("X-Ref"), path)
		}
	}
}
