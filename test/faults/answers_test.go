package faults

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/sheet"
	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/test/fakeapi"
)

// forbidResends makes the payment API ignore idempotency keys, like the one for vouchers.
func forbidResends(in *installation) {
	in.api.ignoresKeys.Store(true)
	in.editFiles("consumers/payment.yaml", "timeout: 5s", "timeout: 30s") // a withheld response must outlast the primary
	in.editFiles("consumers/payment.yaml", "idempotent: { same_response: true }", "idempotent: false")
}

// failZone loses the consumer along with the primary, so every booking since the standby's last commit is in doubt.
// Five were charged, and the others never sent. One sheet for each destination must answer for all.
func failZone(in *installation) func() {
	o := &outage{installation: in}
	o.awaitPublishedResults()
	standby := in.detachStandby()
	o.gateway = startGateway(in.api)
	for range 5 {
		o.book(o.gateway.withhold(), chargeStep)
	}
	in.waitFor("the charges were not made", o.gateway.untreated)
	in.own.cluster.Crash()
	o.processOf(consumer).Kill()
	o.gateway.open()
	return func() {
		in.reach("published bookings", in.unpublished)
		standby.Promote()
		o.awaitFinding("failover.unreviewed", "")
		o.awaitParkedCalls()
		in.answerWithSheet("payment", func(a account) int { return a.charges })
		o.awaitParkedCalls()
		in.answerWithSheet("voucher", func(a account) int { return a.vouchers })
		for _, parked := range o.awaitParkedCalls() {
			require.Equal(in.t, refundStep, parked.step, "a call is still in doubt: %v", parked)
		}
	}
}

// answerWithSheet fills in the first answer sheet that status suggests, which must be for the given destination.
func (in *installation) answerWithSheet(destination string, effects func(account) int) {
	in.t.Helper()
	findings := in.readStatus().Findings
	first := slices.IndexFunc(findings, func(f finding) bool { return f.answerWith("sheet") != nil })
	require.GreaterOrEqual(in.t, first, 0, "status does not suggest an answer sheet")
	args := findings[first].answerWith("sheet")
	require.Contains(in.t, args, destination)

	var questions []sheet.Question
	for line := range strings.Lines(in.run(append(args, "--json")...).Stdout) {
		var q sheet.Question
		require.NoError(in.t, json.Unmarshal([]byte(line), &q))
		questions = append(questions, q)
	}
	mayBeInFlight := func(q sheet.Question) bool { return time.Now().Before(q.SentUntil) }
	settled := in.waitAtMost(recovery.DefaultInFlight+*patience, func() bool { return !slices.ContainsFunc(questions, mayBeInFlight) })
	require.True(in.t, settled, "a call may still be in flight")

	rows := [][]string{{"question", "answer", "response"}}
	ledger := in.api.ledger()
	for _, q := range questions {
		row := []string{q.ID, "not-happened", ""}
		if effects(ledger[q.AggregateID]) > 0 {
			row = []string{q.ID, "happened", string(successBody(q.AggregateID))}
		}
		rows = append(rows, row)
	}
	var text bytes.Buffer
	require.NoError(in.t, csv.NewWriter(&text).WriteAll(rows))
	path := filepath.Join(in.dir, "sheet.csv")
	require.NoError(in.t, os.WriteFile(path, text.Bytes(), 0o600))
	in.runBesideFaults("saga", "answer", path, "--yes", "--wait", "--reason", "see the ledger")
}

// makeVoucherVoidable gives the voucher an address that can change, and an undo that needs the live API's response.
func makeVoucherVoidable(in *installation) {
	in.editFiles("consumers/voucher.yaml", "API_URL", "VOUCHER_URL")
	in.editFiles("consumers/voucher.yaml", "undo: none",
		`undo: { method: POST, url: "/vouchers/{{ response.id }}/void", result: [{ succeeded: status == 200 }] }`)
	in.ebb.Setenv("VOUCHER_URL=" + in.api.url)
}

// callSandbox has a sandbox issue five vouchers, and then follows docs/guides/replay.md. The resend also covers vouchers
// that the live API has issued, before and afterward.
func callSandbox(in *installation) func() {
	sandbox := &fakeapi.API{Handler: func(r fakeapi.Request) fakeapi.Response { return responseFor(http.StatusOK, "test-"+referenceOf(r)) }}
	o := &outage{installation: in}
	p := o.processOf(consumer)
	require.Zero(in.t, p.Stop())
	p.Launch("VOUCHER_URL=" + sandbox.Start(in.t))
	for range 5 {
		o.book(nil)
	}
	misdirected := slices.Clone(in.hotel.bookings[len(in.hotel.bookings)-5:])
	in.awaitOutcomes()
	require.Len(in.t, in.mismatches(), len(misdirected))
	require.Zero(in.t, p.Stop())
	p.Launch("VOUCHER_URL=" + in.api.url)
	return func() {
		in.awaitOutcomes()
		in.runBesideFaults("replay", "voucher", "--mode", "resend", "--since", "1h", "--wait", "--yes", "--reason", "the calls went to a sandbox")
		in.answerWithSheet("voucher", func(a account) int { return a.vouchers })
		in.hotel.commit(func(tx pgx.Tx) { in.hotel.cancel(tx, misdirected[0]) })
		in.waitFor("the vouchers were not repaired", in.wrongAccounts)
		require.Equal(in.t, 1, in.api.entries.Count(misdirected[0].reference, "void"))
	}
}

// awaitOutcomes waits until the service has heard how each booking ended.
func (in *installation) awaitOutcomes() {
	in.waitFor("some bookings have no outcome", func() string {
		isCompleted := func(m mismatch) bool { return m.account.outcome == "COMPLETED" && len(m.booking.events) == 1 }
		return describe(slices.DeleteFunc(in.mismatches(), isCompleted))
	})
}
