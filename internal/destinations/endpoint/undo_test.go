package endpoint_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// createdVault accepts every 201, whatever its body. A test appends the undo.
const createdVault = `destination: vault
on: OrderCreated
base_url: "${env:VAULT_URL}"
idempotent: true
request: { url: /cards }
result: [ { succeeded: status == 201 } ]
`

func vaultWithUndo(keys string) string {
	return createdVault + "undo: { method: POST, " + keys + ", result: [ { succeeded: status == 200 } ] }\n"
}

func requireMissing(t *testing.T, want string, got saga.Result) {
	t.Helper()
	require.Equal(t, saga.ReasonMissingValue, got.Code, got.Reason)
	require.Equal(t, want, got.CodeArg)
}

func TestAttempt_NamesWhatTheUndoCannotRead(t *testing.T) {
	t.Parallel()
	for want, keys := range map[string]string{
		"response.id in undo.url":              `url: "/cards/{{ response.id }}"`,
		"response.id in undo.query.card":       `url: /void, query: { card: "{{ response.id }}" }`,
		"header.etag in undo.headers.If-Match": `url: /void, headers: { If-Match: "{{ header.etag }}" }`,
		"response.ok in undo.body":             `url: /void, body: { full: "{{ response.ok ? 1 : 2 }}" }`,
	} {
		b := setup(t)
		b.respondWith(http.StatusCreated, "created")
		e := b.endpoint(versions{text: vaultWithUndo(keys), latest: vaultWithUndo(keys)})
		got := e.Attempt(t.Context(), attempt(saga.Do, b.prepare(e))).Result
		requireMissing(t, want, got)
		require.True(t, got.InDoubt)
		require.True(t, got.Unmatched, "a retry needs the response")
	}
}

func TestAttempt_ResendsOnlyForDamagedResponse(t *testing.T) {
	t.Parallel()
	file := vaultWithUndo(`url: "/cards/{{ header.location }}"`)
	for body, want := range map[string]saga.Outcome{
		"": saga.OutcomeUnknown, `{"id":7}`: saga.OutcomeUnmatched, `{"id":`: saga.OutcomeUnknown, "OK": saga.OutcomeUnknown,
	} {
		b := setup(t)
		b.respondWith(http.StatusCreated, body)
		e := b.endpoint(versions{text: file, latest: file})
		require.Equal(t, want, e.Attempt(t.Context(), attempt(saga.Do, b.prepare(e))).Result.Outcome, body)
	}
}

func TestAttempt_UsesCorrectedUndoForUnreadableResponse(t *testing.T) {
	t.Parallel()
	b := setup(t)
	// The optional would take the part that is cut off for an absent field.
	pinned := vaultWithUndo(`url: "/cards/{{ response.?id.orValue('all') }}"`)
	call := func(latest string) sagastore.AttemptResult {
		b.respondWith(http.StatusCreated, `{"ref":"7","note":"cut o`)
		e := b.endpoint(versions{text: pinned, latest: latest})
		return e.Attempt(t.Context(), attempt(saga.Do, b.prepare(e)))
	}
	requireMissing(t, "response.typo in undo.url", call(vaultWithUndo(`url: "/cards/{{ response.typo }}"`)).Result)

	corrected := vaultWithUndo(`url: "/cards/{{ response.ref }}"`)
	for _, latest := range []string{strings.Replace(corrected, "POST", "DELETE", 1), createdVault + "undo: none\n"} {
		got := call(latest).Result
		require.Equal(t, saga.OutcomeSucceeded, got.Outcome, latest)
		require.Equal(t, saga.UndoBroken, got.UndoMode, "the step's rules do not fit the undo of %s", latest)
	}

	undo := call(corrected).Undo
	b.respondWith(http.StatusOK, "{}")
	e := b.endpoint(versions{text: pinned, latest: corrected})
	require.Equal(t, saga.OutcomeSucceeded, e.Attempt(t.Context(), attempt(saga.Undo, undo)).Result.Outcome)
	require.Equal(t, "POST /cards/7  ", b.seen[len(b.seen)-1])
}

func TestAttempt_NamesWhatAPendingResponseLacks(t *testing.T) {
	t.Parallel()
	pending := strings.Replace(createdVault, "succeeded: status == 201", "pending: status == 202", 1) + "undo: none\n"
	const result = ", result: [ { succeeded: response.ok } ] }\n"
	b := setup(t)
	b.respondWith(http.StatusAccepted, `{"ref":"7"}`)
	call := func(sections string, change func(*sagastore.Claimed)) saga.Result {
		e := b.endpoint(versions{text: pending + sections, latest: pending + sections})
		claim := attempt(saga.Do, b.prepare(e))
		change(&claim)
		return e.Attempt(t.Context(), claim).Result
	}
	poll := func(c *sagastore.Claimed) {
		c.LookingUp = true
		c.Stored.Kind = saga.Polled
	}

	awaited := call("callback: { id: response.id"+result, func(*sagastore.Claimed) {})
	require.Equal(t, saga.OutcomePending, awaited.Outcome)
	requireMissing(t, "response.id in callback.id", awaited)

	requireMissing(t, "response.id in poll.url", call(`poll: { url: "/cards/{{ response.id }}"`+result, poll))

	abort := call("poll: { url: /cards"+result+`abort: { method: POST, url: "/cards/{{ response.id }}" }`, func(c *sagastore.Claimed) {
		poll(c)
		c.Aborting = true
	})
	require.Equal(t, saga.ReasonAbortFailed, abort.Code)
	require.Equal(t, "no value for response.id in abort.url", abort.CodeArg)
}

func TestAttempt_NamesWhatALookupCannotRead(t *testing.T) {
	t.Parallel()
	b := setup(t)
	file := vaultWithUndo(`url: /void, lookup: { url: "/voids/{{ response.id }}", result: [ { succeeded: response.ok } ] }`)
	b.respondWith(http.StatusCreated, `{"ref":"7"}`)
	e := b.endpoint(versions{text: file, latest: file})
	undo := attempt(saga.Undo, e.Attempt(t.Context(), attempt(saga.Do, b.prepare(e))).Undo)
	undo.LookingUp = true
	got := e.Attempt(t.Context(), undo).Result
	require.Equal(t, saga.OutcomeParked, got.Outcome)
	requireMissing(t, "response.id in undo.lookup.url", got)
}

func TestAttempt_NamesWhatALaterStepCannotRead(t *testing.T) {
	t.Parallel()
	const reader = `destination: reader
on: OrderCreated
base_url: https://reader.example.com
request: { url: /receipts, query: { card: "{{ from.billing.id }}" } }
result: [ { succeeded: status == 200 } ]
undo: none
`
	b := setup(t)
	b.respondWith(http.StatusCreated, "created")
	file := strings.Replace(createdVault, "vault", "billing", 1) + "undo: none\n"
	e := b.endpoint(versions{text: file, latest: file, reader: reader})
	got := e.Attempt(t.Context(), attempt(saga.Do, b.prepare(e))).Result
	requireMissing(t, "from.billing.id, which reader reads in request.query.card", got)
}

// awaitedVault returns a file whose calls end by a callback with the given id.
func awaitedVault(id string) string {
	file := strings.Replace(vaultWithUndo(`url: "/cards/{{ response.card }}"`), "succeeded: status == 201", "pending: status == 202", 1)
	return file + "callback: { id: " + id + ", result: [ { succeeded: response.ok } ] }\n"
}

// A callback is not sent twice, so its success counts. Only the undo has to wait for a corrected file.
func TestClassifyPayload_KeepsSuccessThatTheUndoCannotRead(t *testing.T) {
	t.Parallel()
	b := setup(t)
	pinned := awaitedVault("response.ref")
	e := b.endpoint(versions{text: pinned, latest: pinned})
	do := sagastore.OpenStep{Claimed: attempt(saga.Do, b.prepare(e)), Sent: true}
	got, err := e.ClassifyPayload(t.Context(), do, []byte(`{"ref":"7","ok":true}`))
	require.NoError(t, err)
	require.Equal(t, saga.OutcomeSucceeded, got.Result.Outcome)
	require.Equal(t, saga.UndoBroken, got.Result.UndoMode)

	payload := sagastore.Exchange{Status: got.Exchange.Status, Body: got.Exchange.Body}
	missing, err := endpoint.NewReviser(twoFiles{versions{text: pinned, latest: pinned}}).MissingUndoValue(t.Context(), do, payload)
	require.NoError(t, err)
	require.Equal(t, "response.card in undo.url", missing)

	corrected := strings.Replace(pinned, "response.card", "response.ref", 1)
	undo := sagastore.OpenStep{Claimed: attempt(saga.Undo, nil)}
	revised, err := endpoint.NewReviser(twoFiles{versions{text: pinned, latest: corrected}}).CorrectUndo(t.Context(), undo, do, payload)
	require.NoError(t, err)
	require.Contains(t, string(revised.Content), "/cards/7")
}

func TestReclassify_ReadsCorrectedCallbackID(t *testing.T) {
	t.Parallel()
	b := setup(t)
	pinned := awaitedVault("response.id")
	do := sagastore.OpenStep{Claimed: attempt(saga.Do, b.prepare(b.endpoint(versions{text: pinned, latest: pinned}))), Sent: true}
	do.Stored.Kind = saga.Awaited
	retry := func(latest string) *sagastore.AttemptResult {
		accepted := sagastore.Exchange{Status: http.StatusAccepted, Body: []byte(`{"ref":"7"}`)}
		got, err := endpoint.NewReviser(twoFiles{versions{text: pinned, latest: latest}}).Reclassify(t.Context(), do, accepted)
		require.NoError(t, err)
		require.Equal(t, saga.OutcomePending, got.Result.Outcome)
		return got
	}
	requireMissing(t, "response.id in callback.id", retry(pinned).Result)

	corrected := retry(awaitedVault("response.ref"))
	require.NotEqual(t, saga.ReasonMissingValue, corrected.Result.Code)
	require.Equal(t, "7", corrected.VendorID)
}
