package endpoint_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// byOK is the result key of a lookup of vault.
const byOK = `, result: [ { succeeded: response.ok }, { rejected: response.ok == false }, { not_found: "status in [404, 410]" } ]`

// lookUp looks up an in-doubt request of vault, with more keys in its lookup.
func (b *fixture) lookUp(keys string) saga.Result {
	b.t.Helper()
	text := vault + `lookup: { url: "/cards/{{ key }}"` + keys + " }\n"
	e := b.endpoint(versions{text: text, latest: text})
	c := attempt(saga.Do, b.prepare(e))
	c.LookingUp = true
	c.InDoubt = true
	c.SinceSent = time.Hour
	return e.Attempt(b.t.Context(), c).Result
}

func TestLookup_ClassifiesResponses(t *testing.T) {
	t.Parallel()
	b := setup(t)
	const own = `, result: [ { succeeded: response.s == "done" }, { rejected: response.s == "no" },
  { not_found: response.s == "none" }, { pending: response.s == "soon" } ]`
	for _, c := range []struct {
		keys   string
		status int
		body   string
		want   saga.Outcome
	}{
		{byOK, 200, `{"ok":true,"ref":"7"}`, saga.OutcomeSucceeded},
		{byOK, 200, `{"ok":false}`, saga.OutcomeRejected},
		{byOK, 200, `{}`, saga.OutcomeUnknown},
		{byOK, 200, `[]`, saga.OutcomeUnknown},
		{byOK, 200, `{"total":0,"items":[]}`, saga.OutcomeUnknown},
		{byOK, 200, `<html>`, saga.OutcomeUnknown},
		{byOK, 200, `OK`, saga.OutcomeUnknown},
		{byOK, 200, `null`, saga.OutcomeUnknown},
		{byOK, 204, ``, saga.OutcomeUnknown},
		{byOK, 404, `{}`, saga.OutcomeNotFound},
		{byOK, 410, ``, saga.OutcomeNotFound},
		{byOK, 404, `<html><h1>404`, saga.OutcomeUnknown},
		{byOK, 401, ``, saga.OutcomeUnknown},
		{byOK, 302, ``, saga.OutcomeUnknown},
		{byOK, 500, `{"ok":true,"ref":"7"}`, saga.OutcomeUnknown},
		{own, 200, `{"s":"done","ref":"7"}`, saga.OutcomeSucceeded},
		{own, 200, `{"s":"no"}`, saga.OutcomeRejected},
		{own, 200, `{"s":"none"}`, saga.OutcomeNotFound},
		{own, 200, `{"s":"soon"}`, saga.OutcomePending},
		{own, 200, `{"s":"what"}`, saga.OutcomeUnknown},
		{own, 200, `not JSON`, saga.OutcomeUnknown},
		{own, 404, `{"s":"none"}`, saga.OutcomeNotFound},
		{own, 404, `{"s":"no route"}`, saga.OutcomeUnknown},
		{own, 404, ``, saga.OutcomeUnknown},
	} {
		b.respondWith(c.status, c.body)
		got := b.lookUp(c.keys)
		require.Equal(t, c.want, got.Outcome, "%d %s", c.status, c.body)
		require.Equal(t, c.want == saga.OutcomeSucceeded, got.Reason == "", got.Reason)
		if c.want == saga.OutcomeNotFound {
			require.True(t, got.InDoubt, "no known call confirms that the lookup works")
		}
	}
}

// storedResponse is a store that returns a fixed result for a step's stored response.
type storedResponse struct {
	versions
	status int
	err    error
}

func (s storedResponse) StoredResponse(context.Context, sagastore.Claimed) (sagastore.Exchange, error) {
	return sagastore.Exchange{Status: s.status, Body: []byte("{}")}, s.err
}

func TestLookup_ParksOnlyIfRequestWasAcknowledged(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.respondWith(404, `{}`)
	text := vault + `lookup: { url: "/cards/{{ key }}"` + byOK + " }\n"
	live, err := config.Parse("vault.yaml", []byte(text))
	require.NoError(t, err)
	lookUp := func(status int, readErr error) sagastore.AttemptResult {
		e, err := endpoint.New(endpoint.Config{Live: live, Store: storedResponse{versions{text: text}, status, readErr}, Lookup: b.lookup()})
		require.NoError(t, err)
		defer e.Close()
		c := attempt(saga.Do, b.prepare(e))
		c.LookingUp = true
		c.InDoubt = true
		c.Stored.Kind = saga.Provisional
		return e.Attempt(t.Context(), c)
	}
	require.Equal(t, saga.OutcomeParked, lookUp(202, nil).Result.Outcome)
	require.Equal(t, saga.OutcomeNotFound, lookUp(400, nil).Result.Outcome)
	require.True(t, lookUp(0, io.ErrUnexpectedEOF).Released, "a database outage must not park the step")
}

func TestLookup_HonorsRetryAfter(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.response = func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "60")
		w.WriteHeader(http.StatusTooManyRequests)
	}
	got := b.lookUp(byOK)
	require.Equal(t, saga.OutcomeUnknown, got.Outcome)
	require.Equal(t, time.Minute, got.RetryAfter)
}

func TestLookup_IgnoresIncompleteResponse(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.response = func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "99")
		_, _ = io.WriteString(w, `{"ok":true,"ref":"7"}`)
	}
	got := b.lookUp(byOK)
	require.Equal(t, saga.OutcomeUnknown, got.Outcome)
	require.True(t, strings.HasPrefix(got.Reason, "lookup: "), got.Reason)
}

// A path fits either the response or its record, and a short value is not masked by its content.
func TestLookup_MasksShortValuesInRecordAndEnvelope(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for _, path := range []string{"$.cvc", "$.data.cvc"} {
		for _, ok := range []string{"true", "false"} {
			text := strings.Replace(vault, "[ $.card ]", "[ $.card, "+path+" ]", 1) + "lookup: { url: /cards, record: response.data" + byOK + " }\n"
			e := b.endpoint(versions{text: text, latest: text})
			c := attempt(saga.Do, b.prepare(e))
			c.LookingUp = true
			c.InDoubt = true
			c.SinceSent = time.Hour
			b.respondWith(200, `{"data":{"ok":`+ok+`,"ref":"7","cvc":"123"}}`)
			require.Contains(t, string(e.Attempt(t.Context(), c).Exchange.Body), `"ref":"7","cvc":"***"`, path)
		}
	}
}
