package console_test

import (
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// textsOf returns the visible text of each match of a pattern.
func textsOf(page, pattern string) (texts []string) {
	for _, element := range regexp.MustCompile("(?s)"+pattern).FindAllString(page, -1) {
		words := strings.Fields(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(element, " "))
		texts = append(texts, html.UnescapeString(strings.Join(words, " ")))
	}
	return texts
}

// Patterns for textsOf.
const (
	anyRow        = `<tr>.*?</tr>`
	confirmButton = `<button[^>]* id="start">.*?</button>`
	appliedChip   = `<span class="chip applied">.*?</strong>`
)

// withCharges returns a console with a completed booking for each event, and an undone one.
func withCharges(t *testing.T, labels string, events ...string) fixture {
	t.Helper()
	b := withoutSources(t, keyring.Keyring{})
	b.registerSource("booking", "created_by: placed\namount: $.price\ncurrency: $.currency\n")
	file := b.registerFile(payHead + labels + `request: { url: /pay }
result: [{ rejected: status == 402 }, { succeeded: status == 200 }]
undo: { method: DELETE, url: "/pay/{{ response.id }}", result: [{ succeeded: status == 200 }] }`)
	for _, event := range events {
		b.charge(file, event, 200, `{"id":"ch_1"}`)
	}
	b.charge(file, `{"price":"7","currency":"EUR"}`, 402, `{}`)
	_, err := b.sagas.Compensations.Sweep(t.Context(), 0, 100)
	require.NoError(t, err)
	return b
}

func TestPlan_NamesRefundsOnlyIfDeclared(t *testing.T) {
	t.Parallel()
	events := []string{`{"price":"1000.5","currency":"EUR"}`, `{"price":"20","currency":"GBP"}`, `{"price":"0.25","currency":"EUR"}`, `{}`}
	const path = "/operations/new?action=cancel&source=booking&since=24h"

	page := withCharges(t, "labels: { do: charge, undo: refund, effect: charged }\n", events...).get(path).text
	require.Equal(t, []string{
		"Booking Status now pay Refund",
		"1 Completed Refund 1,000.50 EUR",
		"2 Completed Refund 20.00 GBP",
		"3 Completed Refund 0.25 EUR",
		"4 Completed Refund Unknown",
		"5 Undone Skipped: already undone Not counted",
		"Total for 4 bookings 4 refunds 1,000.75 EUR 20.00 GBP and 1 unknown",
	}, textsOf(page, anyRow))
	require.Equal(t, []string{"Cancel 4 bookings with at least 1,000.75 EUR and 20.00 GBP in refunds"}, textsOf(page, confirmButton))
	chips := textsOf(page, appliedChip)
	require.Len(t, chips, 2)
	require.Regexp(t, `^Created since 24h ago \(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC\)$`, chips[0])
	require.Equal(t, "Source booking", chips[1])
	require.Contains(t, page, "DELETE /pay/ch_1")
	require.Contains(t, page, ">Cancel bookings</option>")

	page = withCharges(t, "", events...).get(path).text
	require.Equal(t, []string{"Cancel 4 bookings worth at least 1,000.75 EUR and 20.00 GBP"}, textsOf(page, confirmButton))
	require.NotRegexp(t, `(?i)refund|charge`, page)
}

func TestPlan_CountsOnlyRefundsThatAreSent(t *testing.T) {
	t.Parallel()
	b := withCharges(t, "labels: { undo: refund, effect: charged }\n", `{"price":"10","currency":"EUR"}`)
	b.ingestBooking("pay", `{"price":"500","currency":"EUR"}`) // not charged yet
	const path = "/operations/new?action=cancel&source=booking"
	page := b.get(path).text
	require.Equal(t, []string{"Cancel 2 bookings with 10.00 EUR in refunds"}, textsOf(page, confirmButton))
	require.Contains(t, textsOf(page, anyRow), "3 In progress No calls No refund")

	b.exec("UPDATE ebb.steps SET state = 'RESOLVING', doubt = 'attempt' WHERE state = 'READY'")
	page = b.get(path).text
	require.Equal(t, []string{"Cancel 2 bookings worth 510.00 EUR"}, textsOf(page, confirmButton), "the refunds depend on a lookup")
	require.Contains(t, textsOf(page, anyRow), "Total for 2 bookings Up to 2 refunds 510.00 EUR")
}

func TestPlan_NamesNoRefundIfPartWasPaidOrRefundedElsewhere(t *testing.T) {
	t.Parallel()
	const labels = "labels: { undo: refund, effect: charged }\n"
	b := withCharges(t, labels, `{"price":"10","currency":"EUR"}`, `{"price":"20","currency":"EUR"}`)
	b.registerFile(strings.Replace(payHead, "destination: pay", "destination: gift", 1) + labels +
		"request: { url: /gift }\nresult: [{ succeeded: status == 200 }]\nundo: none")
	plan := func(id string) string { return b.get("/operations/new?action=cancel&id=booking/" + id).text }
	require.Equal(t, []string{"Cancel 1 booking with 10.00 EUR in refunds"}, textsOf(plan("1"), confirmButton))

	const addSuccess = `INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, state, spec_version, undo_mode, seq)
		SELECT id, 'gift', 'do', 1, 'SUCCEEDED', 1, 'none', 2 FROM ebb.sagas WHERE `
	b.exec(addSuccess + "aggregate_id = '1'")
	require.Equal(t, []string{"Cancel 1 booking worth 10.00 EUR"}, textsOf(plan("1"), confirmButton), "a split payment")

	b.exec(`WITH e AS (
		INSERT INTO ebb.events (id, type, aggregate_type, aggregate_id, aggregate_version, schema_id, encrypted, is_create)
		VALUES (gen_random_uuid(), 'returned', 'booking', '2', 2, 0, false, false) RETURNING id
	) INSERT INTO ebb.sagas (id, event_type, kind, aggregate_type, aggregate_id, aggregate_version, state, revision, lock_key, topic,
		partition, record_offset)
	SELECT e.id, 'returned', 'change', 'booking', '2', 2, 'COMPLETED', 1, s.lock_key, s.topic, 0, 99
	FROM e, ebb.sagas s WHERE s.aggregate_id = '2'`)
	b.exec(addSuccess + "event_type = 'returned'")
	page := plan("2")
	require.Equal(t, []string{"Cancel 1 booking worth 20.00 EUR"}, textsOf(page, confirmButton), "a partial refund")
	require.Contains(t, textsOf(page, anyRow)[0], "Booking total", "the total is not called a refund")
}

func TestPlan_TotalsCoverUnlistedOrders(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for range 27 {
		b.parked("timeout")
	}
	page := b.get("/operations/new?action=retry&status=needs-action").text
	rows := textsOf(page, anyRow)
	require.Equal(t, []string{"2 more, included in the total.", "Total for 27 bookings 27 calls 2,697.30 CHF"}, rows[26:])

	require.Equal(t, 303, b.post("/api/operations", url.Values{"plan": {planIn(t, page)}, "reason": {"fixed"}}).status)
	seen := map[string]bool{}
	for path := "/operations/1/items/PENDING"; path != ""; path = nextPage(b.get(path).text) {
		for _, id := range textsOf(b.get(path).text, `<th scope="row".*?</th>`) {
			require.False(t, seen[id], id)
			seen[id] = true
		}
	}
	require.Len(t, seen, 27)
}

// nextPage returns the path of a list's next page, or "".
func nextPage(page string) string {
	found := regexp.MustCompile(`id="next" href="([^"]+)"`).FindStringSubmatch(page)
	if found == nil {
		return ""
	}
	return html.UnescapeString(found[1])
}

func TestPlan_ShowsAndKeepsEveryFilter(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	page := b.get("/operations/new?action=retry&state=open&step=PARKED&customer=&ids=booking/parked&ids=booking/done").text
	require.Equal(t, []string{"Selected 2 bookings", "State unfinished", "Step blocked"}, textsOf(page, appliedChip))
	require.Contains(t, textsOf(page, anyRow), "done Completed Skipped: nothing to retry with these filters Not counted")
	require.Equal(t, []string{"Retry 1 booking of unknown value"}, textsOf(page, confirmButton))
	for _, field := range []string{`name="state" value="open"`, `name="ids" value="booking/parked"`, `name="ids" value="booking/done"`} {
		require.Contains(t, page, `<input type="hidden" `+field)
	}
	require.Contains(t, html.UnescapeString(page), `href="/operations/new?action=retry&state=open&step=PARKED" aria-label="Remove`)
}

func TestPlan_NamesNoChargeIfLaterStepsMayAddToIt(t *testing.T) {
	t.Parallel()
	b := withCharges(t, "labels: { do: charge, effect: charged }\n")
	b.ingestBooking("pay", `{"price":"10","currency":"EUR"}`)
	b.exec("UPDATE ebb.steps SET state = 'PARKED' WHERE state = 'READY'")
	const path = "/operations/new?action=retry&source=booking"
	require.Equal(t, []string{"Retry 1 booking with 10.00 EUR in charges"}, textsOf(b.get(path).text, confirmButton))
	b.parked("timeout") // at another destination
	require.Equal(t, []string{"Retry 2 bookings worth at least 10.00 EUR"}, textsOf(b.get(path).text, confirmButton))
}

func TestPlan_SeparatesChargesAndRefundsInDoubt(t *testing.T) {
	t.Parallel()
	b := withCharges(t, "labels: { do: charge, undo: refund, effect: charged }\n", `{"price":"10","currency":"EUR"}`)
	const page = "/aggregates/booking/1"
	require.Equal(t, 303, b.post("/api"+page+"/cancel", b.cancelForm(page, "guest called")).status)
	_, err := b.sagas.Compensations.Sweep(t.Context(), 0, 100)
	require.NoError(t, err)
	b.ingestBooking("pay", `{"price":"500","currency":"EUR"}`)
	b.exec("UPDATE ebb.steps SET state = 'PARKED', doubt = 'attempt', first_sent_at = now() WHERE state = 'READY'")
	notes := strings.Join(textsOf(b.get("/operations/new?action=retry&source=booking").text, `<li><strong>.*?</li>`), "\n")
	require.Regexp(t, `(?m)^Check, then refund at pay\..* you\. 1$`, notes)
	require.Regexp(t, `(?m)^Check, then charge at pay\..* you\. 3$`, notes)
}

func TestCancel_SaysThatRefundWaitsForAnswer(t *testing.T) {
	t.Parallel()
	b := withCharges(t, "labels: { undo: refund, effect: charged }\n", `{"price":"10","currency":"EUR"}`)
	ship := sagastore.Destination{
		Name: "ship", Hash: "1", Aggregate: "booking", EventTypes: []string{"placed"},
		Rules: saga.Rules{After: []string{"pay"}, Idempotency: saga.NotIdempotent, MaxAttempts: 1},
	}
	pay, err := b.sagas.Inbox.Latest(t.Context(), "pay")
	require.NoError(t, err)
	ship.Source = []byte(strings.Replace(string(pay.Source), "destination: pay", "destination: ship", 1))
	_, err = storetest.Replace(t.Context(), b.sagas, []sagastore.Destination{pay.Destination, ship})
	require.NoError(t, err)
	b.exec(`INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, state, spec_version, doubt)
		SELECT id, 'ship', 'do', 1, 'PARKED', 1, 'attempt' FROM ebb.sagas WHERE aggregate_id = '1'`)
	page := b.get("/operations/new?action=cancel&id=booking/1").text
	require.Contains(t, textsOf(page, `<td class="calls" data-destination="pay">.*?</td>`), "Refund later")
	require.Contains(t, page, "It waits until you answer whether the call to ship took effect.")
	require.Equal(t, []string{"Cancel 1 booking worth 10.00 EUR"}, textsOf(page, confirmButton), "no refund is promised")

	require.Equal(t, 303, b.post("/api/operations", url.Values{"plan": {planIn(t, page)}, "reason": {"guest called"}}).status)
	b.exec("UPDATE ebb.operation_items SET state = 'FAILED'")
	b.exec("UPDATE ebb.operations SET state = 'FINISHED'")
	page = b.get("/operations/1").text
	require.Contains(t, page, "Ebb recorded 1 cancel that it could not finish without you.")
	require.NotContains(t, page, "Failed")
}
