package config_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/saga"
)

// valid is the baseline file. Each case of TestParseProblems makes one change to it.
const valid = `destination: stock
on: OrderCreated
base_url: "${env:STOCK_URL}"
idempotent: true
request:
  method: POST
  url: /holds
  body: { orderId: "{{ event.orderId }}" }
result: [ { succeeded: response.held } ]
undo:
  method: DELETE
  url: /holds/{{ response.holdId }}
  result: [ { succeeded: status == 204 } ]
`

func problems(t *testing.T, err error) []yamlfile.Problem {
	t.Helper()
	var all *yamlfile.Problems
	require.ErrorAs(t, err, &all)
	return all.List
}

func TestParseValid(t *testing.T) {
	t.Parallel()
	s, err := config.Parse("stock.yaml", []byte(valid))
	require.NoError(t, err)
	require.Equal(t, []string{"stock", "OrderCreated"}, []string{s.Name, s.EventTypes[0]})
	require.Empty(t, s.Aggregate, "only the sources can tell")
	require.Equal(t, saga.Rules{
		Idempotency: saga.Idempotent, MaxAttempts: 9, BackoffBase: 2 * time.Second, BackoffMax: 5 * time.Minute, MaxElapsed: 24 * time.Hour,
		Hold: saga.HoldPolicy{Count: 15},
	}, s.Rules)
	require.Equal(t, config.Limits{Concurrency: 16, BreakerThreshold: 3, ProbeInterval: time.Second, ProbeMax: 30 * time.Second}, s.Limits)
	require.Equal(t, config.RetryAfter{Header: "Retry-After", Format: config.WaitAuto, Cap: 10 * time.Minute}, s.RetryAfter)
	require.Equal(t, 30*time.Second, s.Timeout)
	require.Equal(t, saga.OutcomeParked, s.Otherwise)
	require.NotNil(t, s.Undo(0))
	require.Nil(t, s.Undo(1))
	require.Equal(t, valid, string(s.Source))
	require.Len(t, s.Hash, 64)
	require.Empty(t, s.Warnings)
}

func TestParse_AcceptsDays(t *testing.T) {
	t.Parallel()
	s, err := config.Parse("stock.yaml", []byte(valid+"retry: { max_elapsed: 1d12h }\n"))
	require.NoError(t, err)
	require.Equal(t, 36*time.Hour, s.Rules.MaxElapsed)
}

func TestParseEveryKey(t *testing.T) {
	t.Parallel()
	s, err := config.Parse("crm.yaml", []byte(`
destination: crm
on: [OrderCreated, OrderStatusUpdated]
after: [stock]
base_url: https://crm.example.com/v2/
auth: { basic: { user: ebb, password: "${file:/run/secrets/crm}" } }
idempotent: { same_response: true, window: 24h }
timeout: 1500ms
concurrency: 3
rate_limit: { per_second: 0.5, burst: 2 }
breaker: { after: 7, probe: 500ms, probe_max: 10s }
headers: { X-Tenant: "{{ event.tenant }}", X-Fixed: 7 }
on_rejected: ignore
otherwise: reject
retry: { max_attempts: 7, max_elapsed: 12h, base: 1s, max: 1m, retry_after: { header: X-Wait, fallback: 30s, cap: 2m } }
request:
  method: put
  headers: { X-Tenant: request }
  body: { a: "{{ from.risk.score }}", n: 10.50, l: [1, "x{{ meta.eventId }}y", null, true] }
result: &ok [ { succeeded: status == 200 } ]
routes:
  - when: has(event.a) || !from.fraud.b.contains("c")
    url: /contacts/{{ event.id }}?q={{ event.q }}&z=1
    undo: none
  - url: /other
    method: PATCH
    body: ["{{ event }}"]
    headers: { X-Other: "1" }
    undo: { method: POST, url: /undo, result: *ok }
`))
	require.NoError(t, err)
	require.Equal(t, []string{"stock", "fraud", "risk"}, s.Rules.After)
	require.Equal(t, saga.SameResponse, s.Rules.Idempotency)
	require.Equal(t, 24*time.Hour, s.Rules.Window)
	require.True(t, s.Rules.IgnoreRejections)
	require.Equal(t, saga.OutcomeRejected, s.Otherwise)
	require.Equal(t, config.Limits{
		Concurrency: 3, RateInterval: 2 * time.Second, RateBurst: 2, BreakerThreshold: 7,
		ProbeInterval: 500 * time.Millisecond, ProbeMax: 10 * time.Second,
	}, s.Limits)
	require.Equal(t, config.RetryAfter{Header: "X-Wait", Format: config.WaitAuto, Fallback: 30 * time.Second, Cap: 2 * time.Minute},
		s.RetryAfter)
	require.Equal(t, "PUT", s.Routes[0].Call.Method)
	require.Equal(t, "PATCH", s.Routes[1].Call.Method)
	require.Len(t, s.Routes[0].Call.Headers, 2, "request.headers replaces a common one")
	require.Len(t, s.Routes[1].Call.Headers, 3)
	require.Equal(t, "10.50", s.Routes[0].Call.Body.Fields[1].Value.Raw, "digits are preserved")
	require.Equal(t, config.ValueList, s.Routes[1].Call.Body.Kind)
	require.True(t, s.Routes[0].Call.URL.HasQuery)
}

func TestParseProblems(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		old, new string
		want     string // formatted problem
	}{
		"unknown key": {
			"idempotent: true", "idempotant: true", `stock.yaml:4:1: unknown key "idempotant" (did you mean "idempotent"?)`,
		},
		"password as a key": {
			"idempotent: true", "auth: { hunter2 }", `stock.yaml:4:9: unknown key in auth (allowed: bearer, basic, header, oauth2, aws, standard_webhooks)`,
		},
		"unknown nested key": {
			"method: POST", "metod: POST", `stock.yaml:6:3: unknown key "metod" in request (did you mean "method"?)`,
		},
		"pivot of the wrong type": {
			"idempotent: true", "idempotent: true\npivot: {}",
			`stock.yaml:5:8: pivot cannot be a mapping (allowed: true, false, event)`,
		},
		"duplicate key": {
			"idempotent: true", "idempotent: true\non: X", `stock.yaml:5:1: duplicate key "on" (first defined at line 2)`,
		},
		"wrong type":     {"on: OrderCreated", "on: 5", `stock.yaml:2:5: on must be a string, not a number (quote it)`},
		"no destination": {"destination: stock", "after: x", `stock.yaml:1:1: destination is required (add destination: NAME)`},
		"bad name": {
			"destination: stock", "destination: a:b",
			`stock.yaml:1:14: invalid name "a:b" in destination (use letters, digits, - and _, starting with a letter, as in billing)`,
		},
		"bad name in list": {
			"on: OrderCreated", `on: ["a\nb"]`,
			`stock.yaml:2:6: invalid name "a\nb" in on (use the published event type, such as OrderCreated: up to 200 bytes, no control characters)`,
		},
		"duplicate list entry":  {"on: OrderCreated", "on: [A, A]", `stock.yaml:2:9: on lists "A" twice (remove the duplicate)`},
		"duration without unit": {"idempotent: true", "timeout: 5", `stock.yaml:4:10: timeout has no unit (add ms, s, m or h, as in 5s)`},
		"bad duration": {
			"idempotent: true", "timeout: soon",
			`stock.yaml:4:10: timeout must be a duration, not "soon" (use a value such as 500ms, 5s, 10m, 2h or 1d)`,
		},
		"duration range": {
			"idempotent: true", "timeout: 24h", `stock.yaml:4:10: timeout must be between 10ms and 10m0s, got 24h0m0s (use timeout: 10m0s)`,
		},
		"bad integer": {
			"idempotent: true", "concurrency: 1.5", `stock.yaml:4:14: concurrency must be an integer, not "1.5" (example: concurrency: 16)`,
		},
		"integer range": {
			"idempotent: true", "concurrency: 0", `stock.yaml:4:14: concurrency must be between 1 and 10000, got 0 (use concurrency: 1)`,
		},
		"bad rate": {
			"idempotent: true", "rate_limit: { per_second: -1 }",
			`stock.yaml:4:27: rate_limit.per_second must be a positive number, not "-1" (use a value such as 50, or 0.5 for one call every two seconds)`,
		},
		"bad choice": {
			"idempotent: true", "on_rejected: compensat", `stock.yaml:4:14: on_rejected cannot be "compensat" (did you mean "compensate"?)`,
		},
		"bad idempotent": {
			"idempotent: true", "idempotent: sometimes",
			`stock.yaml:4:13: idempotent cannot be "sometimes" (allowed: true, false, { same_response: true }, { window: 6h }, { window: forever })`,
		},
		"max below base": {
			"idempotent: true", "retry: { base: 5s, max: 1s }",
			`stock.yaml:4:25: retry.max (1s) is less than retry.base (5s) (increase retry.max or decrease retry.base)`,
		},
		"no undo": {
			valid[strings.Index(valid, "undo:"):], "", `stock.yaml:1:1: undo is required (add an undo with a method and url, or set undo: none)`,
		},
		"undo of the wrong type": {
			valid[strings.Index(valid, "undo:"):], "undo: nothing\n",
			`stock.yaml:10:7: undo cannot be "nothing" (add an undo with a method and url, or set undo: none)`,
		},
		"undo without method": {"  method: DELETE\n", "", `stock.yaml:11:3: undo.method is required (add the method key)`},
		"secret in a body": {
			"{{ event.orderId }}", "${env:TOKEN}",
			`stock.yaml:8:21: request.body holds a ${…} reference, which would be stored with each request (references belong in base_url and auth)`,
		},
		"secret in the file": {
			"idempotent: true", "auth: { bearer: s3cr3t-canary }",
			`stock.yaml:4:17: auth.bearer must not be a hardcoded secret (use ${env:NAME} or ${file:PATH})`,
		},
		"two auth methods": {
			"idempotent: true", `auth: { bearer: "${env:A}", basic: {} }`,
			`stock.yaml:4:9: auth must have one method, found 2 (use one of bearer, basic, header, oauth2, aws, standard_webhooks)`,
		},
		"bad reference": {
			"${env:STOCK_URL}", "${vault:X}",
			`stock.yaml:3:11: base_url has a reference that is neither ${env:NAME} nor ${file:PATH} (use ${env:NAME} or ${file:PATH})`,
		},
		"credentials in url": {
			"${env:STOCK_URL}", "https://u:canary@h",
			`stock.yaml:3:11: base_url contains credentials; move them to auth (example: https://api.example.com/v1)`,
		},
		"no base_url": {
			"base_url: \"${env:STOCK_URL}\"\n", "", `stock.yaml:1:1: base_url is required (example: base_url: "${env:STOCK_URL}")`,
		},
		"absolute url": {
			"url: /holds\n", "url: https://x/holds\n",
			`stock.yaml:7:8: request.url must start with a single slash (put the scheme, host and path prefix in base_url)`,
		},
		"network path": {
			"url: /holds\n", "url: //x/holds\n",
			`stock.yaml:7:8: request.url must start with a single slash (put the scheme, host and path prefix in base_url)`,
		},
		"dot segment": {
			"url: /holds\n", "url: /a/%2e%2e/b\n",
			`stock.yaml:7:8: request.url has a . or .. segment or a backslash (percent-encode special characters, and use placeholders only in path segments and query values)`,
		},
		"space in url": {
			"url: /holds\n", "url: /a b\n",
			`stock.yaml:7:8: request.url contains invalid character ' ' (percent-encode special characters, and use placeholders only in path segments and query values)`,
		},
		"query name": {
			"url: /holds\n", "url: \"/a?{{ key }}=1\"\n",
			`stock.yaml:7:8: request.url has a placeholder in a query parameter name (percent-encode special characters, and use placeholders only in path segments and query values)`,
		},
		"reserved header": {
			"idempotent: true", "headers: { x-event-id: a }", `stock.yaml:4:12: header x-event-id in headers is set by Ebb (remove it)`,
		},
		"credential header": {
			"idempotent: true", "headers: { Authorization: canary }",
			`stock.yaml:4:12: header Authorization in headers would store a credential in the database (use auth with ${env:NAME})`,
		},
		"bad method": {
			"method: POST", "method: POTS", `stock.yaml:6:11: request.method cannot be "POTS" (did you mean "POST"?)`,
		},
		"body on GET": {
			"method: POST", "method: GET", `stock.yaml:8:11: request.body is not allowed with GET (use query parameters instead)`,
		},
		"hex number": {
			`"{{ event.orderId }}"`, "0x1f",
			`stock.yaml:8:20: "0x1f" is not a valid JSON number (use decimal notation, or quote it to make it a string)`,
		},
		"otherwise": {
			"idempotent: true", "otherwise: skip",
			`stock.yaml:4:1: otherwise requires routes (without routes, the step is skipped if its condition is false)`,
		},
		"depends on itself": {"idempotent: true", "after: stock", `stock.yaml:4:8: stock cannot depend on itself (remove it)`},
		"unknown alias": {
			"idempotent: true", "retry: *retry",
			`stock.yaml:4:8: alias refers to an undefined anchor (define the anchor with &name before using it)`,
		},
		"YAML tag": {
			"idempotent: true", "timeout: !!str 5s", `stock.yaml:4:10: YAML tags are not supported (quote the value to make it a string)`,
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			require.Contains(t, valid, c.old)
			_, err := config.Parse("stock.yaml", []byte(strings.Replace(valid, c.old, c.new, 1)))
			require.Error(t, err)
			var texts []string
			for _, p := range problems(t, err) {
				texts = append(texts, p.String())
			}
			require.Contains(t, texts, c.want)
			require.NotContains(t, err.Error(), "canary", "a misplaced secret must not be echoed")
		})
	}
}

func TestParseRouteProblems(t *testing.T) {
	t.Parallel()
	head := "destination: d\non: E\nbase_url: http://h\nidempotent: true\nresult: [ { succeeded: status == 200 } ]\nroutes:\n"
	route := func(when string) string {
		if when != "" {
			when = "when: " + when + ", "
		}
		return "  - { " + when + "url: /a, undo: none }\n"
	}
	lt50 := "event.a < 50"
	lt40 := "event.a < 40.0"
	cases := map[string]struct {
		routes  string
		reached bool
	}{
		"duplicate condition": {route(lt50) + route(lt50), false},
		"after a catch-all":   {route("") + route(lt50), false},
		"catch-all last":      {route(lt50) + route(""), true},
		"different value":     {route(lt40) + route(lt50), true},
		"different path":      {route("has(event.b)") + route("has(event.a)"), true},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := config.Parse("d.yaml", []byte(head+c.routes))
			if c.reached {
				require.NoError(t, err)
				return
			}
			found := problems(t, err)
			require.Len(t, found, 1)
			require.Contains(t, found[0].Message, "routes[1] is never reached: routes[0] at line 7")
			require.Equal(t, 8, found[0].Line)
		})
	}
	_, err := config.Parse("d.yaml", []byte(head+"  - { url: /a }\nundo: none\n"))
	require.ErrorContains(t, err, "d.yaml:7:7: routes[0].undo is required")
	require.ErrorContains(t, err, "d.yaml:8:1: top-level undo cannot be combined with routes")
}

// TestGoldenProblems pins the full report for each file to catch accidental changes in positions
// and wording.
func TestGoldenProblems(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/problems/*.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		_, err = config.Parse(filepath.Base(file), data)
		require.Error(t, err)
		golden := strings.TrimSuffix(file, ".yaml") + ".golden"
		if os.Getenv("UPDATE_GOLDEN") != "" {
			require.NoError(t, os.WriteFile(golden, []byte(err.Error()+"\n"), 0o600))
		}
		want, readErr := os.ReadFile(golden)
		require.NoError(t, readErr, "run the test with UPDATE_GOLDEN=1 to write it")
		require.Equal(t, string(want), err.Error()+"\n")
	}
}

func TestWarnings(t *testing.T) {
	t.Parallel()
	text := strings.Replace(valid, "idempotent: true\n", "", 1)
	s, err := config.Parse("stock.yaml", []byte(text))
	require.NoError(t, err)
	require.Len(t, s.Warnings, 1)
	require.Contains(t, s.Warnings[0].Message, "a lost response requires operator action")

	for keys, warning := range map[string]string{ // replaces "idempotent: true"
		"idempotent: { window: 1h }\nretry: { max_elapsed: 2h }":                    "longer than the idempotency window",
		"lookup: { url: /a, record: response.data.first(), consistency_delay: 0s }": "an in-flight request could be mistaken for a lost one",
		"lookup: { url: /a }": `never reports "not found"`,
	} {
		s, err = config.Parse("stock.yaml", []byte(strings.Replace(valid, "idempotent: true", keys, 1)))
		require.NoError(t, err, keys)
		require.Len(t, s.Warnings, 1, keys)
		require.Contains(t, s.Warnings[0].Message, warning)
	}
}

func TestWarnings_LostResponseOfANoticeNeedsNoOperator(t *testing.T) {
	t.Parallel()
	for _, transport := range []string{
		"handler: go",
		`base_url: "${env:MAIL_URL}", request: { url: /mail }, result: [{ succeeded: status == 200 }]`,
	} {
		for keys, warns := range map[string]bool{
			"undo: none, on_rejected: ignore":               false,
			"undo: none, on_rejected: ignore, pivot: true":  true,
			"undo: none, on_rejected: ignore, pivot: event": true,
			"undo: none": true,
		} {
			s, err := config.Parse("mail.yaml", []byte("{ destination: mail, on: OrderCreated, "+transport+", "+keys+" }"))
			require.NoError(t, err, keys)
			if !warns {
				require.Empty(t, s.Warnings, keys)
				continue
			}
			require.Len(t, s.Warnings, 1, keys)
			require.Contains(t, s.Warnings[0].Message, "a lost response requires operator action")
		}
	}
}

func TestParse_RejectsMalformedDocuments(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"empty":         "",
		"comment":       "# nothing\n",
		"list":          "- a\n",
		"text":          "hello",
		"two documents": "a: 1\n---\nb: 2\n",
		"unclosed":      "a: [",
		"tab":           "a:\n\t- b",
		"too large":     "a: " + strings.Repeat("x", 70_000),
		"many aliases": "a: &a [1,1,1,1,1,1,1,1,1,1]\nb: &b [*a,*a,*a,*a,*a,*a,*a,*a,*a,*a]\nc: &c [*b,*b,*b,*b,*b,*b,*b,*b,*b,*b]\n" +
			"d: &d [*c,*c,*c,*c,*c,*c,*c,*c,*c,*c]\ne: [*d,*d,*d,*d]\n",
		"too deep": strings.Repeat("[", 5_000) + strings.Repeat("]", 5_000),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := config.Parse("x.yaml", []byte(text))
			for _, p := range problems(t, err) {
				require.Positive(t, p.Line)
				require.Positive(t, p.Column)
				require.NotEmpty(t, p.Message)
			}
		})
	}
}

func TestResolve(t *testing.T) {
	t.Parallel()
	text := strings.Replace(valid, "idempotent: true", `auth: { header: { name: X-Key, value: "k ${file:/run/key}" } }`, 1)
	s, err := config.Parse("stock.yaml", []byte(text))
	require.NoError(t, err)
	env := map[string]string{"STOCK_URL": "https://stock.example.com/v1"}
	lookup := config.Lookup{
		Env:  func(name string) (string, bool) { v, ok := env[name]; return v, ok },
		File: func(string) ([]byte, error) { return []byte("canary-123\n"), nil },
	}
	live, err := s.Resolve(lookup)
	require.NoError(t, err)
	require.Equal(t, "https://stock.example.com/v1", live.BaseURL.String())
	require.Equal(t, []string{"X-Key", "k canary-123"}, []string{live.Header, live.Value})
	require.Equal(t, []string{"k canary-123"}, live.Secrets)
	encoded, err := json.Marshal(live)
	require.NoError(t, err)
	shown := fmt.Sprintf("%v %+v %#v %s %+v %s %s",
		live, live, live, *live, struct{ inner *config.Connection }{live}, slog.AnyValue(live), encoded)
	require.NotContains(t, string(s.Source)+s.Hash+shown, "canary")
	require.NotContains(t, shown, "stock.example.com", "a URL may contain a secret")

	broken := map[string]func(*config.Lookup){
		"${env:STOCK_URL} is not set": func(l *config.Lookup) {
			l.Env = func(string) (string, bool) { return "", false }
		},
		"${env:STOCK_URL} is empty": func(l *config.Lookup) {
			l.Env = func(string) (string, bool) { return " ", true }
		},
		"must start with http:// or https://": func(l *config.Lookup) {
			l.Env = func(string) (string, bool) { return "ftp://canary", true }
		},
		"contains credentials": func(l *config.Lookup) {
			l.Env = func(string) (string, bool) { return "https://canary@h", true }
		},
		"has a query or fragment": func(l *config.Lookup) {
			l.Env = func(string) (string, bool) { return "https://h?key=canary", true }
		},
		"is not a valid URL": func(l *config.Lookup) {
			l.Env = func(string) (string, bool) { return "https://h:canary", true }
		},
		"has no host": func(l *config.Lookup) {
			l.Env = func(string) (string, bool) { return "https:canary", true }
		},
		"has a . or .. segment": func(l *config.Lookup) {
			l.Env = func(string) (string, bool) { return "https://h/canary/..", true }
		},
		"${file:/run/key} cannot be read": func(l *config.Lookup) {
			l.File = func(string) ([]byte, error) { return nil, errors.New("canary") }
		},
		"cannot be read; Ebb runs as user": func(l *config.Lookup) {
			l.File = func(string) ([]byte, error) { return nil, os.ErrPermission }
		},
		"contains a control character": func(l *config.Lookup) {
			l.File = func(string) ([]byte, error) { return []byte("canary\r\nX: 1\n"), nil }
		},
	}
	for want, change := range broken {
		l := lookup
		change(&l)
		_, err := s.Resolve(l)
		var reference *config.ResolveError
		require.ErrorAs(t, err, &reference)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "canary")
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(valid))
	files, err := filepath.Glob("../catalog/*.yaml")
	require.NoError(f, err)
	require.NotEmpty(f, files)
	more, err := filepath.Glob("testdata/problems/*.yaml")
	require.NoError(f, err)
	for _, file := range append(files, more...) {
		data, err := os.ReadFile(file)
		require.NoError(f, err)
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := config.Parse("f.yaml", data)
		if err != nil {
			for _, p := range problems(t, err) {
				require.Positive(t, p.Line)
				require.Positive(t, p.Column)
			}
			return
		}
		require.NotEmpty(t, s.Name)
		require.NotEmpty(t, s.Routes)
		again, err := config.Parse("f.yaml", s.Source)
		require.NoError(t, err)
		require.Equal(t, s.Hash, again.Hash)
	})
}
