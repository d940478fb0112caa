package console_test

import (
	"fmt"
	"html"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

const (
	labeledPay   = payFile + "labels: { do: charge, undo: refund, effect: charged }\n"
	paidEvent    = `{"kind":"card","currency":"EUR","pan":"4","pin":"1","payer":"x","price":"1612.50"}`
	firstBooking = "/aggregates/booking/1"
)

var markup = regexp.MustCompile(`<[^>]*>`)

// between returns the text of a page from the element with one marker up to another marker.
func between(t *testing.T, page, from, to string) string {
	t.Helper()
	_, rest, found := strings.Cut(page, from)
	require.True(t, found, "%s is missing: %s", from, page)
	part, _, _ := strings.Cut(rest, to)
	return strings.Join(strings.Fields(html.UnescapeString(markup.ReplaceAllString("<"+part, " "))), " ")
}

// cancelBooking delivers a cancel event for booking 1, and starts the undo.
func (b fixture) cancelBooking(publishedID, body string) {
	b.Helper()
	e := &sagastore.Event{
		ID: inbox.EventID(names.Default, "booking", publishedID), PublishedID: publishedID, Type: "canceled",
		Aggregate: sagastore.Key{Type: "booking", ID: "1"}, Version: 2, Body: []byte(body), CreatedAt: time.Now(),
	}
	_, err := b.sagas.Inbox.Ingest(b.Context(), sagastore.Poll{
		Reader:  sagastore.Reader{Name: "ebb.cancels"},
		Records: []sagastore.Record{{Position: sagastore.Position{Topic: bookingTopic, Offset: 9}, Event: e}},
	})
	require.NoError(b, err)
	_, err = b.sagas.Compensations.Sweep(b.Context(), 0, 10)
	require.NoError(b, err)
}

// rejectRefund has pay reject the undo that is due.
func (b fixture) rejectRefund() {
	b.Helper()
	got, err := b.sagas.Steps.Claim(b.Context(), sagastore.ClaimRequest{
		Destination: "pay", Direction: saga.Undo, Worker: "w", Limit: 1, Lease: time.Minute,
	})
	require.NoError(b, err)
	require.Len(b, got.Claimed, 1)
	_, err = b.sagas.Steps.Record(b.Context(), []sagastore.AttemptResult{{
		Claimed: got.Claimed[0], Worker: "w",
		Exchange: sagastore.Exchange{Sent: true, Status: 409, Body: []byte(`{"code":"no_balance"}`)},
		Result:   saga.Result{Outcome: saga.OutcomeRejected, Reason: "undo.result[1] matched"},
	}})
	require.NoError(b, err)
}

func TestAggregatePage_LeadsWithBlockedRefund(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.registerSource("booking", guestFacts+"canceled_by: canceled\ncancel_reason: $.why\n")
	b.charge(b.registerFile(labeledPay), paidEvent, 200, `{"id":"ch_209","token":"t"}`)
	b.exec("UPDATE ebb.events SET published_id = '8764'")
	b.cancelBooking("12231", `{"why":"ill"}`)
	b.rejectRefund()

	page := b.get(firstBooking).text
	lead := between(t, page, `id="why"`, "<details")
	require.Regexp(t, `^Refund blocked pay returned 409 no_balance ?\. 1,612.50 CHF is still charged\. .* Retry refund… Record a manual refund…$`,
		lead)
	require.NotContains(t, lead, "matched")
	require.Equal(t, 1, strings.Count(page, `id="primary"`))
	require.Equal(t, "Still in effect pay ch_209 1,612.50 CHF charged", between(t, page, `id="effects"`, "</section>"))
	timeline := between(t, page, `class="card event"`, "</main>")
	require.Regexp(t, `^canceled .* event 12231 Reason given: ill Undo steps.* Refund blocked .*undo.result\[1\] matched`, timeline)
	require.Regexp(t, `Refund blocked .* placed .* event 8764 `, timeline)

	retry := actionFields(t, page, "retry")
	retry.Del("reason")
	require.Equal(t, "Retry refund of 1,612.50 CHF", between(t, b.post("/api/actions/preview", retry).text, `id="start"`, "</button>"))

	results := b.get("/find?id=12231")
	require.Equal(t, 200, results.status, "an event ID must not open an order")
	require.Contains(t, between(t, results.text, `id="not-an-id"`, "</table>"), "1 event ID Needs action")
	require.Contains(t, b.search("12231").Why, "matched event ID in booking 1")

	require.Equal(t, 303, b.act(actionFields(t, page, "skip")).status)
	page = b.get(firstBooking).text
	require.Contains(t, between(t, page, "<h1", "</h1>"), "Partly undone")
	require.NotContains(t, page, `id="primary"`)

	manual := actionFields(t, page, "manual")
	manual.Set("reference", "transfer 7")
	require.Equal(t, 303, b.act(manual).status)
	require.Regexp(t, "Nothing. Already undone pay ch_209", between(t, b.get(firstBooking).text, `id="effects"`, "</section>"))
}

func TestAggregatePage_AsksAboutStepInDoubt(t *testing.T) {
	t.Parallel()
	b := setup(t)
	file := b.registerFile(strings.Replace(labeledPay, "idempotent: true", "idempotent: false", 1))
	const unmatched = `{"code":"receipt_failed"}` // some APIs do the work and then report an error
	id := b.charge(file, paidEvent, 400, unmatched)
	b.charge(file, paidEvent, 400, unmatched)
	v, err := b.sagas.Views.SagaOf(t.Context(), id)
	require.NoError(t, err)
	key := v.Steps[0].Key

	require.Contains(t, textOf(b.get("/").text), "Outcome unknown pay returned 400 receipt_failed")
	page := b.get(firstBooking).text
	require.Regexp(t, `^Did pay process this request\? .* add a rule .* Idempotency key `+key+` .* Yes, it was processed .* No, it was not `,
		between(t, page, `id="why"`, "</section>"))
	require.Contains(t, between(t, page, `id="effects"`, "</section>"), "In effect pay Not confirmed")
	require.Equal(t, "1 other booking has this error", between(t, page, `id="same-error"`, "</a>"))
	require.Contains(t, between(t, b.get("/find?id="+key).text, `id="matches"`, "</table>"), "1 idempotency key")

	require.Equal(t, 303, b.act(actionFields(t, page, "not-happened")).status)
	require.NotContains(t, b.get(firstBooking).text, "Did pay process")
}

func TestAggregatePage_AwaitsCallbackWithoutDoubt(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.pendingPayment()
	page := b.get(firstBooking).text
	require.Regexp(t, `Booking 1 Waiting .* Waiting for a callback pay has .* left\. .* asks an operator\. The deadline is `,
		between(t, page, "<h1", "<details"))
	require.NotRegexp(t, `in doubt|Did pay process|id="primary"`, page)
}

func TestAggregatePage_OffersBothAnswersAfterPivot(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.registerSource("booking", guestFacts+"canceled_by: canceled\n")
	b.charge(b.registerFile(labeledPay+"pivot: true\n"), paidEvent, 200, `{"id":"ch_209","token":"t"}`)
	b.cancelBooking("2", `{}`)

	page := b.get(firstBooking).text
	require.Regexp(t, `^Decision needed .* 1,612.50 CHF is still charged\. pay is a pivot, .* Keep completed steps… Undo completed steps…$`,
		between(t, page, `id="why"`, "<details"))
	require.Equal(t, 303, b.act(actionFields(t, page, "keep")).status)
	page = b.get(firstBooking).text
	require.Regexp(t, `^Kept despite a cancel .* 1,612.50 CHF is still charged\.`, between(t, page, `id="why"`, "</section>"))

	confirmation := between(t, b.get(firstBooking+"/cancel").text, `id="plan"`, "</main>")
	require.Contains(t, confirmation, "Ebb undoes nothing yet")
	require.Equal(t, 1, strings.Count(confirmation, "its pivot"), confirmation)
}

func TestAggregatePage_OffersToSettleDebt(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.registerSource("booking", guestFacts)
	file := payHead + `labels: { do: charge }
on_rejected: park
request: { url: /pay }
result: [{ succeeded: status == 200 }, { rejected: status == 402 }]
undo: none`
	b.charge(b.registerFile(file), paidEvent, 402, `{"code":"expired"}`)

	page := b.get(firstBooking).text
	require.Contains(t, between(t, page, "<h1", "</h1>"), "Needs action")
	require.Regexp(t, `^Charge rejected and still open pay returned 402 expired .* Retry charge… Record a manual charge…$`,
		between(t, page, `id="why"`, "<details"))
	require.Contains(t, page, "Give up on the charge")
	require.Contains(t, b.get("/").text, "Charge rejected and still open")

	giveUp := actionFields(t, page, "skip")
	giveUp.Del("reason")
	require.Contains(t, b.post("/api/actions/preview", giveUp).text, "The call is given up")

	require.Equal(t, 303, b.act(actionFields(t, page, "skip")).status)
	page = b.get(firstBooking).text
	require.Regexp(t, `^Partly completed An operator gave up on the charge.* Record a manual charge… Record the charge as no longer needed…$`,
		between(t, page, `id="why"`, "<details"))
	require.Equal(t, "1", b.ids("/aggregates?status=partly-completed"))
	require.Empty(t, b.ids("/aggregates?state=COMPLETED"))

	require.Equal(t, 303, b.act(actionFields(t, page, "not-needed")).status)
	require.Equal(t, "1", b.ids("/aggregates?status=completed"))
}

func TestAggregatePage_DecidesWholeExtraCreate(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	b.consume("booking/1", 1, `{"n":1}`, saga.OutcomeSucceeded)
	b.consume("booking/2", 1, `{}`, saga.OutcomeParked)
	second := &sagastore.Event{
		ID: inbox.EventID(names.Default, "booking", "2"), Type: "placed", Aggregate: sagastore.Key{Type: "booking", ID: "1"},
		Version: 2, Body: []byte(`{"n":2}`), CreatedAt: time.Now(),
	}
	_, err := b.sagas.Inbox.Ingest(t.Context(), sagastore.Poll{
		Reader: sagastore.Reader{Name: "booking", Destination: "to-booking"}, Records: []sagastore.Record{{Event: second}},
	})
	require.NoError(t, err)

	page := b.get(firstBooking).text
	require.Regexp(t, `^Created twice .* Skip the second event… Send the second event…$`, between(t, page, `id="why"`, "<details"))
	skip := actionFields(t, page, "skip")
	require.Empty(t, skip.Get("destination"))

	forAll := maps.Clone(skip)
	forAll.Set("plan", planIn(t, b.get("/operations/new?action=resolve&resolution=skip&destination=to-booking").text))
	require.Contains(t, b.post("/api/actions", forAll).text, "alone", "only an admin may start a plan for other bookings")

	require.Equal(t, firstBooking, b.act(skip).header.Get("Location"))
	require.Contains(t, b.get(firstBooking).text, "It is queued in operation")
}

func TestAggregatePage_LimitsLongHistory(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	for version := range int64(53) {
		b.consume("booking/1", version+1, fmt.Sprintf(`{"n":"v%d."}`, version+1), saga.OutcomeSucceeded)
	}
	timeline := between(t, b.get(firstBooking).text, `class="head section"`, "</main>")
	require.Regexp(t, `2 older events not shown.*v53\..*v4\..*v1\.`, timeline)
	require.NotContains(t, timeline, "v3.")
}
