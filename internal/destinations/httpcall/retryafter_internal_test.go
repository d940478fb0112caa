package httpcall

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
)

// TestReadRetryHint covers every format. Absolute times are relative to the server's clock.
func TestReadRetryHint(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 11, 30, 20, 0, 0, 0, time.UTC)
	body, err := config.Parse("x.yaml", []byte("destination: x\non: E\nbase_url: http://h\nidempotent: true\n"+
		"request: { url: /a }\nresult: [ { succeeded: status == 200 } ]\nundo: none\nretry: { retry_after: { body: $.error.retryIn } }\n"))
	require.NoError(t, err)
	path := body.RetryAfter.Body
	for name, c := range map[string]struct {
		format config.WaitFormat
		values []string
		body   string
		date   string
		want   time.Duration
		asked  bool
	}{
		"seconds":                      {config.WaitAuto, []string{"2"}, "", "", 2 * time.Second, true},
		"whitespace":                   {config.WaitAuto, []string{"  2 "}, "", "", 2 * time.Second, true},
		"RFC 1123":                     {config.WaitAuto, []string{"Mon, 30 Nov 2026 20:00:07 GMT"}, "", "", 7 * time.Second, true},
		"RFC 850":                      {config.WaitAuto, []string{"Monday, 30-Nov-26 20:00:07 GMT"}, "", "", 7 * time.Second, true},
		"asctime":                      {config.WaitAuto, []string{"Mon Nov 30 20:00:07 2026"}, "", "", 7 * time.Second, true},
		"ISO 8601":                     {config.WaitAuto, []string{"2026-11-30T20:00:07.5Z"}, "", "", 7500 * time.Millisecond, true},
		"ISO 8601 with zone":           {config.WaitAuto, []string{"2026-12-01T01:30:07+05:30"}, "", "", 7 * time.Second, true},
		"ISO 8601, zone without colon": {config.WaitAuto, []string{"2026-12-01T01:30:07+0530"}, "", "", 7 * time.Second, true},
		"ISO 8601 basic":               {config.WaitAuto, []string{"20261130T200007Z"}, "", "", 7 * time.Second, true},
		"ISO 8601 without zone":        {config.WaitAuto, []string{"2026-11-30T20:00:07"}, "", "", 0, true},
		"zero":                         {config.WaitAuto, []string{"0"}, "", "", 0, true},
		"negative":                     {config.WaitAuto, []string{"-5"}, "", "", 0, true},
		"fraction":                     {config.WaitAuto, []string{"1.5"}, "", "", 2 * time.Second, true},
		"zero fraction":                {config.WaitAuto, []string{"2.0"}, "", "", 2 * time.Second, true},
		"below a second":               {config.WaitAuto, []string{"0.5"}, "", "", time.Second, true},
		"with a unit":                  {config.WaitAuto, []string{" 2s"}, "", "", 2 * time.Second, true},
		"two fractions":                {config.WaitAuto, []string{"1.5.2"}, "", "", 0, true},
		"empty":                        {config.WaitAuto, []string{""}, "", "", 0, false},
		"word":                         {config.WaitAuto, []string{"soon"}, "", "", 0, true},
		"past":                         {config.WaitAuto, []string{"Mon, 30 Nov 2026 19:59:07 GMT"}, "", "", -53 * time.Second, true},
		"twice":                        {config.WaitAuto, []string{"2", "soon", "5"}, "", "", 5 * time.Second, true},
		"server clock is behind": {
			config.WaitAuto, []string{"Mon, 30 Nov 2026 19:50:07 GMT"}, "", "Mon, 30 Nov 2026 19:50:00 GMT", 7 * time.Second, true,
		},
		"server clock is ahead": {
			config.WaitAuto, []string{"Mon, 30 Nov 2026 20:10:07 GMT"}, "", "Mon, 30 Nov 2026 20:10:00 GMT", 7 * time.Second, true,
		},
		"invalid Date header":        {config.WaitAuto, []string{"Mon, 30 Nov 2026 20:00:07 GMT"}, "", "today", 7 * time.Second, true},
		"a Unix time is not guessed": {config.WaitAuto, []string{"1790000000"}, "", "", 1790000000 * time.Second, true},
		"unix":                       {config.WaitUnix, []string{"1796068807"}, "", "", 7 * time.Second, true},
		"unix with server clock":     {config.WaitUnix, []string{"1796068207"}, "", "Mon, 30 Nov 2026 19:50:00 GMT", 7 * time.Second, true},
		"unix milliseconds":          {config.WaitUnixMillis, []string{"1796068807250"}, "", "", 7250 * time.Millisecond, true},
		"unix overflow":              {config.WaitUnix, []string{"99999999999999999999"}, "", "", maxDuration, true},
		"date in unix format":        {config.WaitUnix, []string{"Mon, 30 Nov 2026 20:00:07 GMT"}, "", "", 0, true},
		"milliseconds":               {config.WaitMilliseconds, []string{"1500"}, "", "", 1500 * time.Millisecond, true},
		"only seconds":               {config.WaitSeconds, []string{"Mon, 30 Nov 2026 20:00:07 GMT"}, "", "", 0, true},
		"only dates":                 {config.WaitHTTPDate, []string{"7"}, "", "", 0, true},
		"only ISO":                   {config.WaitISO8601, []string{"7"}, "", "", 0, true},
		"overflow":                   {config.WaitAuto, []string{"99999999999999999999999"}, "", "", maxDuration, true},
		"body":                       {config.WaitAuto, nil, `{"error":{"retryIn":3}}`, "", 3 * time.Second, true},
		"body text":                  {config.WaitAuto, nil, `{"error":{"retryIn":"2026-11-30T20:00:03Z"}}`, "", 3 * time.Second, true},
		"body with exponent":         {config.WaitAuto, nil, `{"error":{"retryIn":3e2}}`, "", 0, true},
		"body after an empty header": {config.WaitAuto, []string{""}, `{"error":{"retryIn":3}}`, "", 3 * time.Second, true},
		"header before body":         {config.WaitAuto, []string{"2"}, `{"error":{"retryIn":3}}`, "", 2 * time.Second, true},
		"no body field":              {config.WaitAuto, nil, `{"error":{}}`, "", 0, false},
		"body null":                  {config.WaitAuto, nil, `{"error":{"retryIn":null}}`, "", 0, false},
		"body is not JSON":           {config.WaitAuto, nil, `slow down`, "", 0, false},
	} {
		h := http.Header{"Retry-After": c.values}
		if c.date != "" {
			h.Set("Date", c.date)
		}
		got := readRetryHint(h, render.NewResponse(http.StatusTooManyRequests, h, []byte(c.body)),
			config.RetryAfter{Header: "retry-AFTER", Body: path, Format: c.format}, now)
		require.Equal(t, max(c.want, 0), max(got.wait, 0), name)
		require.Equal(t, c.asked, got.present, name)
	}
}

func TestRetryHint_AppliesFallbackAndCap(t *testing.T) {
	t.Parallel()
	rule := config.RetryAfter{Fallback: 30 * time.Second, Cap: 10 * time.Minute}
	require.Equal(t, time.Minute, retryHint{wait: time.Minute}.bounded(rule))
	require.Equal(t, 30*time.Second, retryHint{}.bounded(rule), "an invalid delay uses the fallback")
	require.Equal(t, 30*time.Second, retryHint{wait: -time.Hour}.bounded(rule))
	require.Equal(t, 10*time.Minute, retryHint{wait: maxDuration}.bounded(rule))
	require.Zero(t, retryHint{}.bounded(config.RetryAfter{}), "zero selects the regular backoff")
}

func FuzzReadWait(f *testing.F) {
	for _, seed := range []string{"2", "-5", "1.5", "Mon, 30 Nov 2026 20:00:07 GMT", "2026-11-30T20:00:07Z", "99999999999999999999", "９"} {
		f.Add(seed)
	}
	now := time.Date(2026, 11, 30, 20, 0, 0, 0, time.UTC)
	f.Fuzz(func(t *testing.T, value string) {
		for _, format := range []config.WaitFormat{
			config.WaitAuto, config.WaitSeconds, config.WaitMilliseconds, config.WaitUnix,
			config.WaitUnixMillis, config.WaitHTTPDate, config.WaitISO8601,
		} {
			w := retryHint{wait: readWait(value, format, now)}
			wait := w.bounded(config.RetryAfter{Cap: time.Minute})
			require.GreaterOrEqual(t, wait, time.Duration(0))
			require.LessOrEqual(t, wait, time.Minute)
		}
	})
}
