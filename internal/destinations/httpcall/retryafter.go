package httpcall

import (
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
)

// retryHint is the retry delay requested by a response.
type retryHint struct {
	// present is true if a delay is present, even an invalid one.
	present bool
	// wait is the longest valid delay, or 0 if there is none.
	wait time.Duration
}

// readRetryHint reads the delay from the header or, if the header is absent, from the body. now is
// used if the response has no valid Date header.
func readRetryHint(h http.Header, body render.Response, rule config.RetryAfter, now time.Time) retryHint {
	if date, err := http.ParseTime(h.Get("Date")); err == nil {
		now = date // use the server's clock
	}
	var w retryHint
	for _, value := range h.Values(rule.Header) {
		w.add(value, rule.Format, now)
	}
	if !w.present && !rule.Body.IsZero() {
		if value, ok := body.Text(rule.Body); ok {
			w.add(value, rule.Format, now)
		}
	}
	return w
}

// HasRetryAfter reports whether a response specifies a retry delay, even an invalid one.
func HasRetryAfter(r render.Response, rule config.RetryAfter) bool {
	return readRetryHint(r.Header(), r, rule, time.Time{}).present
}

func (w *retryHint) add(value string, format config.WaitFormat, now time.Time) {
	value = strings.TrimSpace(value)
	if value != "" {
		w.present = true
		w.wait = max(w.wait, readWait(value, format, now))
	}
}

// bounded applies the rule's fallback and cap. A zero result selects the regular backoff.
func (w retryHint) bounded(rule config.RetryAfter) time.Duration {
	wait := w.wait
	if wait <= 0 {
		wait = rule.Fallback
	}
	if rule.Cap > 0 {
		wait = min(wait, rule.Cap)
	}
	return wait
}

// readWait parses value as a delay from now. It returns 0 if value is malformed or not in the
// future.
func readWait(value string, format config.WaitFormat, now time.Time) time.Duration {
	switch format {
	case config.WaitSeconds:
		return units(value, time.Second)
	case config.WaitMilliseconds:
		return units(value, time.Millisecond)
	case config.WaitUnix:
		return sinceEpoch(value, time.Second, now)
	case config.WaitUnixMillis:
		return sinceEpoch(value, time.Millisecond, now)
	case config.WaitHTTPDate:
		return until(value, httpDates, now)
	case config.WaitISO8601:
		return until(value, isoTimes, now)
	}
	// A bare number means seconds, as in HTTP. The other formats are unambiguous.
	return max(units(value, time.Second), until(value, httpDates, now), until(value, isoTimes, now))
}

const maxDuration = time.Duration(math.MaxInt64)

// units parses a count such as 2, 2.0 or 2s, rounding up to a whole unit. It returns 0 for invalid
// input and maxDuration on overflow.
func units(text string, unit time.Duration) time.Duration {
	if unit == time.Second {
		text = strings.TrimSuffix(text, "s")
	}
	whole, fraction, _ := strings.Cut(text, ".")
	if whole == "" || strings.Trim(whole+fraction, "0123456789") != "" {
		return 0
	}
	n, err := strconv.ParseInt(whole, 10, 64)
	if err != nil {
		return maxDuration
	}
	if n >= int64(maxDuration/unit) {
		return maxDuration
	}
	if strings.Trim(fraction, "0") != "" {
		n++
	}
	return time.Duration(n) * unit
}

// sinceEpoch returns the delay until a Unix timestamp in the given unit.
func sinceEpoch(text string, unit time.Duration, now time.Time) time.Duration {
	at := units(text, unit)
	if at == maxDuration {
		return maxDuration
	}
	return max(0, time.Unix(0, 0).Add(at).Sub(now))
}

// Accepted layouts are the three HTTP date formats and ISO 8601 with a time zone. A time without a
// zone is ambiguous.
var (
	httpDates = []string{http.TimeFormat, time.RFC850, time.ANSIC}
	isoTimes  = []string{
		time.RFC3339Nano, "2006-01-02T15:04:05.999999999Z0700", "20060102T150405.999999999Z07:00", "20060102T150405.999999999Z0700",
	}
)

// until returns the delay until the time in text, or 0 if it matches none of the layouts.
func until(text string, layouts []string, now time.Time) time.Duration {
	for _, layout := range layouts {
		if at, err := time.Parse(layout, text); err == nil {
			return max(0, at.Sub(now))
		}
	}
	return 0
}
