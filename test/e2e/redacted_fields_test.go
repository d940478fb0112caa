package e2e

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestRedact_FieldsDoNotLeak checks that redacted fields are encrypted or masked in everything that
// Ebb writes other than the event itself, that requests carry their exact values, and that an undo
// works from the stored data. TestG13_CredentialsDoNotLeak covers credentials.
func TestRedact_FieldsDoNotLeak(t *testing.T) {
	t.Parallel()
	const (
		card  = "card-canary-4111"  // from the event
		token = "token-canary-9f3e" // from the destination
		iban  = "iban-canary-7d21"  // from the destination, and redacted only by a later step
	)
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		echo := http.Header{"X-Card": {c.Header.Get("X-Card")}, "X-Echo": {"got " + token}}
		switch {
		case c.Destination == "late":
			return respondWith(422, `{}`)
		case c.Destination == "vault" && c.Nth == 1 && strings.HasPrefix(c.Target, "/cards"):
			return fakeapi.Response{Status: 500, Header: echo, Body: fmt.Sprintf(`{"error":"no room for %s","token":%q}`, card, token)}
		case c.Destination == "vault" && c.Nth == 2 && c.Method == "POST" && strings.HasPrefix(c.Target, "/cards"):
			return respondWith(503, "<html>"+card+token)
		}
		body := fmt.Sprintf(`{"id":"t/1","token":%q,"iban":%q,"again":{"card":%q}}`, token, iban, card)
		return fakeapi.Response{Status: 200, Header: echo, Body: body}
	})
	key := func(b byte) string { return base64.StdEncoding.EncodeToString([]byte(strings.Repeat(string(b), 32))) }
	s := w.pipeline(t, map[string]string{
		"vault": destinationFile("vault", "Paid", `request:
  url: /cards
  query: { pan: "{{ event.card }}" }
  headers: { X-Card: "{{ event.card }}" }
  body: { card: "{{ event.card }}", amount: "{{ event.amount }}" }
undo:
  method: POST
  url: /void/{{ response.token }}
  body: { pan: "{{ request.card }}", amount: "{{ request.amount }}" }
  result: [ { succeeded: status == 200 } ]
redact: { headers: [X-Card], body: [ $.card, $.token, $.again ] }
`),
		"late": destinationFile("late", "Paid", `request: { url: /late, body: { account: "{{ from.vault.iban }}" } }
undo: none
redact: { body: $.account }
`),
	}, "EBB_ENCRYPTION_KEY="+key('a'))

	id := s.event("45", "Paid", `{"amount":10.50,"card":"`+card+`"}`)
	s.awaitSagaState(id, "COMPENSATED")
	calls := w.Calls("45", "vault")
	require.Equal(t, []string{"POST /cards?pan=" + card, "POST /cards?pan=" + card, "POST /cards?pan=" + card, "POST /void/" + token},
		w.targets("45", "vault"))
	for _, c := range calls[:3] {
		require.Equal(t, `{"card":"`+card+`","amount":10.50}`, c.Body, "every attempt must match the first (G4)")
		require.Equal(t, card, c.Header.Get("X-Card"))
	}
	require.Equal(t, `{"pan":"`+card+`","amount":10.50}`, calls[3].Body, "the undo uses the stored response")
	require.Equal(t, `{"account":"`+iban+`"}`, w.Calls("45", "late")[0].Body, "a later step reads the real value")

	responses := decryptedResponses(t, s, key('a'))
	require.NotContains(t, responses, token, "a file's own fields are masked before they are stored")
	require.NotContains(t, responses, card)
	require.Contains(t, responses, iban, "a later step must be able to read it")

	harness.RequireNoLeak(t, s.ebb, token)
	harness.RequireNoLeak(t, s.ebb, iban)
	// The card may appear only in the Kafka event and in its producer's outbox.
	for _, column := range []string{
		"ebb.events.payload", "ebb.events.body", "ebb.requests.content", "ebb.calls.response_header",
		"ebb.calls.response_body", "ebb.outbox.payload",
	} {
		table := column[:strings.LastIndexByte(column, '.')]
		name := column[strings.LastIndexByte(column, '.')+1:]
		for _, secret := range []string{card, base64.StdEncoding.EncodeToString([]byte(card))[:12]} {
			require.Equal(t,
				"0", s.text(fmt.Sprintf(`SELECT count(*)::text FROM %s WHERE position(convert_to($1, 'UTF8') in %s) > 0`, table, name), secret), column)
		}
	}
	require.Equal(t, "0", s.text(`SELECT count(*)::text FROM ebb.calls WHERE position($1 in error) > 0`, card))
	require.NotContains(t, strings.Join(harness.TablesWith(t, s.ebb, card), " "), "ebb.outbox")
	require.NotContains(t, s.ebb.Output(), card)
	require.NotContains(t, s.metrics(), card)
	client, _ := s.ebb.Kafka()
	for _, r := range harness.Records(t, client, testkit.TopicCompensation, testkit.TopicSaga, testkit.TopicStep, testkit.TopicJournal) {
		require.NotContains(t, string(r.Value), card)
		require.NotContains(t, string(r.Value), token)
	}
	for _, args := range [][]string{
		{"saga", "list", "--json"}, {"saga", "show", id}, {"saga", "show", id, "--calls"}, {"saga", "show", id, "--json"},
	} {
		out := s.exits(0, args...)
		require.NotContains(t, out, card)
		require.NotContains(t, out, token)
		require.NotContains(t, out, iban)
		if len(args) == 4 {
			require.Contains(t, out, "10.50", "the request is shown with secrets redacted")
			require.Contains(t, out, "***")
		}
	}
}

// decryptedResponses returns the stored response headers and bodies of the only saga, joined.
func decryptedResponses(t *testing.T, s *stack, key string) string {
	t.Helper()
	keys, err := keyring.Parse(key)
	require.NoError(t, err)
	row := s.text("SELECT id::text FROM ebb.sagas") + " body"
	list := s.text(`SELECT string_agg(encode(part, 'hex'), ' ') FROM ebb.calls, unnest(ARRAY[response_header, response_body]) part`)
	var responses strings.Builder
	for digits := range strings.FieldsSeq(list) {
		stored, err := hex.DecodeString(digits)
		require.NoError(t, err)
		plain, err := keys.Open(bytes.TrimPrefix(stored, []byte("\x00ebb:")), row)
		require.NoError(t, err)
		responses.Write(plain)
	}
	return responses.String()
}

// TestEncryption_DumpHoldsNoBodies checks that a key alone, without redact, keeps events, requests and responses out
// of Ebb's tables and topics, and that later steps, undos and operators can still read them.
func TestEncryption_DumpHoldsNoBodies(t *testing.T) {
	t.Parallel()
	const (
		email = "canary@example.com"     // from the event
		iban  = "DE89370400440532013000" // from a response
		name  = "Canary Holder"          // from a response header and an error
	)
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		if c.Destination == "debit" {
			return respondWith(422, fmt.Sprintf(`{"message":"account %s of %s is closed"}`, iban, name))
		}
		return fakeapi.Response{Status: 200, Header: http.Header{"X-Holder": {name}}, Body: fmt.Sprintf(`{"iban":%q}`, iban)}
	})
	s := w.pipeline(t, map[string]string{
		"bank": destinationFile("bank", "Paid", `request: { url: /accounts, body: { email: "{{ event.email }}" } }
undo: { method: POST, url: "/close/{{ response.iban }}", result: [ { succeeded: status == 200 } ] }
`),
		"debit": destinationFile("debit", "Paid", `request: { url: "/debit/{{ from.bank.iban }}" }`+"\nundo: none\n"),
	}, "EBB_ENCRYPTION_KEY="+base64.StdEncoding.EncodeToString(make([]byte, 32)))

	id := s.event("45", "Paid", `{"email":"`+email+`"}`)
	s.awaitSagaState(id, "COMPENSATED")
	require.Equal(t, []string{"POST /debit/" + iban}, w.targets("45", "debit"))
	require.Equal(t, []string{"POST /accounts", "POST /close/" + iban}, w.targets("45", "bank"))
	shown, code := s.run("saga", "show", id, "--json")
	require.Zero(t, code, shown)

	client, _ := s.ebb.Kafka()
	records := harness.Records(t, client, testkit.TopicCompensation, testkit.TopicSaga, testkit.TopicStep, testkit.TopicJournal)
	require.NotEmpty(t, records)
	for _, value := range []string{email, iban, name} {
		require.Contains(t, shown, value)
		for _, table := range harness.TablesWith(t, s.ebb, value) {
			require.False(t, strings.HasPrefix(table, "ebb."), "%s is in %s", value, table)
		}
		for _, r := range records {
			require.NotContains(t, string(r.Value), value)
		}
	}
}
