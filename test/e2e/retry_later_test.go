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
	statuses := map[string]int{"unauthorized": 401, "redirected": 307, "down": 500} // by destination
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response { return respondWith(statuses[c.Destination], page) })
	files := map[string]string{}
	for name := range statuses {
		files[name] = strings.Replace(destinationFile(name, name, "request: { url: /charges }\nundo: none\n"), "max: 200ms", "max: 1h", 1)
	}
	s := w.pipeline(t, files)
	ids := map[string]string{}
	for name := range statuses {
		ids[name] = s.event(name, name, `{}`)
	}
	for name, id := range ids {
		s.until(func() (bool, string) {
			n := len(w.Calls(name, name))
			return n >= 7, fmt.Sprintf("%s: %d calls", name, n)
		})
		for i, calls := 1, w.Calls(name, name); i < len(calls); i++ { // 40 ms, 80 ms, 160 ms ...
			require.GreaterOrEqual(t, calls[i].At.Sub(calls[i-1].At), 40*time.Millisecond<<(i-1), "%s: call %d", name, i+1)
		}
		require.Equal(t, "1 in full", s.text(`SELECT count(*) FILTER (WHERE length(response_body) > 900000) || ' in full' ||
			CASE WHEN bool_or(length(response_body) > 4096 AND epoch > 1) THEN ', others too'
				ELSE '' END FROM ebb.calls WHERE saga_id = $1::uuid`, id), name)
	}
}
