package endpoint_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func (versions) StoredResponse(context.Context, sagastore.Claimed) (sagastore.Exchange, error) {
	return sagastore.Exchange{Status: http.StatusAccepted, Body: []byte(`{"ref":"7"}`)}, nil
}

func (v versions) LatestPendingResponse(ctx context.Context, c sagastore.Claimed) (sagastore.Exchange, error) {
	return v.StoredResponse(ctx, c)
}

func (versions) OtherCalls(context.Context, sagastore.Claimed) ([]sagastore.OtherCall, error) {
	return nil, nil
}

func TestAbort_FollowsLatestFile(t *testing.T) {
	t.Parallel()
	const polled = vault + `lookup: { url: /find, result: &states [ { succeeded: response.ok }, { pending: response.open } ] }
poll: { url: "/cards/{{ response.ref }}", result: *states }
`
	const pinned = polled + "abort: { method: POST, url: /wrong }"
	for _, c := range []struct {
		abort, sent string
		outcome     saga.Outcome
	}{
		{`abort: { method: POST, url: "/cards/{{ response.ref }}/stop" }`, "POST /cards/7/stop  ", saga.OutcomeAbort},
		{`abort: { method: POST, url: "/cards/{{ response.missing }}/stop" }`, "", saga.OutcomeAbort},
		{"", "GET /cards/7  ", saga.OutcomeSucceeded},
	} {
		b := setup(t)
		b.respondWith(http.StatusOK, `{"ok":true,"ref":"7"}`)
		e := b.endpoint(versions{text: pinned, latest: polled + c.abort})
		claim := attempt(saga.Do, b.prepare(e))
		claim.LookingUp = true
		claim.Aborting = true
		claim.Stored.Kind = saga.Polled
		got := e.Attempt(t.Context(), claim)
		require.Equal(t, c.outcome, got.Result.Outcome, c.abort)
		if c.sent == "" {
			require.Empty(t, b.seen)
			require.Contains(t, got.Exchange.Err, "response.missing")
			continue
		}
		require.Equal(t, []string{c.sent}, b.seen)
	}
}

func TestAbort_FailsUnlessItIsAccepted(t *testing.T) {
	t.Parallel()
	const file = vault + `poll: { url: "/cards/{{ response.ref }}", result: [ { succeeded: response.ok }, { pending: response.open } ] }
lookup: { url: /find, result: [ { succeeded: response.ok }, { pending: response.open } ] }
abort: { method: POST, url: /stop }`
	for status, fails := range map[int]bool{http.StatusOK: false, http.StatusForbidden: true} {
		b := setup(t)
		b.respondWith(status, "{}")
		e := b.endpoint(versions{text: file, latest: file})
		claim := attempt(saga.Do, b.prepare(e))
		claim.LookingUp = true
		claim.Aborting = true
		claim.Stored.Kind = saga.Polled
		got := e.Attempt(t.Context(), claim)
		require.Equal(t, saga.OutcomeAbort, got.Result.Outcome)
		require.Equal(t, fails, got.Result.Code == saga.ReasonAbortFailed, status)
	}
}
