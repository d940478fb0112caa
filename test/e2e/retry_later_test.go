package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

// stock is a destination whose step is undone when an order fails.
const stock = "request: { url: /stock }\nundo: { method: DELETE, url: /stock, " + okResult + " }\n"

// A retry-later response is not a rejection. Nothing is undone, no matter how often one customer's
// orders get such a response while all others succeed.
func TestRetryLater_DoesNotCompensate(t *testing.T) {
	t.Parallel()
	const times = 9 // more than max_attempts
	statuses := map[string]int{"limited": 429, "locked": 423, "early": 425, "busy": 503}
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		status, limited := statuses[c.Aggregate]
		if c.Destination != "charge" || !limited || c.Nth > times {
			return respondWith(200, `{}`)
		}
		return fakeapi.Response{Status: status, Header: http.Header{"Retry-After": {"0.01"}}, Body: `{"message":"quota exceeded"}`}
	})
	s := w.pipeline(t, map[string]string{
		"stock":  destinationFile("stock", "Charged", stock),
		"charge": destinationFile("charge", "Charged", "after: stock\nrequest: { url: /charges }\nundo: none\n"),
	})
	ids := map[string]string{}
	for name := range statuses {
		ids[name] = s.event(name, "Charged", `{}`)
	}
	for n := range 20 {
		s.event(fmt.Sprint("other ", n), "Charged", `{}`)
	}
	for name, status := range statuses {
		s.awaitSagaState(ids[name], "COMPLETED")
		require.Equal(t, strings.Repeat(fmt.Sprintf("RETRY %d, ", status), times)+"SUCCEEDED 200", s.outcomes(ids[name], "charge"))
		require.Equal(t, []string{"POST /stock"}, w.targets(name, "stock"))
	}
}

// Once `retry.max_elapsed` has elapsed, the step is parked for an operator with the actual reason.
func TestRetryLater_ParksAfterTimeout(t *testing.T) {
	t.Parallel()
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		if c.Destination == "charge" && c.Aggregate == "limited" {
			return fakeapi.Response{Status: 429, Header: http.Header{"Retry-After": {"0.01"}}, Body: `{}`}
		}
		return respondWith(200, `{}`)
	})
	s := w.pipeline(t, map[string]string{
		"stock":  destinationFile("stock", "Charged", stock),
		"charge": maxElapsed("1s", destinationFile("charge", "Charged", "after: stock\nrequest: { url: /charges }\nundo: none\n")),
	})
	id := s.event("limited", "Charged", `{}`)
	s.awaitSagaState(s.event("other", "Charged", `{}`), "COMPLETED")
	s.awaitSagaState(id, "RUNNING", "charge do needs action: retry.max_elapsed exceeded: status 429")
	require.Equal(t, []string{"POST /stock"}, w.targets("limited", "stock"))
}

// A single order backs off from an API that rejects its credentials, and does not fill the database
// with error pages.
func TestRetry_SingleOrderBacksOff(t *testing.T) {
	t.Parallel()
	page := "<html>" + strings.Repeat("x", 900<<10) + "</html>"
	for name, status := range map[string]int{"unauthorized": 401, "redirected": 307, "down": 500} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := startFakeAPI(t, func(fakeapi.Request) fakeapi.Response { return respondWith(status, page) })
			file := strings.Replace(destinationFile("charge", "Charged", "request: { url: /charges }\nundo: none\n"), "max: 200ms", "max: 1h", 1)
			s := w.pipeline(t, map[string]string{"charge": file})
			id := s.event("lone", "Charged", `{}`)
			s.until(func() (bool, string) {
				n := len(w.Calls("lone", "charge"))
				return n >= 7, fmt.Sprintf("%d calls", n)
			})
			for i, calls := 1, w.Calls("lone", "charge"); i < len(calls); i++ { // 40 ms, 80 ms, 160 ms ...
				require.GreaterOrEqual(t, calls[i].At.Sub(calls[i-1].At), 40*time.Millisecond<<(i-1), "call %d", i+1)
			}
			require.Equal(t, "1 in full", s.text(`SELECT count(*) FILTER (WHERE length(response_body) > 900000) || ' in full' ||
				CASE WHEN bool_or(length(response_body) > 4096 AND epoch > 1) THEN ', others too'
					ELSE '' END FROM ebb.calls WHERE saga_id = $1::uuid`, id))
		})
	}
}
