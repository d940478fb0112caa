package console_test

import (
	"html"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
)

func TestHold_LinksToRejectedOrdersAndOffersRetryFirst(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t) // includes an earlier, ordinary decline
	b.consume("booking/accepted", 1, `{}`, saga.OutcomeSucceeded)
	for i := range 18 {
		b.consume("booking/"+strconv.Itoa(i), 1, `{}`, saga.OutcomeRejected)
	}
	b.exec("UPDATE ebb.events SET created_at = created_at - interval '1 day' WHERE aggregate_id = '0'") // delivered late
	b.exec("UPDATE ebb.sagas SET cause = 'to-booking', state = 'COMPENSATED', failing_since = clock_timestamp() WHERE aggregate_id = 'done'")

	page := b.get("/").text
	require.Contains(t, page, "Version 1 of to-booking used to succeed, but failed 16 times in a row.")
	rejected := regexp.MustCompile(`href="([^"]+)">15 bookings were already rejected<`).FindStringSubmatch(page)
	require.NotNil(t, rejected, page)
	require.Equal(t, "14 13 12 11 10 9 8 7 6 5 4 3 2 1 0", b.ids(html.UnescapeString(rejected[1])))

	buttons := regexp.MustCompile(`href="([^"]+)">Retry 3…</a><a class="button small" href="([^"]+)">Undo 3…<`).FindStringSubmatch(page)
	require.NotNil(t, buttons, page)
	require.Contains(t, b.get(html.UnescapeString(buttons[1])).text, "Retry 3 bookings?")
	require.Contains(t, b.get(html.UnescapeString(buttons[2])).text, "undo 3 bookings?")
}

func TestSummary_CountsTheOrdersOfItsRows(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	summary := func() string {
		return textOf(regexp.MustCompile(`(?s)<header class="summary.*?</header>`).FindString(b.get("/").text))
	}
	b.consume("booking/parked", 1, `{"price":100}`, saga.OutcomeParked)
	b.consume("booking/both", 1, `{"price":20}`, saga.OutcomeParked)
	require.Contains(t, summary(), "2 bookings need action , with a booking total of 120.00 CHF")

	b.consume("booking/unauthorized", 1, `{"price":3}`, saga.OutcomeMisconfigured)
	require.Contains(t, summary(), "3 bookings need action , with a booking total of 123.00 CHF")
	require.Contains(t, summary(), "1 of them continues once the cause is fixed.")
	require.NotContains(t, summary(), "more than one row")

	b.exec(`INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, state, spec_version, next_attempt_at)
		SELECT id, 'to-booking', 'undo', 1, 'READY', 1, now() FROM ebb.sagas WHERE aggregate_id = 'both'`)
	require.Contains(t, summary(), "3 bookings need action , with a booking total of 123.00 CHF")
	require.Contains(t, summary(), "1 booking appears in more than one row.")
}

func TestStatus_ShowsNotes(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	b.consume("booking/1", 1, `{}`, saga.OutcomeSucceeded)
	b.exec("UPDATE ebb.steps SET state = 'REJECTED', reason_code = 'retries_exhausted'")

	page := b.get("/").text
	require.Contains(t, page, "1 notice to to-booking ran out of retries and was not sent.")
	require.Contains(t, page, "ebb replay to-booking --since")
	require.Contains(t, b.get("/api/status").text, "notices.unsent")
}
