package e2e

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/fakeapi"
)

// ledger is an idempotent API that replays its response for a repeated key. It records the request
// behind each effect.
type ledger struct {
	fakeapi.Ledger
	results fakeapi.Results
	lastID  atomic.Int64
}

func (l *ledger) respond(c fakeapi.Request) fakeapi.Response {
	if c.Header.Get("X-Request-Key") != c.Key {
		return respondWith(400, `{"error":"two keys"}`)
	}
	return l.results.Once(c.Key, func() fakeapi.Response {
		l.Add(c.Aggregate, c.Target+" "+c.Body)
		return respondWith(200, fmt.Sprintf(`{"id":"CH-%d"}`, l.lastID.Add(1)))
	})
}

// operation runs a command that starts an operation, kills and restarts the pipeline once inFlight
// returns true, and waits for the operation to finish.
func (s *stack) operation(inProgress func() bool, args ...string) {
	s.t.Helper()
	s.exits(0, args...)
	s.until(func() (bool, string) { return inProgress(), "nothing is called" })
	s.kill()
	s.restart()
	s.ebb.AwaitCLI(func(out string, _ int) bool {
		return strings.Count(out, `"FINISHED"`) == strings.Count(out, "\n")
	}, "operation", "list", "--json")
}

// With --mode redo, a charge made by an incorrect file is refunded once and made once more. With
// --mode resend, only the charges that the partner lost take effect again, under their original keys.
// Both survive a kill -9 midway.
func TestReplay_RedoAndResend(t *testing.T) {
	smoke(t)
	t.Parallel()
	const n, lost = 6, 3
	api := &ledger{}
	w := startFakeAPI(t, api.respond)
	file := func(amount string) string {
		text := destinationFile("charge",
			"Charged", "headers: { X-Request-Key: \"{{ key }}\" }\nrequest: { url: /charges, body: { amount: "+amount+" } }\n"+
				undoAt("POST", "/charges/{{ response.id }}/refund"))
		return strings.Replace(text, "timeout: 20s", "timeout: 5s", 1) // each kill leaves a lease to wait out
	}
	s := w.pipeline(t, map[string]string{"charge": file("100")})
	ids := []string{}
	orders := []string{}
	for i := range n {
		orders = append(orders, fmt.Sprint("order-", i))
		ids = append(ids, s.event(orders[i], "Charged", `{}`))
	}
	for i, id := range ids {
		s.awaitSagaState(id, "COMPLETED")
		require.Len(t, api.Effects(orders[i]), 1)
	}

	save(t, s.dir, "charge", file("1"))
	s.ebb.AwaitCLI(func(out string, _ int) bool {
		return strings.Contains(out, fmt.Sprintf("undo, then call  %d", n)) && strings.Count(out, ": refund CH-") == n
	}, "replay", "charge", "--mode", "redo", "--since", "1h", "--dry-run")
	s.operation(func() bool { return len(api.Effects(orders[1])) > 1 }, "replay", "charge",
		"--mode", "redo", "--since", "1h", "--yes", "--reason", "wrong amount")
	for _, order := range orders {
		got := api.Effects(order)
		require.Len(t, got, 3, "%s: %v", order, got)
		require.Equal(t, `/charges {"amount":100}`, got[0])
		require.Regexp(t, `^/charges/CH-\d+/refund`, got[1])
		require.Equal(t, `/charges {"amount":1}`, got[2])
	}
	sentRefund := strings.Fields(api.Effects(orders[0])[1])[0]
	s.ebb.AwaitCLI(func(out string, _ int) bool { return strings.Contains(out, sentRefund) }, "saga", "show", ids[0], "--calls")

	for _, id := range ids[:lost] {
		api.results.Forget(s.idempotencyKey(id, "charge", saga.Do, 2))
	}
	s.operation(func() bool { return len(api.Effects(orders[1])) > 3 }, "replay", "charge", "--mode", "resend",
		"--since", "1h", "--yes", "--reason", "restored from a backup")
	for i, order := range orders {
		want := 3
		if i < lost {
			want = 4
		}
		require.Len(t, api.Effects(order), want, order)
		require.Equal(t, `/charges {"amount":1}`, api.Effects(order)[want-1])
	}
}
