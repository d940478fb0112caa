package e2e

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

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
	)
	w := startFakeAPI(t, func(c apiRequest) apiResponse {
		echo := http.Header{"X-Card": {c.Header.Get("X-Card")}, "X-Echo": {"got " + token}}
		switch {
		case c.Destination == "late":
			return respondWith(422, `{}`)
		case c.Destination == "vault" && c.Nth == 1 && strings.HasPrefix(c.Target, "/cards"):
			return apiResponse{status: 500, header: echo, body: fmt.Sprintf(`{"error":"no room for %s","token":%q}`, card, token)}
		case c.Destination == "vault" && c.Nth == 2 && c.Method == "POST" && strings.HasPrefix(c.Target, "/cards"):
			return respondWith(503, "<html>"+card+token)
		}
		return apiResponse{status: 200, header: echo, body: fmt.Sprintf(`{"id":"t/1","token":%q,"again":{"card":%q}}`, token, card)}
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
		"late": destinationFile("late", "Paid", "after: vault\nrequest: { url: /late }\nundo: none\n"),
	}, "EBB_ENCRYPTION_KEY="+key('a'))

	id := s.event("45", "Paid", `{"amount":10.50,"card":"`+card+`"}`)
	s.awaitSagaState(id, "COMPENSATED")
	calls := w.calls("45", "vault")
	require.Equal(t, []string{"POST /cards?pan=" + card, "POST /cards?pan=" + card, "POST /cards?pan=" + card, "POST /void/" + token},
		w.targets("45", "vault"))
	for _, c := range calls[:3] {
		require.Equal(t, `{"card":"`+card+`","amount":10.50}`, c.Body, "every attempt must match the first (G4)")
		require.Equal(t, card, c.Header.Get("X-Card"))
	}
	require.Equal(t, `{"pan":"`+card+`","amount":10.50}`, calls[3].Body, "the undo uses the stored response")

	harness.RequireNoLeak(t, s.ebb, token)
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
		out, code := s.run(args...)
		require.Zero(t, code, out)
		require.NotContains(t, out, card)
		require.NotContains(t, out, token)
		if len(args) == 4 {
			require.Contains(t, out, "10.50", "the request is shown with secrets redacted")
			require.Contains(t, out, "***")
		}
	}
	shown := s.text(`SELECT convert_from(content, 'UTF8')::json ->> 'Body' FROM ebb.requests
		WHERE saga_id = $1::uuid AND destination = 'vault' AND direction = 'do'`, id)
	require.Equal(t, `{"card":"***","amount":10.50}`, shown, "other fields remain visible")
}
