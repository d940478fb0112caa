package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

// TestRetryAfter checks that a valid Retry-After is honored relative to the server's clock, and
// that an invalid one falls back to the normal backoff, which is never zero. An excessive delay is
// capped and does not hold up other orders.
func TestRetryAfter(t *testing.T) {
	t.Parallel()
	const date = "Mon, 30 Nov 2026 10:00:00 GMT" // far from the local clock, so only differences matter
	long := map[string]string{                   // five minutes, or capped at ten
		"seconds": "300", "rfc1123": "Mon, 30 Nov 2026 10:05:00 GMT", "rfc850": "Monday, 30-Nov-26 10:05:00 GMT",
		"asctime": "Mon Nov 30 10:05:00 2026",
		"iso":     "2026-11-30T15:35:00+05:30", "day": "86400", "decades": "1790000000", "endless": "99999999999999999999",
	}
	invalid := map[string]string{
		"zero": "0", "negative": "-5", "empty": "", "soon": "soon", "past": "Mon, 30 Nov 2026 09:00:00 GMT", "hex": "0x10",
	}
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		name, status, _ := strings.Cut(c.Aggregate, "-")
		code := map[string]int{"429": 429, "503": 503}[status]
		value, known := long[name]
		if !known {
			value, known = invalid[name]
		}
		switch {
		case name == "body" && c.Nth == 1:
			return fakeapi.Response{Status: 429, Header: http.Header{"Date": {date}}, Body: `{"error":{"retryAt":1796033100000}}`}
		case name == "twice" && c.Nth == 1:
			return fakeapi.Response{Status: code, Header: http.Header{"Date": {date}, "retry-after": {"1", "300"}}}
		case known && c.Nth == 1:
			return fakeapi.Response{Status: code, Header: http.Header{"Date": {date}, "retry-after": {value}}}
		}
		return respondWith(200, `{}`)
	})
	s := w.pipeline(t, map[string]string{
		"limited":     destinationFile("limited", "Limited", "request: { url: /limited }\nundo: none\n"),
		"unavailable": destinationFile("unavailable", "Unavailable", "request: { url: /limited }\nundo: none\n"),
		"inbody": strings.Replace(destinationFile("inbody", "InBody", "request: { url: /limited }\nundo: none\n"),
			"retry_after: { cap: 10m }", "retry_after: { header: X-None, body: $.error.retryAt, format: unix_ms, cap: 10m }", 1),
	})
	ids := map[string]string{"body": s.event("body", "InBody", `{}`)}
	for name := range long {
		ids[name+"-429"] = s.event(name+"-429", "Limited", `{}`)
	}
	ids["twice-429"] = s.event("twice-429", "Limited", `{}`)
	for name := range invalid {
		ids[name+"-429"] = s.event(name+"-429", "Limited", `{}`)
	}
	// Use only two 503s because three in a row would count as a destination outage.
	for _, name := range []string{"iso-503", "empty-503"} {
		ids[name] = s.event(name, "Unavailable", `{}`)
	}
	for key, id := range ids {
		name, status, _ := strings.Cut(key, "-")
		if value, ok := invalid[name]; ok {
			destination := map[string]string{"429": "limited", "503": "unavailable"}[status]
			s.awaitSagaState(id, "COMPLETED") // not blocked by earlier records in the partition
			require.Len(t, w.Calls(key, destination), 2, name)
			outcome := "RETRY"
			if status == "503" && value == "" {
				outcome = "UNKNOWN" // a bare 503 leaves the outcome unknown
			}
			require.Equal(t, outcome+" "+status+", SUCCEEDED 200", s.outcomes(id, destination), key)
			continue
		}
		s.awaitRows(1, "ebb.calls WHERE saga_id = $1::uuid", id)
		// Read the scheduled delay between this attempt and the next from the store.
		wait := s.text(`SELECT round(extract(epoch FROM next_attempt_at - updated_at) / 60)::text
			FROM ebb.steps WHERE saga_id = $1::uuid AND state = 'READY'`, id)
		want := "5"
		if strings.Contains("day decades endless", name) {
			want = "10"
		}
		require.Equal(t, want, wait, "minutes for %s", key)
	}
}
