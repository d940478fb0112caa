package console_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/console"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/parse/spreadsheet"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

const (
	payFile = payHead + `when: event.kind == "card"
request:
  url: "/pay/{{ event.pan }}"
  headers: { X-Pin: "{{ event.pin }}", X-Guest: "{{ event.?guest }}" }
  body: { card: "{{ event.pan }}", currency: "{{ event.currency }}", payer: "{{ event.payer }}" }
result:
  - rejected: status == 402
  - succeeded: has(response.id)
undo:
  method: POST
  url: "/refund/{{ response.token }}"
  body: { source: "{{ request.card }}", charge: "{{ response.id }}" }
  result: [ { succeeded: status == 200 } ]
`
	payRedact = "redact: { headers: [X-Pin, X-Guest], body: [$.card, $.token, $.payer.pin] }\n"
)

// secrets holds the values that differ between two data sets.
type secrets struct{ pan, pin, guest, token string }

// withSecrets returns a console with a completed, a rejected and a compensating booking and a
// dead letter. facts is part of the source file. If late is set, they were stored in plain text before the fields
// were redacted.
func withSecrets(t *testing.T, s secrets, facts string, late bool) (b fixture, sagaID string) {
	t.Helper()
	source := payFile
	var keys keyring.Keyring
	if !late {
		source += payRedact
		var err error
		keys, err = keyring.Parse(encryptKey)
		require.NoError(t, err)
	}
	b = withoutSources(t, keys)
	b.registerSource("booking", facts)
	file := b.registerFile(source)
	event := fmt.Sprintf(`{"kind":"card","currency":"EUR","pan":%q,"pin":%q,"guest":%q,"payer":{"name":"Kim","pin":%[2]q},`+
		`"note":"paid with %[1]s","account":%[3]q,"code":"R-%[1]s","room":"sea view"}`, s.pan, s.pin, s.guest)
	response := fmt.Sprintf(`{"id":"ch_1","token":%q,"echo":%q}`, s.token, s.pan)
	id := b.charge(file, event, 200, response)
	// The second booking also has a later, masked request, as after a resend.
	_, err := b.pool.Exec(t.Context(), `INSERT INTO ebb.requests (saga_id, destination, direction, since_epoch, spec_version, route, content)
		VALUES ($1, 'pay', 'do', 9, 1, 0, '["","","",null,{},{"card":"***","currency":"EUR","payer":{"name":"Kim"}}]')`,
		[16]byte(b.charge(file, event, 402, response)))
	require.NoError(t, err)
	byKim := sagastore.Action{Who: "kim", Reason: "test"}
	require.NoError(t, b.sagas.Operator.CompensateSaga(t.Context(), b.charge(file, event, 200, response), byKim))
	_, err = b.sagas.Compensations.Sweep(t.Context(), 0, 100)
	require.NoError(t, err)
	record := &kgo.Record{Topic: bookingTopic, Key: []byte("9"), Value: []byte(event)}
	storetest.SaveDeadLetter(t, b.sagas, inbox.PositionOf(record), inbox.DeadLetter(record, "no header id"))
	b.registerFile(payFile + payRedact)
	return b, id.String()
}

// volatile matches output that varies between runs: random IDs, times and the timeline.
var volatile = regexp.MustCompile(`(?s)[0-9a-f]{8}-[0-9a-f-]{27}|[A-Z2-7]{26}|\d{4}-\d\d-\d\d|\d\d:\d\d(:\d\d(\.\d+)?)?|` +
	`[\d.]+\x{a0}(ms|s|min)|<svg.*?</svg>|(?i:seconds?)":[\d.e-]+|` +
	`\d\d%3A\d\d|"buckets":\[.*?\]|<details id="activity-table".*?</details>`)

// getAs is like get, for a user with the given role.
func (b fixture) getAs(role signin.Role, path string) response {
	b.Helper()
	withRole := func(w http.ResponseWriter, r *http.Request) {
		b.console.ServeHTTP(w, r.WithContext(signin.WithUser(r.Context(), signin.User{Name: "user-1", Role: role})))
	}
	return call(b.T, http.HandlerFunc(withRole), "GET", path, nil)
}

// observe probes every read-only route with the guesses and returns the responses, keyed by
// request.
func (b fixture) observe(sagaID string, guesses []string) map[string]string {
	seen := map[string]string{}
	record := func(request string, a response) {
		require.Less(b, a.status, 500, "%s: %s", request, a.text)
		if a.header.Get("Content-Type") == spreadsheet.XLSX.MediaType() { // its times are compressed
			rows, err := spreadsheet.ReadWorkbook([]byte(a.text), "Export", 1<<20)
			require.NoError(b, err)
			a.text = fmt.Sprint(rows)
		}
		seen[volatile.ReplaceAllString(request, "~")] = volatile.ReplaceAllString(fmt.Sprint(a.status, a.header, a.text), "~")
	}
	get := func(path string) { record(path, b.getAs(signin.Operator, path)) } // an admin may confirm a guess of the customer
	for _, value := range append([]string{"1", "2", "3"}, guesses...) {
		fill := strings.NewReplacer("{$}", "", "{source}", "booking", "{aggregateId}", value, "{id}", value, "{sagaId}", sagaID,
			"{name}", "pay", "{version}", "1", "{action}", "cancel")
		for _, route := range console.Routes() {
			if path := fill.Replace(route[1]); route[0] == "GET" && seen[path] == "" {
				get(path)
			}
		}
		for _, filter := range []string{
			"/find?id=", "/aggregates?customer=", "/aggregates.csv?source=booking&customer=",
			"/deadletters/retry?cause=", "/api/plan?action=retry&error=",
			"/api/plan?action=cancel&id=", "/operations/new?action=cancel&customer=",
		} {
			get(filter + value)
		}
	}
	return seen
}

func TestResponses_IndependentOfRedactedValues(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	a := secrets{pan: "4111111111111111", pin: "7391", guest: "ada-737", token: "tok_alpha"}
	other := secrets{pan: "5500005555555559123", pin: "x20", guest: "bo-8642", token: "tok_bravo_2"}
	guesses := []string{a.pan, a.pan[:5], "R-" + a.pan, a.pin, a.guest, a.token}
	repeatedFacts := strings.Replace(guestFacts, "$.guest", "$.account", 1) // no destination reads it, but it equals the guest
	for name, tt := range map[string]struct {
		facts string
		late  bool
	}{
		"redacted from the start":         {guestFacts, false},
		"customer repeats a secret":       {repeatedFacts, false},
		"customer repeats a later secret": {repeatedFacts, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			observe := func(s secrets) map[string]string {
				b, sagaID := withSecrets(t, s, tt.facts, tt.late)
				return b.observe(sagaID, guesses)
			}
			want := observe(a)
			got := observe(other)
			require.Contains(t, want["/aggregates/booking/3"], "/refund/")
			require.Contains(t, want["/aggregates/booking/3"], "sea view", "other fields of the event stay visible")
			for request := range want {
				require.Equal(t, want[request], got[request], request)
			}
		})
	}
}

func TestSearch_MatchesVisibleValuesOfRedactedCalls(t *testing.T) {
	t.Parallel()
	b, _ := withSecrets(t, secrets{pan: "4111111111111111", pin: "7391", guest: "ada", token: "tok_alpha"}, guestFacts, false)
	require.Len(t, b.search("ch_1").Matches, 3)
	require.Len(t, b.search("Kim").Matches, 3)
}

func TestEncryptedEvent_RequiresOperator(t *testing.T) {
	t.Parallel()
	b, _ := withSecrets(t, secrets{pan: "4111111111111111", pin: "7391", guest: "ada", token: "tok_alpha"}, guestFacts, false)
	require.Contains(t, b.getAs(signin.Operator, "/aggregates/booking/1").text, "sea view")
	page := b.getAs(signin.Viewer, "/aggregates/booking/1").text
	require.NotContains(t, page, "sea view", "no destination receives the field, so no file can redact it")
	require.Contains(t, page, "requires the operator role")
}

func TestCustomer_VisibleUnlessRedacted(t *testing.T) {
	t.Parallel()
	keys, err := keyring.Parse(encryptKey)
	require.NoError(t, err)
	b := withoutSources(t, keys)
	b.registerSource("booking", guestFacts)
	file := b.registerFile(payFile + "redact: { body: [$.card, $..client_secret] }\n")
	b.charge(file, `{"kind":"card","currency":"EUR","pan":"4111111111111111","pin":"1","payer":"x","guest":"ada-7"}`, 200, `{"id":"ch_1"}`)
	for _, path := range []string{"/aggregates/booking/1", "/aggregates", "/aggregates.csv", "/aggregates?customer=ada-7", "/api/why/ada-7"} {
		page := b.getAs(signin.Viewer, path)
		require.Equal(t, 200, page.status, path)
		require.Contains(t, page.text, "ada-7", path)
		require.NotContains(t, page.text, "4111111111111111", path)
	}

	b.charge(file, `{"kind":"card","currency":"EUR","pan":"ada-7000","pin":"1","payer":"x","guest":"ada-7000"}`, 200, `{"id":"ch_2"}`)
	b.charge(file, `{"kind":"card","currency":"EUR","pan":"4111","pin":"1","payer":"x","guest":"ada-7000"}`, 200, `{"id":"ch_3"}`)
	page := b.getAs(signin.Viewer, "/aggregates?customer=ada-7000").text
	require.NotContains(t, page, "/aggregates/booking/2", "its customer repeats a redacted value")
	require.Contains(t, page, "/aggregates/booking/3")
	require.Contains(t, b.getAs(signin.Admin, "/aggregates?customer=ada-7000").text, "/aggregates/booking/2")

	b.registerFile(payFile + payRedact)
	b.registerFile(payFile)
	for _, path := range []string{"/aggregates", "/aggregates.csv"} {
		require.NotContains(t, b.get(path).text, "ada-7", "%s must honor every version", path)
	}
}
