package e2e

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

// TestResponse_StatusClassification sends one order per HTTP status. The first response has that
// status, and later ones succeed.
func TestResponse_StatusClassification(t *testing.T) {
	t.Parallel()
	const (
		again  = "again"  // retried with the same key, then completed
		undone = "undone" // declared rejection
		parked = "parked" // no rule matches; nothing is undone
		ours   = "ours"   // misconfiguration; nothing is undone (G10)
	)
	cases := map[string]struct { // by status and error code in the body
		outcome, then string
	}{
		"408": {"UNKNOWN", again}, "425": {"RETRY", again}, "429": {"RETRY", again},
		"503": {"UNKNOWN", again}, "503 later": {"RETRY", again},
		"500": {"UNKNOWN", again}, "502": {"UNKNOWN", again}, "504": {"UNKNOWN", again}, "409 in_progress": {"UNKNOWN", again},
		"402": {"REJECTED", undone}, "500 validation": {"REJECTED", undone}, "200 declined": {"REJECTED", undone},
		"422 declined": {"REJECTED", undone},
		"400":          {"UNMATCHED", parked}, "422": {"UNMATCHED", parked}, "409 insufficient_stock": {"UNMATCHED", parked},
		"200 review":       {"UNMATCHED", parked},
		"409 already_done": {"SUCCEEDED", again},
		"304":              {"MISCONFIGURED", ours}, "401": {"MISCONFIGURED", ours},
		"403": {"MISCONFIGURED", ours}, "404": {"MISCONFIGURED", ours}, "410": {"MISCONFIGURED", ours}, "501": {"MISCONFIGURED", ours},
	}
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		if c.Destination != "charge" || c.Nth > 1 {
			return respondWith(200, `{"code":"captured"}`)
		}
		status, code, _ := strings.Cut(c.Aggregate, " ")
		n, _ := strconv.Atoi(status)
		a := respondWith(n, fmt.Sprintf(`{"code":%q}`, code))
		if n == http.StatusNotModified {
			a.Body = ""
		}
		if code == "later" {
			a.Header = http.Header{"Retry-After": {"0"}}
		}
		return a
	})
	s := w.pipeline(t, map[string]string{
		"stock": destinationFile("stock", "Charged", stock),
		"charge": destinationFile("charge", "Charged", `after: stock
request: { url: /charges }
undo: none
result:
  - succeeded: response.code == "captured"
  - rejected: response.code == "declined"
  - rejected: status == 402
  - unknown: status == 409 && response.code == "in_progress"
  - succeeded: status == 409 && response.code == "already_done"
  - rejected: status >= 500 && response.code == "validation"
`),
	})
	ids := map[string]string{}
	for name := range cases {
		ids[name] = s.event(name, "Charged", `{}`)
	}
	for name, c := range cases {
		id := ids[name]
		status, _, _ := strings.Cut(name, " ")
		switch c.then {
		case again:
			s.awaitSagaState(id, "COMPLETED")
			calls := w.Calls(name, "charge")
			outcomes := c.outcome + " " + status
			if c.outcome != "SUCCEEDED" {
				outcomes += ", SUCCEEDED 200"
				require.Len(t, calls, 2, name)
				require.Equal(t, calls[0].Key, calls[1].Key, "one key per step (G4)")
			}
			require.Equal(t, outcomes, s.outcomes(id, "charge"), name)
		case undone:
			s.awaitSagaState(id, "COMPENSATED")
			require.Equal(t, c.outcome+" "+status, s.outcomes(id, "charge"), name)
			require.Equal(t, []string{"POST /stock", "DELETE /stock"}, w.targets(name, "stock"), name)
		case parked:
			s.awaitSagaState(id, "RUNNING", "charge do needs action: status "+status+": no result rule matches")
			require.Equal(t, c.outcome+" "+status, s.outcomes(id, "charge"), name)
			require.Equal(t, []string{"POST /stock"}, w.targets(name, "stock"), name)
		case ours:
			s.until(func() (bool, string) {
				got := s.outcomes(id, "charge")
				return strings.HasPrefix(got, c.outcome+" "+status), name + ": " + got
			})
			s.until(func() (bool, string) { // retried or parked, but never undone
				got := s.sagaState(id)
				return got == "COMPLETED" || strings.HasPrefix(got, "RUNNING parked: charge do needs action: "), got
			})
			require.Equal(t, []string{"POST /stock"}, w.targets(name, "stock"), name)
		}
	}
}
