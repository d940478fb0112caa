package console_test

import (
	"html"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
)

func TestHeadlines_IncludeAPIError(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	b.exec("UPDATE ebb.steps SET failure_status = 409, failure_name = 'balance_insufficient' WHERE state <> 'SUCCEEDED'")
	for _, path := range []string{"/", "/aggregates/booking/parked", "/aggregates/booking/rejected"} {
		require.Contains(t, b.get(path).text, "409 balance_insufficient", path)
	}
	require.NotContains(t, b.get("/aggregates/booking/done").text, "balance_insufficient")
}

func TestHeadlines_MatchErrorsToProblems(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	b.exec("UPDATE ebb.steps SET failure_status = 409, failure_name = 'from-' || destination")
	page := b.get("/").text
	for _, name := range []string{"to-booking", "to-visit"} {
		require.Regexp(t, name+" returned <code[^>]*>409 from-"+name+"</code>", page)
	}
}

func TestHeadlines_MaskAPIError(t *testing.T) {
	t.Parallel()
	b := setup(t)
	const event = `{"kind":"card","currency":"EUR","pan":"4111111111111111","pin":"1","payer":"x"}`
	file := b.registerFile(payFile)
	for range 6 { // enough to start a hold, which the overview reports
		b.charge(file, event, 402, `{"code":"account-77","message":"card 4111111111111111 was declined","detail":"try later"}`)
	}
	require.Contains(t, b.get("/").text, ">402 account-77</code>")
	b.registerFile(payFile + "redact: { body: [$.card, $.code] }\n")
	for _, path := range []string{"/", "/aggregates/booking/1"} {
		page := b.get(path).text
		require.Regexp(t, "returned (<code[^>]*>)?402[<.]", page, path)
		require.NotRegexp(t, "account-77|4111111111111111", page, path)
	}
}

func TestHeadlines_NeverQuoteTheOrder(t *testing.T) {
	t.Parallel()
	b := setup(t)
	file := b.registerFile(payHead + `request: { url: /pay, body: { name: "{{ event.payer }}" } }
result: [{ succeeded: status == 200 }]
undo: none`)
	for _, name := range []string{"Zelda Quirke", "Yusuf Vance"} {
		b.charge(file, `{"payer":"`+name+`"}`, 400, `{"message":"Consignee `+name+` not found"}`)
	}
	require.Contains(t, textOf(b.get("/").text), "pay returned 400 Bad Request 2 bookings")
	for _, path := range []string{"/", "/aggregates", "/aggregates.csv", "/destinations/pay"} {
		page := b.get(path).text
		require.Contains(t, page, "Bad Request", path)
		require.NotContains(t, page, "Consignee", path)
	}
}

func TestAggregatePage_ShowsMaskedEvent(t *testing.T) {
	t.Parallel()
	b := setup(t)
	const event = `{"kind":"card","currency":"EUR","pan":"4","pin":"1","payer":"x","n":9007199254740993}`
	b.charge(b.registerFile(payFile), event, 200, `{"id":"c","token":"t"}`)
	require.Contains(t, html.UnescapeString(b.get("/aggregates/booking/1").text), `"n"</b>: 9007199254740993`)
	b.registerFile(payFile + payRedact)
	page := html.UnescapeString(b.get("/aggregates/booking/1").text)
	require.Contains(t, page, `"pan"</b>: "***"`)
	require.Contains(t, page, `"n"</b>: 9007199254740993`)
}

func TestHeadlines_RejectedChangeLeavesAggregateInEffect(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	page := b.consume("booking/done", 2, `{}`, saga.OutcomeRejected)
	require.Contains(t, b.get(page).text, "Only the changed event is affected")
	_, err := b.sagas.Compensations.Sweep(t.Context(), 0, 10)
	require.NoError(t, err)
	require.Contains(t, b.get(page).text, `class="card verdict part"`, "a rejection is not shown as a success")
	var id string
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT id::text FROM ebb.sagas WHERE aggregate_version = 2").Scan(&id))
	require.Contains(t, b.get("/api/why/"+id).text, "Only the changed event is affected")
	require.NotContains(t, b.get("/aggregates/booking/rejected").text, "Only the")

	require.Contains(t, between(t, b.get(page).text, "<h1", "</h1>"), "Change undone")
	require.Contains(t, b.get("/aggregates?status=change-undone").text, `href="`+page+`"`)
	require.NotContains(t, b.get("/aggregates?status=completed").text, `href="`+page+`"`)
}

func TestStatus_ShowsFileThatWasNotApplied(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	_, err := b.pool.Exec(t.Context(), `INSERT INTO ebb.apply_problems (kind, name, file, version, reason, fix)
		VALUES ('source', 'trip', 'sources/trip.yaml', 0, 'TRIP_DSN is not set', 'set TRIP_DSN')`)
	require.NoError(t, err)
	page := b.get("/").text
	require.Regexp(t, `(?s)File not applied</strong>.*How to fix.*trip \(sources/trip.yaml\) was not applied`, page)
	require.Contains(t, page, "TRIP_DSN is not set")
	require.Contains(t, page, "set TRIP_DSN")
	require.NotContains(t, page, "No problems found")
}
