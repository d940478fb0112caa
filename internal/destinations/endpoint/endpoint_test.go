package endpoint_test

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// vault is a destination that receives secret card data and reports outcomes in the response body.
const vault = `destination: vault
on: OrderCreated
base_url: "${env:VAULT_URL}"
idempotent: true
request:
  url: /cards/{{ event.orderId }}
  headers: { X-Card: "{{ event.card }}" }
  body: { card: "{{ event.card }}", amount: "{{ event.amount }}" }
result:
  - unknown: status == 409 && response.code == "in_progress"
  - succeeded: response.ok
  - rejected: response.ok == false
undo:
  method: POST
  url: /cards/{{ response.ref }}/void
  body: { pan: "{{ request.card }}" }
  result: [ { succeeded: status == 410 } ]
redact: { headers: [ X-Card ], body: [ $.card ] }
`

const card = "4111-1111-1111-1111"

var (
	keyA = base64.StdEncoding.EncodeToString([]byte("0123456789abcdef0123456789abcdef"))
	keyB = base64.StdEncoding.EncodeToString([]byte("fedcba9876543210fedcba9876543210"))
)

// fixture is a test fixture with a fake vault server.
type fixture struct {
	t   *testing.T
	env map[string]string

	mu       sync.Mutex
	seen     []string
	response func(w http.ResponseWriter, r *http.Request)
}

type versions struct {
	endpoint.Store // for the methods that no test reaches

	// text is the pinned file. latest defaults to vault.
	text, latest string
	// reader is the file of a destination that reads vault's responses.
	reader string
	err    error
}

func (v versions) VersionOf(_ context.Context, name string, version int) (*sagastore.Version, error) {
	if v.err != nil {
		return nil, v.err
	}
	out := &sagastore.Version{}
	out.Name = name
	out.Version = version
	out.Source = []byte(v.text)
	return out, nil
}

func (v versions) Versions(ctx context.Context) ([]*sagastore.Version, error) {
	reader, err := v.VersionOf(ctx, "billing", 1)
	if err == nil {
		reader.Name = "reader"
		reader.Rules.After = []string{"billing"}
		reader.Source = []byte(v.reader)
	}
	return []*sagastore.Version{reader}, err
}

func (versions) FindSucceededCall(context.Context, string, saga.Direction, time.Duration) (sagastore.OpenStep, bool, error) {
	return sagastore.OpenStep{}, false, saga.ErrNoStep
}

func (versions) Responses(context.Context, sagastore.Claimed) (map[string]sagastore.Response, error) {
	return nil, nil
}

func setup(t *testing.T) *fixture {
	t.Helper()
	b := &fixture{t: t, env: map[string]string{"EBB_ENCRYPTION_KEY": keyA}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		b.mu.Lock()
		defer b.mu.Unlock()
		b.seen = append(b.seen, r.Method+" "+r.URL.Path+" "+r.Header.Get("X-Card")+" "+string(body))
		b.response(w, r)
	}))
	t.Cleanup(server.Close)
	b.env["VAULT_URL"] = server.URL
	return b
}

func (b *fixture) endpoint(v versions) *endpoint.Endpoint {
	b.t.Helper()
	live, err := config.Parse("vault.yaml", []byte(cmp.Or(v.latest, vault)))
	require.NoError(b.t, err)
	e, err := endpoint.New(endpoint.Config{Live: live, Store: v, Lookup: b.lookup()})
	require.NoError(b.t, err)
	b.t.Cleanup(e.Close)
	return e
}

func (b *fixture) lookup() config.Lookup {
	return config.Lookup{Env: func(name string) (string, bool) {
		v, ok := b.env[name]
		return v, ok
	}}
}

func (b *fixture) respondWith(status int, body string) {
	b.response = func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Card", r.Header.Get("X-Card"))
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

var id = saga.ID{1, 2, 3}

func (b *fixture) prepare(e *endpoint.Endpoint) []byte {
	b.t.Helper()
	return b.prepared(e).Content
}

func (b *fixture) prepared(e *endpoint.Endpoint) sagastore.Prepared {
	b.t.Helper()
	return b.prepareFor(e, "7")
}

func (b *fixture) prepareFor(e *endpoint.Endpoint, aggregate string) sagastore.Prepared {
	b.t.Helper()
	p := e.Prepare(b.t.Context(), sagastore.Claimed{
		Saga: id, Dest: "vault", SpecVersion: 1, EventType: "OrderCreated", Aggregate: sagastore.Key{Type: "order", ID: aggregate},
		EventBody: []byte(`{"orderId":7,"card":"` + card + `","amount":12345678.90}`), EventTime: eventTime, Key: "e:vault:do",
	}, nil)
	require.NotEmpty(b.t, p.Content, p.Reason)
	return p
}

// eventTime has the precision of the database.
var eventTime = time.Date(2027, time.January, 2, 8, 0, 0, 123456000, time.UTC)

func attempt(dir saga.Direction, content []byte) sagastore.Claimed {
	return sagastore.Claimed{
		Saga: id, Key: "e:vault:" + dir.String(), Dest: "vault", Dir: dir, SpecVersion: 1, Attempt: 1, Content: content,
		EventType: "OrderCreated", Aggregate: sagastore.Key{Type: "order", ID: "7"},
		EventBody: []byte(`{"orderId":7}`), EventTime: eventTime, Deadline: time.Now().Add(time.Minute),
	}
}

// Checks G13 across a whole step. The card number is sent but never stored in plaintext, and the
// undo works from the stored data.
func TestRedact_StoresEncryptedAndSendsOriginal(t *testing.T) {
	t.Parallel()
	b := setup(t)
	e := b.endpoint(versions{text: vault})
	content := b.prepare(e)
	require.NotContains(t, string(content), card)
	require.Contains(t, string(content), `{"card":"***","amount":12345678.90}`)
	require.Contains(t, string(content), `"encrypted":`)

	b.respondWith(200, `{"ok":true,"receipt":"r","ref":"ref/1","card":"`+card+`","note":"charged `+card+`"}`)
	end := e.Attempt(t.Context(), attempt(saga.Do, content))
	require.Equal(t, saga.OutcomeSucceeded, end.Result.Outcome, end.Result.Reason)
	require.Equal(t, `POST /cards/7 `+card+` {"card":"`+card+`","amount":12345678.90}`, b.seen[0])
	require.Equal(t, saga.UndoPinned, end.Result.UndoMode)
	for _, kept := range [][]byte{end.Exchange.Body, end.Exchange.Header, end.Undo, []byte(end.Exchange.Err), []byte(end.Result.Reason)} {
		require.NotContains(t, string(kept), card)
	}
	require.Equal(t, `{"ok":true,"receipt":"r","ref":"ref/1","card":"***","note":"***"}`, string(end.Exchange.Body))

	b.respondWith(410, `{}`)
	again := b.endpoint(versions{text: vault}) // another process
	undo := again.Attempt(t.Context(), attempt(saga.Undo, end.Undo))
	require.Equal(t, saga.OutcomeSucceeded, undo.Result.Outcome, "undo.result: %s", undo.Result.Reason)
	require.Equal(t, `POST /cards/ref/1/void  {"pan":"`+card+`"}`, b.seen[1])

	wrong := attempt(saga.Do, end.Undo)
	end = again.Attempt(t.Context(), wrong)
	require.Equal(t, saga.OutcomeParked, end.Result.Outcome, "the ciphertext is bound to the undo")
	require.Len(t, b.seen, 2)
}

// The first attempt uses the in-memory request, and retries use the stored one.
func TestG04_RetrySendsIdenticalRequest(t *testing.T) {
	t.Parallel()
	b := setup(t)
	e := b.endpoint(versions{text: vault})
	var sent []http.Header
	b.response = func(_ http.ResponseWriter, r *http.Request) { sent = append(sent, r.Header) }
	for _, aggregate := range []string{"7", "é <&>", "\xff is not UTF-8"} {
		p := b.prepareFor(e, aggregate)
		first := attempt(saga.Do, p.Content)
		first.Rendered = p.Rendered
		e.Attempt(t.Context(), first)
		e.Attempt(t.Context(), attempt(saga.Do, p.Content))
		n := len(sent)
		require.Contains(t, sent[n-1], "X-Aggregate-Id")
		require.Equal(t, sent[n-1], sent[n-2], aggregate)
		require.Equal(t, b.seen[n-1], b.seen[n-2], aggregate)
	}
}

// Checks G13 for an undo that is rendered before the call. Redacted request values stay hidden in
// the undo, even under another name.
func TestRedact_EncryptsUndoByKey(t *testing.T) {
	t.Parallel()
	b := setup(t)
	head, tail, ok := strings.Cut(vault, "undo:\n")
	require.True(t, ok)
	_, tail, ok = strings.Cut(tail, "redact:")
	require.True(t, ok)
	text := head + `undo: { method: POST, url: /cards/void, body: { pan: "{{ request.card }}" }, by_key: true, ` +
		"result: [ { succeeded: status == 200 } ] }\nredact:" + tail
	e := b.endpoint(versions{text: text, latest: text})
	p := b.prepared(e)
	require.NotEmpty(t, p.Undo)
	require.NotContains(t, string(p.Undo), card)
	b.respondWith(200, `{}`)
	undo := e.Attempt(t.Context(), attempt(saga.Undo, p.Undo))
	require.Equal(t, saga.OutcomeSucceeded, undo.Result.Outcome, undo.Result.Reason)
	require.Equal(t, `POST /cards/void  {"pan":"`+card+`"}`, b.seen[0])
}

func TestKeyring_MissingAndRotatedKeys(t *testing.T) {
	t.Parallel()
	b := setup(t)
	content := b.prepare(b.endpoint(versions{text: vault}))
	b.env["EBB_ENCRYPTION_KEY"] = keyB
	end := b.endpoint(versions{text: vault}).Attempt(t.Context(), attempt(saga.Do, content))
	require.Equal(t, saga.OutcomeMisconfigured, end.Result.Outcome, "a missing key is a configuration error and does not count as an attempt")
	require.True(t, end.Fault)
	require.Contains(t, end.Result.Reason, "EBB_ENCRYPTION_KEY")
	require.Empty(t, b.seen)

	b.env["EBB_ENCRYPTION_KEY"] = keyB + "," + keyA
	b.respondWith(200, `{"ok":true,"receipt":"r","ref":"x"}`)
	end = b.endpoint(versions{text: vault}).Attempt(t.Context(), attempt(saga.Do, content))
	require.Equal(t, saga.OutcomeSucceeded, end.Result.Outcome, end.Result.Reason)

	delete(b.env, "EBB_ENCRYPTION_KEY")
	live, err := config.Parse("vault.yaml", []byte(vault))
	require.NoError(t, err)
	_, err = endpoint.New(endpoint.Config{Live: live, Store: versions{}, Lookup: b.lookup()})
	require.ErrorContains(t, err, "encrypt redacted fields for destination vault: no encryption key")
	b.env["EBB_ALLOW_PRIVATE"] = "yes"
	b.env["EBB_ENCRYPTION_KEY"] = keyA
	_, err = endpoint.New(endpoint.Config{Live: live, Store: versions{}, Lookup: b.lookup()})
	require.ErrorContains(t, err, "EBB_ALLOW_PRIVATE")
}

// Responses are classified by the result rules of the step's pinned version.
func TestAttempt_ClassifiesByPinnedSpec(t *testing.T) {
	t.Parallel()
	b := setup(t)
	e := b.endpoint(versions{text: vault})
	content := b.prepare(e)
	for _, c := range []struct {
		status  int
		body    string
		outcome saga.Outcome
		undo    saga.UndoMode
		note    string
	}{
		{200, `{"ok":true,"ref":"x"}`, saga.OutcomeSucceeded, saga.UndoPinned, ""},
		{200, `{"ok":true}`, saga.OutcomeSucceeded, saga.UndoBroken, "failed to render undo: url: response.ref: no such key: ref"},
		{200, `{"ok":true,"ref":"x","card":`, saga.OutcomeSucceeded, saga.UndoPinned, ""},
		{200, `{"ok":true,"ref":`, saga.OutcomeUnknown, 0, ""},
		{200, `{"error":"try later"}`, saga.OutcomeUnmatched, 0, ""},
		{200, `null`, saga.OutcomeUnknown, 0, ""},
		{200, `{"ok":false}`, saga.OutcomeRejected, 0, ""},
		{200, `<html>`, saga.OutcomeUnknown, 0, ""},
		{409, `{"code":"in_progress"}`, saga.OutcomeUnknown, 0, ""},
		{409, `{"code":"declined"}`, saga.OutcomeUnmatched, 0, ""},
		{410, `{}`, saga.OutcomeMisconfigured, 0, ""},
	} {
		b.respondWith(c.status, c.body)
		end := e.Attempt(t.Context(), attempt(saga.Do, content))
		require.Equal(t, c.outcome, end.Result.Outcome, c.body)
		require.Equal(t, c.undo, end.Result.UndoMode, c.body)
		require.Equal(t, c.note, end.Exchange.Err, c.body)
	}
}

func TestAttempt_UsesLatestRulesForSameRequest(t *testing.T) {
	t.Parallel()
	const okAndCode, onlyCode, onlyOK = `{"code":1,"ok":true,"ref":"x"}`, `{"code":1}`, `{"code":null,"ok":true,"ref":"x"}`
	b := setup(t)
	corrected := strings.Replace(vault, "result:\n", "result:\n  - rejected: has(response.code)\n", 1)
	classify := func(latest, body string) saga.Result {
		e := b.endpoint(versions{text: vault, latest: latest})
		b.respondWith(200, body)
		return e.Attempt(t.Context(), attempt(saga.Do, b.prepare(e))).Result
	}
	require.Equal(t, saga.OutcomeRejected, classify(corrected, okAndCode).Outcome)
	require.Equal(t, saga.OutcomeRejected, classify(corrected, onlyCode).Outcome)
	require.Equal(t, saga.OutcomeSucceeded, classify(corrected, onlyOK).Outcome)

	for name, change := range map[string][2]string{
		"method":        {"request:\n", "request:\n  method: PUT\n"},
		"path":          {"url: /cards/", "url: /v2/cards/"},
		"query":         {"request:\n", "request:\n  query: { a: b }\n"},
		"header":        {"headers: { X-Card:", "headers: { X-Version: v2, X-Card:"},
		"common header": {"request:\n", "headers: { X-Version: v2 }\nrequest:\n"},
		"body":          {"event.amount", "event.amount * 100"},
		"encoding":      {"body: { card", "form: { card"},
	} {
		changed := strings.Replace(corrected, change[0], change[1], 1)
		require.Equal(t, saga.OutcomeSucceeded, classify(changed, onlyOK).Outcome, name)
		for _, body := range []string{okAndCode, onlyCode} {
			got := classify(changed, body)
			require.Equal(t, saga.OutcomeUnmatched, got.Outcome, "%s: %s", name, body)
			require.True(t, got.InDoubt)
			require.Contains(t, got.Reason, "the latest version says rejected")
		}
	}
}

// The spec that classifies the response must be loaded before the call.
func TestAttempt_UsesLatestUndoOnlyUnderSameRules(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.respondWith(200, `{"ok":true,"id":"7"}`)
	fixed := strings.Replace(vault, "response.ref", "response.id", 1)
	for latest, want := range map[string]saga.UndoMode{
		vault: saga.UndoBroken, fixed: saga.UndoPinned, strings.Replace(fixed, "status == 410", "response.voided", 1): saga.UndoBroken,
	} {
		e := b.endpoint(versions{text: vault, latest: latest})
		require.Equal(t, want, e.Attempt(t.Context(), attempt(saga.Do, b.prepare(e))).Result.UndoMode)
	}
}

func TestAttempt_SendsNothingWithoutSpec(t *testing.T) {
	t.Parallel()
	b := setup(t)
	content := b.prepare(b.endpoint(versions{text: vault}))
	end := b.endpoint(versions{err: errors.New("connection refused")}).Attempt(t.Context(), attempt(saga.Do, content))
	require.True(t, end.Released)
	end = b.endpoint(versions{text: strings.Replace(vault, "redact:", "redacts:", 1)}).Attempt(t.Context(), attempt(saga.Do, content))
	require.Equal(t, saga.OutcomeParked, end.Result.Outcome)
	require.Contains(t, end.Result.Reason, "this release cannot parse vault version 1")
	require.Empty(t, b.seen)
}

// If this fails because Ebb's own headers have changed, add a headerSet.
func TestStoredRequests_SummarizeOwnHeaders(t *testing.T) {
	t.Parallel()
	b := setup(t)
	e := b.endpoint(versions{text: vault})
	content := b.prepare(e)
	b.respondWith(200, `{"ok":true,"receipt":"r","ref":"ref/1"}`)
	end := e.Attempt(t.Context(), attempt(saga.Do, content))
	require.NotEmpty(t, end.Undo)
	for _, name := range []string{render.HeaderEventID, render.HeaderUndoEventType} {
		require.NotContains(t, string(content), name)
		require.NotContains(t, string(end.Undo), name)
	}
}
