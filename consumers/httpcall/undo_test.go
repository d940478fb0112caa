package httpcall_test

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/httpcall"
	"github.com/ebbline/ebb/saga"
)

// The timeout and Retry-After handling are the same in both directions. The only difference is that
// an undo succeeds if the resource is already gone.
func TestSend_UndoUsesSameRules(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		method, response string // the server hangs if response is empty
		do, undo         saga.Outcome
		wait             time.Duration
	}{
		"hangs": {"POST", "", saga.OutcomeUnknown, saga.OutcomeUnknown, 0},
		"with Retry-After": {
			"POST", "HTTP/1.1 429 Slow\r\nRetry-After: 7\r\nContent-Length: 0\r\n\r\n", saga.OutcomeRetry, saga.OutcomeRetry, 7 * time.Second,
		},
		"without Retry-After": {"POST", "HTTP/1.1 429 Slow\r\nContent-Length: 0\r\n\r\n", saga.OutcomeRetry, saga.OutcomeRetry, 30 * time.Second},
		"404 on POST":         {"POST", "HTTP/1.1 404 Gone\r\nContent-Length: 0\r\n\r\n", saga.OutcomeRejected, saga.OutcomeRejected, 0},
		"404 on DELETE":       {"DELETE", "HTTP/1.1 404 Gone\r\nContent-Length: 2\r\n\r\n{}", saga.OutcomeRejected, saga.OutcomeSucceeded, 0},
		"410 on DELETE":       {"DELETE", "HTTP/1.1 410 Gone\r\nContent-Length: 0\r\n\r\n", saga.OutcomeRejected, saga.OutcomeSucceeded, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			release := make(chan struct{})
			w := serveWire(t, func(_ int, conn net.Conn) bool {
				if c.response == "" {
					<-release
					return false
				}
				response(conn, c.response)
				return true
			})
			defer close(release)
			cfg := httpcall.Config{
				Resolve:    connectionResolver(t, w.url(), ""),
				RetryAfter: config.RetryAfter{Header: "Retry-After", Fallback: 30 * time.Second, Cap: time.Minute},
			}
			for direction, want := range map[saga.Direction]saga.Outcome{saga.Do: c.do, saga.Undo: c.undo} {
				a := attempt(c.method, "/a", "")
				a.Direction = direction
				var x httpcall.Exchange
				if c.response == "" {
					x = sendUntilTimeout(t, cfg, a)
				} else {
					x = newSender(t, cfg).Send(t.Context(), a)
				}
				require.Equal(t, want, x.Outcome, "%s: %v", direction, x.Err)
				require.Equal(t, c.wait, x.RetryAfter, direction)
				require.Equal(t, want == saga.OutcomeUnknown, x.InDoubt, direction)
			}
		})
	}
}
