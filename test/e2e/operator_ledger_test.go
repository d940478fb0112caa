package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	declinedCard = ledgerFault{refuses: true, response: respondWith(402, `{}`)}
	noSuchRoute  = ledgerFault{refuses: true, response: respondWith(404, `{}`)}
	replayedFail = ledgerFault{refuses: true, replayed: true, response: respondWith(400, `{"code":"INVALID"}`)}
)

// resend runs `ebb replay --mode resend`, whose exit code depends on how soon the step parks.
func (b *ledgerAPI) resend(id string) {
	b.run("replay", "bank", id, "--mode", "resend", "--yes", "--reason", "it may be lost")
}

func (b *ledgerAPI) requireRefunded(aggregate, id string) {
	b.t.Helper()
	b.awaitSagaState(id, "COMPENSATED")
	require.Equal(b.t, "charge refund", b.ledger(aggregate), aggregate)
}

// Whatever becomes of a resend, the first charge stands until it is refunded.
func TestResend_RemembersFirstCharge(t *testing.T) {
	t.Parallel()
	const settings = "idempotent: { same_response: true }\n" + ledgerUndo
	b := startLedger(t, settings)
	b.update(strings.Replace(ledgerFile(settings), "result: [ ", "result: [ { rejected: status == 402 }, ", 1))
	chargeAndResend := func(aggregate string, fault ledgerFault) string {
		id := b.completeOrder(aggregate)
		b.fail(aggregate, "charge", fault)
		b.resend(id)
		return id
	}

	id := chargeAndResend("unavailable", ledgerFault{refuses: true, response: respondWith(503, `{}`), next: &declinedCard})
	b.awaitSagaState(id, "COMPLETED", "rejected")
	b.confirm("saga", "undo", id)
	b.requireRefunded("unavailable", id)

	id = chargeAndResend("unmatched", invalidRequest)
	b.awaitSagaState(id, "COMPLETED", "no result rule matches")
	out, code := b.run("saga", "skip", id, "bank", "--yes", "--reason", "test")
	require.NotZero(t, code)
	require.Contains(t, out, "effect of its own")
	b.confirm("saga", "undo", id)
	b.awaitSagaState(id, "COMPENSATING", "no result rule matches")
	b.confirm("saga", "record", "not-happened", id, "bank")
	b.requireRefunded("unmatched", id)

	id = chargeAndResend("declined-twice", declinedCard)
	b.awaitSagaState(id, "COMPLETED", "rejected")
	b.confirm("saga", "record", "not-happened", id, "bank")
	b.awaitSagaState(id, "COMPLETED", "rejected")
	require.Equal(t, 3, b.posts("declined-twice"))
	b.confirm("saga", "undo", id)
	b.requireRefunded("declined-twice", id)

	id = chargeAndResend("skipped", declinedCard)
	b.awaitSagaState(id, "COMPLETED", "rejected")
	b.requireSuggestion(id, "saga skip")
	b.confirm("saga", "skip", id, "bank")
	b.confirm("saga", "undo", id)
	b.requireRefunded("skipped", id)

	// An operator, or a new rule, declares an unmatched response to be a rejection.
	cancelAfterResend := func(aggregate string) string {
		id := chargeAndResend(aggregate, invalidRequest)
		b.awaitSagaState(id, "COMPLETED", "no result rule matches")
		b.confirm("saga", "undo", id)
		b.awaitSagaState(id, "COMPENSATING", "succeeded before it was resent")
		return id
	}
	id = cancelAfterResend("operator")
	b.confirm("saga", "record", "rejected", id, "bank")
	b.requireRefunded("operator", id)

	id = cancelAfterResend("rule")
	b.update(strings.Replace(ledgerFile(settings), "result: [ ", "result: [ { rejected: status == 400 }, ", 1))
	b.confirm("saga", "retry", id)
	b.requireRefunded("rule", id)
}

func TestResend_NotSentWithAnotherCredential(t *testing.T) {
	t.Parallel()
	b := startLedger(t, "idempotent: true\n"+ledgerUndo)
	id := b.completeOrder("a")
	b.setToken("second-token")
	b.resend(id)
	b.awaitSagaState(id, "COMPLETED", "the credential has changed")
	b.confirm("saga", "undo", id)
	b.awaitSagaState(id, "COMPENSATING", "the credential has changed")
	b.confirm("saga", "skip", id, "bank") // the first charge stands
	b.requireRefunded("a", id)
}

// The API replays its answer to a request that had no effect, so only a new key gets through.
func TestNotHappened_AnsweredRequestGetsNewKey(t *testing.T) {
	t.Parallel()
	const undo = `undo:
  method: POST
  url: /refund
  result: [ { succeeded: response.state == "done" }, { pending: response.state == "received" } ]
  callback: { id: response.id, result: [ { succeeded: response.state == "done" }, { rejected: response.state == "failed" } ] }
`
	b := startLedger(t, "idempotent: { same_response: true }\n"+undo)
	id := b.order("charge", replayedFail)
	b.awaitSagaState(id, "RUNNING", "no result rule matches")
	b.Heal("")
	b.confirm("saga", "record", "not-happened", id, "bank")
	b.awaitSagaState(id, "COMPLETED")
	require.Equal(t, "charge", b.ledger("charge"))

	received := ledgerFault{refuses: true, replayed: true, response: respondWith(200, `{"state":"received","id":"r1"}`)}
	for aggregate, fault := range map[string]ledgerFault{"unmatched": replayedFail, "pending": received} {
		id := b.completeOrder(aggregate)
		b.fail(aggregate, "refund", fault)
		b.confirm("saga", "undo", id)
		b.awaitRows(1, "ebb.steps WHERE saga_id = $1 AND response_kind <> ''", id)
		b.Heal("")
		b.confirm("saga", "record", "not-happened", id, "bank", "undo")
		b.awaitSagaState(id, "COMPENSATING", "had no effect")
		b.confirm("saga", "retry", id)
		b.requireRefunded(aggregate, id)
	}
}

func TestNotFound_AnsweredRequestGetsNewKey(t *testing.T) {
	t.Parallel()
	b := startLedger(t, "idempotent: { same_response: true }\n"+ledgerLookup+ledgerUndo)
	id := b.order("a", replayedFail)
	b.awaitSagaState(id, "RUNNING", "not found at the destination")
	b.Heal("")
	b.confirm("saga", "retry", id)
	b.awaitSagaState(id, "COMPLETED")
	require.Equal(t, "charge", b.ledger("a"))
}

func TestMisconfigured_CorrectedURLIsUsed(t *testing.T) {
	t.Parallel()
	mistyped := strings.Replace(ledgerUndo, "/refund", "/refnud", 1)
	b := startLedger(t, mistyped)
	before := b.completeOrder("before")
	after := b.completeOrder("after")
	b.fail("before", "refnud", noSuchRoute)
	b.fail("after", "refnud", noSuchRoute)
	b.confirm("saga", "undo", before)
	b.until(func() (bool, string) { return b.posts("before") > 1, "the undo was not sent" })
	b.update(ledgerFile(ledgerUndo))
	b.confirm("saga", "undo", after)
	b.awaitSagaState(before, "COMPENSATING", "a retry sends the corrected one")
	b.awaitSagaState(after, "COMPENSATING", "a retry sends the corrected one")
	b.confirm("saga", "retry", "--destination", "bank")
	b.requireRefunded("before", before)
	b.requireRefunded("after", after)

	b.update(strings.Replace(ledgerFile(ledgerUndo), "/charge", "/chrage", 1))
	b.fail("do", "chrage", noSuchRoute)
	id := b.event("do", "Placed", `{}`)
	b.until(func() (bool, string) { return b.posts("do") > 0, "the charge was not sent" })
	b.update(ledgerFile(ledgerUndo + "# corrected\n"))
	b.awaitSagaState(id, "COMPLETED")
	require.Equal(t, "charge", b.ledger("do"))
}
