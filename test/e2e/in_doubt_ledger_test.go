package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

// ledgerFault changes how the API answers a charge or refund.
type ledgerFault struct {
	// refuses keeps the request from taking effect.
	refuses bool
	// replayed makes the API repeat the response for the request's key, even after it has healed.
	replayed bool
	response fakeapi.Response
	// next, if not nil, replaces the fault after one request.
	next *ledgerFault
}

var (
	gatewayTimeout = ledgerFault{response: respondWith(400, `{"code":"GATEWAY_TIMEOUT"}`)}
	invalidRequest = ledgerFault{refuses: true, response: respondWith(400, `{"code":"INVALID"}`)}
	lostResponse   = ledgerFault{response: fakeapi.Response{Lost: true}}
)

// ledgerAPI is a payment API with a ledger. It keeps idempotency keys separately for each token.
type ledgerAPI struct {
	*fakeAPI
	*stack
	tokenFile string
	entries   fakeapi.Ledger  // "charge" and "refund", by aggregate
	results   fakeapi.Results // by scopedKey
	replays   fakeapi.Results // responses of faults that the API repeats, by scopedKey
}

const (
	ledgerLookup = "lookup: { url: /charge, consistency_delay: 0s,\n" +
		"  result: [ { succeeded: response.state == \"done\" }, { rejected: response.state == \"failed\" },\n" +
		"    { not_found: status == 404 } ] }\n"
	ledgerUndo = "undo: { method: POST, url: /refund, " + okResult + " }\n"
)

// ledgerFile returns the file of the destination "bank", followed by more.
func ledgerFile(more string) string {
	return `destination: bank
on: Placed
base_url: "${env:WORLD_URL}"
auth: { bearer: "${file:TOKEN_FILE}" }
timeout: 5s
retry: { max_attempts: 3, base: 20ms, max: 100ms }
breaker: { after: 100 }
request: { url: /charge }
result: [ { succeeded: response.state == "done" } ]
` + withOnRejected(more)
}

// startLedger starts Ebb with ledgerFile(more), and completes one charge, by which Ebb verifies
// its lookups.
func startLedger(t *testing.T, more string) *ledgerAPI {
	t.Helper()
	b := &ledgerAPI{tokenFile: filepath.Join(t.TempDir(), "token")}
	require.NoError(t, os.WriteFile(b.tokenFile, []byte("first-token"), 0o600))
	b.fakeAPI = startFakeAPI(t, b.serve)
	b.stack = b.pipeline(t, map[string]string{"bank": strings.Replace(ledgerFile(more), "TOKEN_FILE", b.tokenFile, 1)})
	b.completeOrder("known")
	return b
}

func scopedKey(r fakeapi.Request) string { return r.Header.Get("Authorization") + " " + r.Key }

func (b *ledgerAPI) serve(r fakeapi.Request) fakeapi.Response {
	entry := r.Path[1:]
	done := respondWith(200, `{"state":"done"}`)
	if r.Method == "GET" {
		if b.entries.Count(r.Aggregate, entry) > 0 {
			return done
		}
		return respondWith(404, `{}`)
	}
	if replay, found := b.replays.Lookup(scopedKey(r)); found {
		return replay
	}
	return b.results.Once(scopedKey(r), func() fakeapi.Response {
		b.entries.Add(r.Aggregate, entry)
		return done
	})
}

// fail applies the fault to the aggregate's requests for an entry, "charge" or "refund". It spares a
// request with a query, which stands for a corrected one.
func (b *ledgerAPI) fail(aggregate, entry string, fault ledgerFault) {
	inject := b.Inject
	if fault.next != nil {
		b.fail(aggregate, entry, *fault.next)
		inject = b.InjectOnce
	}
	inject(aggregate, "POST /"+entry, func(r fakeapi.Request, serve fakeapi.Handler) fakeapi.Response {
		_, replays := b.replays.Lookup(scopedKey(r))
		if replays || r.Target != r.Path {
			return serve(r)
		}
		if !fault.refuses {
			serve(r)
		}
		if fault.replayed {
			b.replays.Store(scopedKey(r), fault.response)
		}
		return fault.response
	})
}

func (b *ledgerAPI) setToken(token string) {
	next := b.tokenFile + ".new"
	require.NoError(b.t, os.WriteFile(next, []byte(token), 0o600))
	require.NoError(b.t, os.Rename(next, b.tokenFile))
}

// order starts a saga whose charge has the fault.
func (b *ledgerAPI) order(aggregate string, fault ledgerFault) string {
	b.fail(aggregate, "charge", fault)
	return b.event(aggregate, "Placed", `{}`)
}

func (b *ledgerAPI) ledger(aggregate string) string {
	return strings.Join(b.entries.Effects(aggregate), " ")
}

// posts counts the aggregate's requests other than lookups.
func (b *ledgerAPI) posts(aggregate string) int {
	return len(slices.DeleteFunc(b.fakeAPI.Calls(aggregate, "bank"), func(r fakeapi.Request) bool { return r.Method == "GET" }))
}

// update replaces the file and waits until it is registered.
func (b *ledgerAPI) update(file string) {
	b.deploy("bank", strings.Replace(file, "TOKEN_FILE", b.tokenFile, 1))
}

func TestUnmatched_ClientErrorStaysInDoubt(t *testing.T) {
	t.Parallel()
	b := startLedger(t, ledgerUndo)
	canceled := b.order("canceled", gatewayTimeout)
	retried := b.order("retried", gatewayTimeout)
	invalid := b.order("invalid", invalidRequest)
	for _, id := range []string{canceled, retried, invalid} {
		b.awaitSagaState(id, "RUNNING", "no result rule matches")
		b.requireSuggestion(id, "record not-happened")
	}
	b.fail("canceled", "refund", invalidRequest)
	b.confirm("saga", "undo", canceled)
	b.awaitSagaState(canceled, "COMPENSATING", "no result rule matches")
	b.confirm("saga", "record", "happened", canceled, "bank")
	b.awaitSagaState(canceled, "COMPENSATING", "bank undo needs action")
	b.requireSuggestion(canceled, "record not-happened")

	// The corrected requests have new keys.
	b.update(strings.NewReplacer("/charge", `"/charge?v=2"`, "/refund", `"/refund?v=2"`).Replace(ledgerFile(ledgerUndo)))
	out, code := b.run("saga", "retry", retried, "--yes", "--reason", "test")
	require.NotZero(t, code, out)
	b.confirm("saga", "record", "not-happened", invalid, "bank")
	b.confirm("saga", "record", "not-happened", canceled, "bank", "undo")
	b.confirm("saga", "retry", canceled)
	b.awaitSagaState(invalid, "COMPLETED")
	b.awaitSagaState(canceled, "COMPENSATED")
	require.Equal(t, "charge refund", b.ledger("canceled"))
	require.Equal(t, "charge", b.ledger("retried"))
	require.Equal(t, "charge", b.ledger("invalid"))
}

func TestUnmatched_ClientErrorIsLookedUp(t *testing.T) {
	t.Parallel()
	b := startLedger(t, ledgerLookup+ledgerUndo)
	charged := b.order("charged", gatewayTimeout)
	invalid := b.order("invalid", invalidRequest)
	canceled := b.order("canceled", invalidRequest)
	b.awaitSagaState(charged, "COMPLETED")
	b.awaitSagaState(invalid, "RUNNING", "no result rule matches", "not found at the destination")
	b.awaitSagaState(canceled, "RUNNING", "not found at the destination")
	require.Equal(t, 1, b.posts("invalid"))

	b.Heal("")
	b.confirm("saga", "retry", invalid)
	b.confirm("saga", "undo", canceled)
	b.awaitSagaState(invalid, "COMPLETED")
	b.awaitSagaState(canceled, "COMPENSATED")
	require.Equal(t, "charge", b.ledger("charged"))
	require.Equal(t, "charge", b.ledger("invalid"))
	require.Empty(t, b.ledger("canceled"))
}

// A new rule applies to the stored response without waiting for the lookup to become reliable.
func TestUnmatched_ReclassifiedDuringLookups(t *testing.T) {
	t.Parallel()
	slowLookup := strings.Replace(ledgerLookup, "0s", "2h", 1) + ledgerUndo
	b := startLedger(t, slowLookup)
	id := b.order("a", invalidRequest)
	b.until(func() (bool, string) {
		return strings.Contains(b.outcomes(id, "bank"), "NOT_FOUND"), b.describeSteps(id)
	})
	b.update(strings.Replace(ledgerFile(slowLookup), "result: [ ", "result: [ { rejected: status == 400 }, ", 1))
	b.confirm("saga", "retry", id)
	b.awaitSagaState(id, "COMPENSATED")
	require.Empty(t, b.ledger("a"))
}

func TestInDoubt_LookedUpOnceKeyIsLost(t *testing.T) {
	t.Parallel()
	undo := "undo: { method: POST, url: /refund, " + okResult + ", lookup: { url: /refund, " +
		"result: [ { succeeded: response.state == \"done\" }, { not_found: status == 404 } ] } }\n"
	b := startLedger(t, "idempotent: true\n"+ledgerLookup+undo)
	refunded := b.completeOrder("refunded")
	b.fail("refunded", "refund", lostResponse)
	b.confirm("saga", "undo", refunded)
	charged := b.order("charged", lostResponse)
	b.until(func() (bool, string) {
		return b.posts("charged") > 0 && b.posts("refunded") > 1, "the calls were not sent"
	})

	b.setToken("second-token")
	b.awaitSagaState(charged, "COMPLETED")
	b.awaitSagaState(refunded, "COMPENSATED")
	require.Equal(t, "charge", b.ledger("charged"))
	require.Equal(t, "charge refund", b.ledger("refunded"))

	b.update(ledgerFile("idempotent: { window: 1s }\n" + ledgerLookup + undo))
	b.awaitSagaState(b.order("expired", lostResponse), "COMPLETED")
	require.Equal(t, "charge", b.ledger("expired"))
}

func TestInDoubt_NotResentOverAnotherConnection(t *testing.T) {
	t.Parallel()
	const settings = "idempotent: true\n" + ledgerUndo
	b := startLedger(t, settings)
	loseCharge := func(aggregate string) string {
		id := b.order(aggregate, lostResponse)
		b.until(func() (bool, string) { return b.posts(aggregate) > 0, "the charge was not sent" })
		return id
	}

	rotated := loseCharge("rotated")
	b.setToken("second-token")
	b.awaitSagaState(rotated, "RUNNING", "the credential has changed")
	b.completeOrder("new")

	moved := loseCharge("moved")
	b.update(strings.Replace(ledgerFile(settings), "${env:WORLD_URL}", strings.Replace(b.url, "127.0.0.1", "localhost", 1), 1))
	b.awaitSagaState(moved, "RUNNING", "the address has changed")

	b.Heal("")
	b.update(ledgerFile(settings))
	b.confirm("saga", "retry", moved)
	b.confirm("saga", "record", "happened", rotated, "bank")
	b.awaitSagaState(moved, "COMPLETED")
	b.awaitSagaState(rotated, "COMPLETED")
	require.Equal(t, "charge", b.ledger("rotated"))
	require.Equal(t, "charge", b.ledger("moved"))
}

func TestInDoubt_OnlyUndoIsIdempotent(t *testing.T) {
	t.Parallel()
	b := startLedger(t, "undo: { method: POST, url: /refund, idempotent: true, "+okResult+" }\n")
	id := b.order("a", lostResponse)
	b.awaitSagaState(id, "RUNNING", "not safe to resend")
	b.confirm("saga", "record", "happened", id, "bank")
	b.fail("a", "refund", lostResponse)
	b.confirm("saga", "undo", id)
	b.until(func() (bool, string) { return b.posts("a") > 2, "the refund was not resent" })
	b.Heal("")
	b.awaitSagaState(id, "COMPENSATED")
	require.Equal(t, "charge refund", b.ledger("a"))
}

func TestInDoubt_UnneededResultBlocksNothing(t *testing.T) {
	t.Parallel()
	b := startLedger(t, "undo: none\n")
	canceled := b.order("canceled", gatewayTimeout)
	b.awaitSagaState(canceled, "RUNNING", "no result rule matches")
	b.confirm("saga", "undo", canceled)
	b.awaitSagaState(canceled, "COMPENSATED")

	b.update(ledgerFile("undo: none\non_rejected: ignore\n"))
	ignored := b.order("ignored", lostResponse)
	b.awaitSagaState(ignored, "COMPLETED")
	require.Contains(t, b.exits(0, "why", ignored), "The outcome at bank is unknown")
	b.Heal("")
	b.awaitSagaState(b.versionedEvent("ignored", "Placed", 2, `{}`), "COMPLETED")
	for _, id := range []string{canceled, ignored} {
		out, _ := b.run("saga", "show", id)
		require.Contains(t, out, "result unknown")
	}
	require.Equal(t, "charge", b.ledger("canceled"))
	require.Equal(t, "charge charge", b.ledger("ignored"), "one for each event")
}
