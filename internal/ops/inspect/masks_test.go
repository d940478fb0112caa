package inspect

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

const crmFile = `destination: crm
on: OrderCreated
base_url: http://crm
idempotent: true
request: { url: /deals, headers: { X-Card: "{{ event.card }}" }, body: { card: "{{ event.card }}" } }
result: [{ succeeded: status == 200 }]
undo: none
`

// newExchange returns the stored request and response of a step with one attempt.
func newExchange(t *testing.T, response string) *exchange {
	t.Helper()
	content := []byte(`["POST","","/deals",null,{"before":[["X-Card","card-4111"]]},{"card":"card-4111"}]`)
	return &exchange{
		request: body{content, len(content)}, attempts: []sagastore.AttemptView{{Status: 422}},
		responseBodies: []body{{[]byte(response), len(response)}},
	}
}

// Redaction rules in a newer file also apply to older requests and responses (G13).
func TestMasks_AppliesLatestRules(t *testing.T) {
	t.Parallel()
	const response = `{"error":"card-4111 is not ours","token":"t-9f3e77","code":"no vouchers"}`
	old := &sagastore.Version{Version: 1, Destination: sagastore.Destination{Name: "crm", Source: []byte(crmFile)}}
	latest := &sagastore.Version{
		Version: 2, Destination: sagastore.Destination{
			Name: "crm", Source: []byte(crmFile + "redact: { headers: [X-Card], body: [ $.card, $.token ] }\n"),
		},
	}

	got := maskedBy(t, old).show(newExchange(t, response), "crm", old)
	require.Equal(t, response, got.Attempts[0].Response)
	require.Equal(t, &sagastore.RequestView{
		Method: "POST", URL: "/deals", Headers: map[string]string{"X-Card": "card-4111"}, Body: `{"card":"card-4111"}`,
	}, got.Request)

	got = maskedBy(t, old, latest).show(newExchange(t, response), "crm", old)
	text, err := json.Marshal(got)
	require.NoError(t, err)
	require.NotContains(t, string(text), "4111")
	require.NotContains(t, string(text), "9f3e77")
	require.Contains(t, got.Attempts[0].Response, "no vouchers", "unredacted fields stay visible")
}

// A value that a later step redacts is also masked in the step that it comes from, wherever that step repeats it.
func TestMasks_HidesOriginsOfRedactedFields(t *testing.T) {
	t.Parallel()
	version := func(name, source string, former ...string) *sagastore.Version {
		return &sagastore.Version{Version: 1, Destination: sagastore.Destination{Name: name, Source: []byte(source), FormerNames: former}}
	}
	reader := func(origin string) *sagastore.Version {
		return version("debit", `destination: debit
on: OrderCreated
base_url: http://debit
idempotent: true
request: { url: /debits, body: { account: "{{ from.`+origin+`.number }}" } }
result: [{ succeeded: status == 200 }]
undo: none
redact: { body: $.account }
`)
	}
	crm := version("crm", crmFile)
	renamed := version("sales", strings.Replace(crmFile, "destination: crm", "destination: sales", 1), "crm")
	for name, m := range map[string]masks{"direct": maskedBy(t, crm, reader("crm")), "renamed": maskedBy(t, crm, renamed, reader("sales"))} {
		got := m.show(newExchange(t, `{"id":"d-1","number":"card-4111"}`), "crm", crm)
		require.JSONEq(t, `{"id":"d-1","number":"***"}`, got.Attempts[0].Response, name)
		require.JSONEq(t, `{"card":"***"}`, got.Request.Body, name)
	}
}

func maskedBy(t *testing.T, list ...*sagastore.Version) masks {
	t.Helper()
	m, err := loadMasks(t.Context(), registered(list))
	require.NoError(t, err)
	return m
}

// Nothing is shown if the redaction rules are unknown.
func TestMasks_WithholdsWhenRulesAreUnknown(t *testing.T) {
	t.Parallel()
	future := &sagastore.Version{Version: 1, Destination: sagastore.Destination{Name: "crm", Source: []byte("destination: crm\nwarp: 9\n")}}
	for _, pinned := range []*sagastore.Version{nil, future} {
		got := maskedBy(t, future).show(newExchange(t, `{"card":"card-4111"}`), "crm", pinned)
		require.Nil(t, got.Request)
		require.Contains(t, got.Attempts[0].Response, "not shown: ")
		require.NotContains(t, got.Attempts[0].Response, "4111")
	}
}

func TestText_TruncatesLongBodies(t *testing.T) {
	t.Parallel()
	require.Equal(t, "ab", truncate("ab", 2))
	require.Equal(t, "a… (4 bytes)", truncate("aéb", 2), "truncates at a rune boundary")
	require.Equal(t, "70000 bytes, too large to display", text(body{nil, 70000}))
	require.Empty(t, text(body{}))
	require.Less(t, len(text(body{[]byte(strings.Repeat("x", maxBodySize)), maxBodySize})), maxDisplayLength+100)
	require.Equal(t, "\uFFFD", text(body{[]byte{0xff}, 1}))
}
