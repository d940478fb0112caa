//go:build browser

package browser

import (
	"encoding/csv"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
)

// A repair is an action of the console, with the trouble that calls for it.
type repair struct {
	name string
	// cause causes the trouble, and returns the order that it affects.
	cause func(d desk) (order string)
	// open leads a tab to the form that confirms the repair, and button submits that form.
	open   func(b *tab, order string)
	button string
	// differ, if set, makes the colleague's stale form ask for something else.
	differ func(b *tab)
	// isRepeatable means that the stale form has no effect, and so is not refused.
	isRepeatable bool
	// finish, if set, lets the order go on after all forms have been submitted.
	finish func(d desk)
	// calls is the order's ledger in the end.
	calls []string
}

// The calls of a booking.
const (
	reserve = "/rooms/orders"
	charge  = "/payments/orders"
	refund  = "/payments/reversals"
	release = "/rooms/reversals"
)

// decide returns a repair that an order's page offers.
func decide(action explain.Action, cause func(desk) string, calls ...string) repair {
	open := func(b *tab, order string) {
		b.open(pageOf(order))
		b.previewAction(action, order)
	}
	// A retry starts an operation, which skips a step that has been attempted since its preview.
	return repair{name: string(action), cause: cause, open: open, button: "#start", isRepeatable: action == explain.Retry, calls: calls}
}

// previewAction submits the form of an action on an order's page, with the details that it needs.
func (b *tab) previewAction(action explain.Action, order string) {
	b.t.Helper()
	b.mark()
	b.until(fmt.Sprintf(`(() => {
  const choice = document.querySelector("[name=action][value=%s]");
  choice.checked = true;
  const { reference, response } = choice.form.elements;
  if (reference) reference.value = "ticket 4711";
  if (response) response.value = %q;
  choice.form.requestSubmit();
  return true;
})()`, action, successOf("payments", order)), "the page offers "+string(action))
	b.until("window.ebbMark !== true && location.pathname === '/api/actions/preview'", "the preview has loaded")
}

// pageOf returns the path of an order's page.
func pageOf(order string) string {
	for source, prefix := range idPrefixes {
		if strings.HasPrefix(order, prefix) {
			return "/aggregates/" + source + "/" + order
		}
	}
	panic("no source has the order " + order)
}

// visit returns the function that opens a page. The order's ID replaces ORDER in its path.
func visit(path string) func(*tab, string) {
	return func(b *tab, order string) { b.open(strings.ReplaceAll(path, "ORDER", order)) }
}

func refusedRefund(d desk) string { return d.canceled("booking", refundRefused) }
func usedTicket(d desk) string    { return d.canceled("tour", reply{}) }
func completed(d desk) string     { return d.settled("booking", reply{}) }

func sleeping(d desk) string {
	id := d.place("gift", 1, "EUR", reply{})[0]
	d.await("ebb.sagas WHERE aggregate_id = $1 AND asleep", id)
	return id
}

// givenUp places a booking whose charge an operator has given up.
func givenUp(d desk) string {
	id := d.lost()
	d.run("saga", "skip", id, "payments", "--reason", "the guest pays at the desk", "--yes")
	d.run("saga", "record", "not-happened", id, "payments", "--reason", "not in the report", "--yes")
	return id
}

var orderRepairs = []repair{
	decide(explain.Retry, refusedRefund, reserve, charge, refund, release),
	decide(explain.Manual, refusedRefund, reserve, charge, release),
	decide(explain.Skip, refusedRefund, reserve, charge, release),
	decide(explain.StopUndo, refusedRefund, reserve, charge),
	decide(explain.Happened, desk.lost, reserve),
	decide(explain.NotHappened, desk.lost, reserve, charge),
	decide(explain.Rejected, desk.lost, reserve, release),
	decide(explain.NotNeeded, givenUp, reserve),
	decide(explain.AcceptConflict, desk.contradicted, reserve, charge),
	decide(explain.DismissConflict, desk.contradicted, reserve, charge),
	decide(explain.SendNow, sleeping, "/cards/orders"),
	decide(explain.Keep, usedTicket, "/tickets/orders"),
	decide(explain.Compensate, usedTicket, "/tickets/orders", "/tickets/reversals"),
	{
		name: string(explain.Cancel), cause: completed, open: visit("/aggregates/booking/ORDER/cancel"), button: "#start",
		calls: []string{reserve, charge, refund, release},
	},
}

// pausedOperation returns an order that a paused retry has yet to reach. The operation is the latest one.
func pausedOperation(d desk) string {
	id := runningOperation(d)
	d.run("operation", "pause", d.latestOperation(), "--reason", "to look at the first refund")
	return id
}

// runningOperation starts a retry of two refunds that a pause of their destination holds up, and returns the second order.
func runningOperation(d desk) string {
	refusedRefund(d)
	id := refusedRefund(d)
	d.run("destination", "pause", "payments", "--reason", "holds up the first refund")
	d.run("saga", "retry", "--destination", "payments", "--direction", "undo", "--yes", "--reason", "the accounts are open")
	d.await("ebb.operation_items WHERE operation = $1::text::bigint AND state = 'RELEASED'", d.latestOperation())
	return id
}

func (d desk) latestOperation() (id string) {
	d.t.Helper()
	require.NoError(d.t, d.DB().QueryRow(d.t.Context(), "SELECT max(id)::text FROM ebb.operations").Scan(&id))
	return id
}

func openLatestOperation(b *tab, _ string) {
	b.open("/operations")
	b.click("a[id^=operation-]")
}

// stoppedCancel returns a booking that a stopped cancel has left in effect.
func stoppedCancel(d desk) string {
	ids := d.place("booking", 2, "GBP", reply{})
	d.awaitSettled(ids)
	pausePayments(d)
	list := filepath.Join(d.t.TempDir(), "ids.txt")
	d.write(filepath.Dir(list), filepath.Base(list), strings.Join(ids, "\n"))
	d.run("saga", "cancel", "--ids", list, "--yes", "--reason", "the hotel is flooded")
	d.await("ebb.operation_items WHERE operation = $1::text::bigint AND state = 'RELEASED'", d.latestOperation())
	d.run("operation", "stop", d.latestOperation(), "--reason", "only one room is")
	resumePayments(d)
	d.await("ebb.operations WHERE id = $1::text::bigint AND finished_at IS NOT NULL", d.latestOperation())
	return ids[1]
}

func pausePayments(d desk) { d.run("destination", "pause", "payments", "--reason", "maintenance") }
func resumePayments(d desk) {
	d.run("destination", "resume", "payments", "--reason", "maintenance is over")
}

var operationRepairs = []repair{
	{
		name: "start an operation", cause: refusedRefund, open: visit("/operations/new?action=retry&id=ORDER"), button: "#start",
		isRepeatable: true, calls: []string{reserve, charge, refund, release},
	},
	{
		name: "pause an operation", cause: runningOperation, open: openLatestOperation, button: "#confirm .primary",
		finish: func(d desk) {
			d.run("operation", "resume", d.latestOperation(), "--reason", "all is well")
			resumePayments(d)
		},
		calls: []string{reserve, charge, refund, release},
	},
	{
		name: "resume an operation", cause: pausedOperation, open: openLatestOperation, button: "#confirm .primary",
		finish: resumePayments, calls: []string{reserve, charge, refund, release},
	},
	{
		name: "stop an operation", cause: runningOperation, open: openLatestOperation, button: "[formaction$=stop]",
		finish: resumePayments, calls: []string{reserve, charge},
	},
	{
		name: "keep the rest of a cancel", cause: stoppedCancel, open: openLatestOperation, button: "#keep",
		isRepeatable: true, calls: []string{reserve, charge},
	},
	{
		name: "record an answer sheet", cause: desk.lost, open: previewSheet, button: "#start",
		isRepeatable: true, calls: []string{reserve},
	},
}

// previewSheet pastes a sheet which says that the only charge in doubt has happened.
func previewSheet(b *tab, order string) {
	b.t.Helper()
	b.open("/operations/sheet")
	sheet := run(b, chromedp.Evaluate[string](`fetch("/api/sheet?destination=payments").then(r => r.text())`, chromedp.EvalAwaitPromise))
	rows, err := csv.NewReader(strings.NewReader(sheet)).ReadAll()
	require.NoError(b.t, err)
	require.Len(b.t, rows, 2)
	question := rows[1][slices.Index(rows[0], "question")]
	var answers strings.Builder
	filledIn := [][]string{{"question", "answer", "response"}, {question, "happened", successOf("payments", order)}}
	require.NoError(b.t, csv.NewWriter(&answers).WriteAll(filledIn))
	b.paste("textarea[name=sheet]", answers.String())
	b.click("main .button.primary")
}

// openSwitch returns the function that opens the form which pauses or resumes payments.
func openSwitch(title string) func(*tab, string) {
	return func(b *tab, _ string) {
		b.open("/destinations/payments")
		b.expand(title)
	}
}

// behindPause places a booking whose charge waits for a pause.
func behindPause(d desk) string {
	pausePayments(d)
	return d.place("booking", 1, "EUR", reply{})[0]
}

// held returns a policy that is on hold, because its insurer rejects every one.
func held(d desk) string {
	rejected := reply{path: "/insurance/orders", status: http.StatusUnprocessableEntity, code: "plan_retired"}
	d.settled("policy", rejected)
	id := d.settled("policy", rejected)
	d.await("ebb.compensation_holds WHERE active")
	return id
}

// changedCondition returns a voucher whose email was waiting when a deployment changed its condition.
func changedCondition(d desk) string {
	d.run("destination", "pause", "email", "--reason", "maintenance")
	id := d.place("voucher", 1, "EUR", reply{})[0]
	d.await("ebb.sagas WHERE aggregate_id = $1", id)
	keys := strings.Replace(deskDestinations["voucher"]["email"], "EUR", "GBP", 1)
	d.write(d.Destinations(), "email.yaml", fmt.Sprintf(incidentDestination, "voucher", "email", keys))
	d.await("ebb.destinations WHERE name = 'email' AND version = 2")
	d.run("destination", "resume", "email", "--reason", "maintenance is over")
	d.awaitSettled([]string{id})
	return id
}

// unknownEvent returns a booking with an event that has become a dead letter, because no file mentions its type.
func unknownEvent(d desk, eventType string) string {
	id := completed(d)
	d.exec("INSERT INTO public.booking_outbox (ref, type, payload) VALUES ($1, $2, '{}')", id, eventType)
	d.await("ebb.dead_letters WHERE resolution = ''")
	return id
}

// unknownCancel returns a booking whose cancel is a dead letter that the source's file now knows.
func unknownCancel(d desk) string {
	id := unknownEvent(d, "booking.withdrawn")
	file := strings.NewReplacer("canceled_by: booking.canceled", "canceled_by: [booking.canceled, booking.withdrawn]",
		"canceled: id", "canceled: id, booking.withdrawn: id").Replace(fmt.Sprintf(incidentSource, "booking"))
	d.write(d.sources, "booking.yaml", file)
	d.await("ebb.sources WHERE aggregate = 'booking' AND version = 2")
	return id
}

func openDeadLetter(b *tab, _ string) {
	b.open("/deadletters")
	b.click("[id^=letter-]")
	b.click(".head .button")
}

var pipelineRepairs = []repair{
	{
		name: "pause a destination", cause: completed, open: openSwitch("Pause…"), button: "#pause",
		differ: func(b *tab) { b.paste("[name=for]", "15m") },
		finish: func(d desk) {
			d.await("ebb.paused_destinations WHERE until IS NULL")
			resumePayments(d)
		},
		calls: []string{reserve, charge},
	},
	{
		name: "resume a destination", cause: behindPause, open: openSwitch("Resume…"), button: "#resume",
		isRepeatable: true, calls: []string{reserve, charge},
	},
	{
		name: "release a hold", cause: held, open: visit("/destinations/insurance/compensate"), button: "#start",
		isRepeatable: true, calls: []string{"/quotes/orders", "/quotes/reversals"},
	},
	{
		name: "choose conditions", cause: changedCondition, button: "#choose",
		open: func(b *tab, _ string) {
			b.open("/destinations/email/conditions/2")
			b.choose("old")
		},
		differ: func(b *tab) { b.choose("new") },
		calls:  []string{"/email/orders"},
	},
	{
		name: "retry a dead letter", cause: unknownCancel, open: openDeadLetter, button: "#retry",
		isRepeatable: true, calls: []string{reserve, charge, refund, release},
	},
	{
		name: "dismiss a dead letter", open: openDeadLetter, button: "#dismiss",
		cause:        func(d desk) string { return unknownEvent(d, "booking.viewed") },
		isRepeatable: true, calls: []string{reserve, charge},
	},
}
