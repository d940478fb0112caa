package dryrun_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

const payFile = `destination: pay
on: OrderCreated
base_url: "${env:PAY_URL}"
auth: { bearer: "${env:PAY_KEY}" }
idempotent: true
redact: { body: $.secret }
when: event.total > 0
request:
  url: /charges
  query: { ref: "a b/{{ event.id }}" }
  headers: { X-Note: "{{ event.?note }}" }
  form: { amount: "{{ minor(event.total, 'USD') }}", meta: { key: "{{ key }}" } }
result:
  - rejected: status == 402
  - succeeded: response.state == "paid"
  - pending: response.state == "open"
  - rejected: response.state == "declined"
poll:
  url: "/charges/{{ response.id }}"
  result: &states [ { succeeded: response.state == "paid" }, { pending: response.state == "open" } ]
lookup: { url: "/search/{{ key }}", record: response.data.first(), result: *states }
callback:
  id: response.id
  record: accepted
  result: [ { succeeded: 'response.id == "ch_1"' } ]
undo:
  method: POST
  url: /refunds
  body: { charge: "{{ response.id }}", amount: "{{ event.total }}", key: "{{ key }}" }
  result: [ { succeeded: 'response.state == "done"' }, { pending: 'response.state == "open"' } ]
  poll: { url: "/refunds/{{ response.id }}" }
`

const (
	open = `{ response: { status: 200, body: { id: ch_1, state: open } }, result: pending }, `
	paid = `{ response: { status: 200, body: { id: ch_1, state: paid } }, result: succeeded }, `
)

func writeFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return dir
}

// failures runs one case and returns its differences and notes, one per line.
func failures(t *testing.T, file, testCase string) string {
	t.Helper()
	tests := "event: { id: 7, total: 99.90 }\ncases: [ { name: a, " + testCase + " } ]"
	cases, err := dryrun.Run(parse(t, file), yamlfile.File{Path: "pay.test.yaml", Data: []byte(tests)})
	require.NoError(t, err, testCase)
	var lines []string
	for _, f := range cases[0].Failures {
		lines = append(lines, changeLines(f.Changes)...)
		lines = append(lines, f.Note)
	}
	return strings.Join(lines, "\n")
}

func changeLines(changes []dryrun.Change) (lines []string) {
	for _, c := range changes {
		lines = append(lines, c.Lines()...)
	}
	return lines
}

func TestRun_PassesMatchingCases(t *testing.T) {
	t.Parallel()
	for _, testCase := range []string{
		`calls: [ { request: { method: POST, url: /charges, query: { ref: a b/7 }, headers: { x-note: null, x-event-type: OrderCreated },
		  form: { meta: { key: test-key }, amount: "9990" } } } ]`,
		`calls: [ ` + open + `{ call: poll, request: { url: /charges/ch_1 }, response: { status: 404 }, result: unknown },
		  { call: poll, response: { status: 200, body: { id: ch_2, state: paid } }, result: succeeded },
		  { call: undo, request: { body: { key: test-undo-key, amount: 99.90, charge: ch_2 } },
		    response: { status: 200, body: { id: re_1, state: open } }, result: pending },
		  { call: undo.poll, request: { url: /refunds/re_1 }, response: { status: 200, body: { state: done } }, result: succeeded } ]`,
		`calls: [ ` + open + `{ call: callback, id: ch_1, response: { body: { id: ch_1 } }, result: succeeded },
		  { call: undo, request: { url: /refunds } } ]`,
		`calls: [ { call: lookup, request: { url: /search/test-key }, response: { status: 200, body: { data: [] } }, result: not_found },
		  { call: lookup, response: { status: 200, body: { data: [ { id: ch_3, state: open } ] } }, result: pending },
		  { call: poll, request: { url: /charges/ch_3 } } ]`,
		`calls: [ { response: { status: 503 }, result: unknown }, { response: { status: 503, headers: { Retry-After: 1 } }, result: retry } ]`,
		`event: { total: 0 }, calls: [ { result: skipped } ]`,
		`event: { total: 0.001 }, calls: [ { result: parked, reason: form.amount } ]`,
	} {
		require.Empty(t, failures(t, payFile, strings.ReplaceAll(testCase, "\t", "")), testCase)
	}
}

func TestRun_ReportsEveryUnmetExpectation(t *testing.T) {
	t.Parallel()
	undo := func(body string) string { return paid + `{ call: undo, request: { body: ` + body + ` } }` }
	for _, c := range []struct{ calls, want string }{
		{`{ request: { method: PUT } }`, "- method: PUT\n+ method: POST"},
		{`{ request: { url: "" } }`, "+ url: /charges"},
		{`{ request: { query: {} } }`, "+ query.ref: a b/7"},
		{`{ request: { headers: { X-Note: hi } } }`, "- header X-Note: hi"},
		{`{ request: { headers: { X-Destination: null } } }`, "+ header X-Destination: pay"},
		{`{ request: { form: { amount: 9990 } } }`, "+ form.meta[key]: test-key"},
		{`{ request: { body: { amount: 9990, meta: { key: test-key } } } }`, "+ form.amount: 9990"},
		{undo(`{ key: test-undo-key, charge: ch_1, amount: 99.9 }`), "- body.amount: 99.9\n+ body.amount: 99.90"},
		{undo(`{ key: test-undo-key, charge: ch_1, amount: "99.90" }`), `- body.amount: "99.90"`},
		{undo(`{ key: test-undo-key, charge: ch_1, amount: 99.90, lines: [] }`), "- body.lines: []"},
		{`{ response: { status: 402 }, result: succeeded }`, "+ result: rejected\nmatched result[0] at line 14: status == 402"},
		{`{ response: { status: 200, body: { state: held } }, result: succeeded }`, "+ result: parked\nstatus 200: no result rule matches"},
		{`{ response: { status: 402 }, result: rejected, reason: fraud }`, "- reason: fraud"},
		{`{ result: skipped }`, "- result: skipped"},
		{open + `{ call: callback, id: ch_9 }`, "- id: ch_9\n+ id: ch_1"},
		{open + `{ call: undo, request: { url: /refunds } }`, "nothing to undo"},
		{paid + `{ response: { status: 402 }, result: rejected }, { call: undo, request: { url: /refunds } }`, "nothing to undo"},
		{paid + `{ call: poll, request: { url: /charges/ch_1 } }`, "needs an earlier response that is pending"},
		{paid + `{ call: undo.lookup, request: { url: /a } }`, "the file has no undo.lookup"},
		{`{ response: { status: 200, body: { state: paid } }, result: succeeded }, { call: undo, request: { url: /refunds }, result: parked }`,
			"no request is sent: parked: body.charge"},
	} {
		require.Contains(t, failures(t, payFile, "calls: [ "+c.calls+" ]"), c.want, c.calls)
	}
	require.Contains(t, failures(t, payFile, `from: { fraud: {} }, calls: [ { request: { url: /charges } } ]`), "does not depend on it")
	require.Contains(t, failures(t, payFile, `event: { total: 0 }, calls: [ { response: { status: 200 }, result: skipped } ]`),
		"no request is sent: skipped")
}

// A live poll reads the pending response from storage, where redacted values are masked.
func TestRun_PollCannotReadRedactedValue(t *testing.T) {
	t.Parallel()
	file := strings.Replace(payFile, "/charges/{{ response.id }}", "/charges/{{ response.echo }}", 1)
	require.Contains(t, failures(t, file, `calls: [ { response: { status: 200, body: { state: open, secret: hunter22, echo: hunter22 } }, `+
		`result: pending }, { call: poll, request: { url: /charges/hunter22 } } ]`), "no request is sent: parked")
}

func TestRun_FromSuppliesOrOmitsEarlierResponse(t *testing.T) {
	t.Parallel()
	const capture = `{ destination: capture, on: Shipped, base_url: "http://api", idempotent: true, when: has(from.authorize),
  request: { url: "/payments/{{ from.authorize.id }}/capture" }, result: [ { succeeded: status == 200 } ], undo: none }`
	const tests = `
event: {}
from: { authorize: { id: pi_1 } }
cases:
  - { name: authorized, calls: [ { request: { url: /payments/pi_1/capture } } ] }
  - { name: never authorized, from: { authorize: null }, calls: [ { result: skipped } ] }
`
	results, err := dryrun.Run(parse(t, capture), yamlfile.File{Path: "capture.test.yaml", Data: []byte(tests)})
	require.NoError(t, err)
	require.Len(t, results, 2)
	for _, r := range results {
		require.Empty(t, r.Failures, r.Name)
	}
}

func parse(t *testing.T, text string) *config.Spec {
	t.Helper()
	s, err := config.Parse("pay.yaml", []byte(text))
	require.NoError(t, err)
	return s
}

func TestTry_AddsTheNextCall(t *testing.T) {
	t.Parallel()
	dir := writeFiles(t, map[string]string{"curl": "HTTP/2 503\r\nretry-after: 1\r\n\r\n{}", "body": `{"id":"ch_1","state":"paid"}`})
	const pending = `200 {"id": "ch_1", "state": "open"}`
	for want, samples := range map[string][]string{
		"request:":                                 nil,
		"request:retry":                            {"@" + dir + "/curl"},
		"request:unknown lookup:":                  {"500"},
		"request:succeeded undo:":                  {"200 @" + dir + "/body"},
		"request:succeeded undo:parked":            {`200 {"state": "paid"}`},
		"request:pending poll:":                    {pending},
		"request: lookup:not_found":                {`lookup 200 {"data": []}`},
		"request:pending callback:succeeded undo:": {pending, `callback {"id":"ch_1"}`},
		"request:pending callback:parked":          {pending, `callback {"id":"ch_2"}`},
	} {
		sample := config.TestCase{Event: []byte(`{"id":7,"total":1}`)}
		for _, text := range samples {
			call, err := dryrun.ParseSample(text)
			require.NoError(t, err)
			sample.Calls = append(sample.Calls, call)
		}
		calls, err := dryrun.Try(parse(t, payFile), sample)
		require.NoError(t, err)
		var got []string
		for _, c := range calls {
			got = append(got, c.Kind+":"+c.Result)
		}
		require.Equal(t, want, strings.Join(got, " "))
	}
	for _, text := range []string{"", "{}", "pol 200", "20 {}", "callback 200 {}", "@" + dir + "/body", "200 @missing"} {
		_, err := dryrun.ParseSample(text)
		require.Error(t, err, text)
	}
}

func TestRun_CallbackWithoutResultHasOnlyAnID(t *testing.T) {
	t.Parallel()
	file := strings.Replace(payFile, "  record: accepted\n  result: [ { succeeded: 'response.id == \"ch_1\"' } ]\n", "", 1)
	require.Empty(t, failures(t, file, `calls: [ `+open+`{ call: callback, id: ch_1 }, { call: poll, request: { url: /charges/ch_1 } } ]`))
	require.Contains(t, failures(t, file, `calls: [ `+open+`{ call: callback, response: { body: { id: ch_1 } }, result: succeeded } ]`),
		"Ebb reads no payload")
}
