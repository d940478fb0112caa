package console_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

const callbackFile = `destination: pay
aggregate: booking
on: placed
base_url: https://pay.example.com
idempotent: true
request: { url: /payments, body: {} }
result: [ { succeeded: 'response.status == "paid"' }, { pending: 'response.status == "received"' } ]
callback:
  id: response.id
  result:
    - succeeded: response.event == "paid"
    - rejected: response.event == "failed"
    - pending: response.event == "processing"
undo: none
`

// pendingPayment starts a saga for booking 1, whose step is pending with the vendor ID psp-1.
func (b fixture) pendingPayment() sagastore.Claimed {
	b.Helper()
	file := b.registerFile(callbackFile)
	b.ingestBooking("pay", `{}`)
	pay, err := endpoint.New(endpoint.Config{Live: file, Store: endpoint.StoreOf(b.sagas)})
	require.NoError(b, err)
	defer pay.Close()
	got, err := b.sagas.Steps.Claim(b.Context(), sagastore.ClaimRequest{
		Destination: "pay", Direction: saga.Do, Worker: "w", Limit: 1, Lease: time.Minute, Prepare: pay.Prepare,
	})
	require.NoError(b, err)
	require.Len(b, got.Claimed, 1)
	_, err = b.sagas.Steps.Record(b.Context(), []sagastore.AttemptResult{{
		Claimed: got.Claimed[0], Result: saga.Result{Outcome: saga.OutcomePending, Callback: true}, VendorID: "psp-1",
		Exchange: sagastore.Exchange{Sent: true, Status: 202, Body: []byte(`{"id":"psp-1","status":"received"}`)},
	}})
	require.NoError(b, err)
	return got.Claimed[0]
}

func withRole(ctx context.Context, role signin.Role) context.Context {
	return signin.WithUser(ctx, signin.User{Name: "hooks", Role: role, Destinations: []string{"pay", "other"}})
}

func (b fixture) sendAs(role signin.Role, method, path, body string) response {
	b.Helper()
	r := httptest.NewRequestWithContext(withRole(b.Context(), role), method, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	b.console.ServeHTTP(w, r)
	if path == "/api/results" {
		document.Check(b.T, r, body, w)
	}
	return response{w.Code, w.Header(), w.Body.String()}
}

// deliver posts the members of a JSON object to /api/results.
func (b fixture) deliver(members string, status int, want string) response {
	b.Helper()
	got := b.sendAs(signin.Callback, "POST", "/api/results", "{"+members+"}")
	require.Equal(b, status, got.status, got.text)
	require.Contains(b, got.text, want)
	return got
}

const (
	payDo   = `"destination":"pay","direction":"do",`
	payment = payDo + `"id":"psp-1","payload":`
)

func TestResults_RejectsWhatCannotBeApplied(t *testing.T) {
	t.Parallel()
	b := setup(t)
	key := b.pendingPayment().Key
	for _, c := range []struct {
		members string
		status  int
		want    string
	}{
		{`"direction":"do","id":"psp-1","payload":{}`, 400, "destination is required"},
		{`"destination":"pay","id":"psp-1","payload":{}`, 400, "direction must be"},
		{payDo + `"payload":{}`, 400, "exactly one of key and id"},
		{payment + `{},"key":"` + key + `"`, 400, "exactly one of key and id"},
		{payDo + `"key":"psp-1","payload":{}`, 400, "key: not a 36-character UUID"},
		{payment + `null`, 400, "payload is required"},
		{payDo + `"id":"psp-1"`, 400, "send only id and destination"},
		{`"destination":"pay"`, 400, "id is required"},
		{`"destination":"pay","id":"psp-1"`, 422, "has no poll"},
		{`"destination":"other","id":"psp-1"`, 404, "no such destination"},
		{`"destination":"mail","id":"psp-1"`, 403, "may not deliver"},
		{`"id":"psp-2"`, 503, "no response has this ID"},
		{payment + `{},"status":200`, 400, "unknown field"},
		{payment + `"` + strings.Repeat("x", 64<<10) + `"`, 413, "too large"},
		{`"destination":"other","direction":"do","id":"psp-1","payload":{}`, 404, "no such destination"},
		{`"destination":"pay","direction":"undo","key":"` + key + `","payload":{}`, 404, "idempotency key"},
		{payment + `{"id":"psp-1","event":"settled"}`, 422, "add a rule"},
		{payment + `{"id":"psp-1","event":"processing"}`, 200, `"not_final"`},
	} {
		b.deliver(c.members, c.status, c.want)
	}
	early := b.deliver(payDo+`"id":"psp-2","payload":{"event":"paid"}`, 503, "no response has this ID")
	require.NotEmpty(t, early.header.Get("Retry-After"))

	b.registerFile(strings.Replace(callbackFile, `event == "paid"`, `event == "settled"`, 1))
	const exact = `{"id":"psp-1","event": "settled",  "amount": 12345678901234567890.10 }`
	b.deliver(payment+exact, 200, `"applied"`)
	var stored []byte
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT response_body FROM ebb.calls WHERE settled").Scan(&stored))
	require.Equal(t, exact, string(stored))
	b.deliver(payDo+`"key":"`+key+`","payload":"{\"id\":\"psp-1\",\"event\":\"settled\"}"`, 200, `"duplicate"`)
}

func TestResults_IDReachesOnlyTheTokensDestinations(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.pendingPayment()
	user := signin.User{Name: "hooks", Role: signin.Callback, Destinations: []string{"other"}}
	r := httptest.NewRequestWithContext(signin.WithUser(t.Context(), user), "POST", "/api/results", strings.NewReader(`{"id":"psp-1"}`))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	b.console.ServeHTTP(w, r)
	require.Equal(t, http.StatusServiceUnavailable, w.Code)
	require.Contains(t, w.Body.String(), "no response has this ID")
}

func TestResults_ConflictIsShownAndDismissed(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.pendingPayment()
	b.deliver(payment+`{"id":"psp-1","event":"paid"}`, 200, `"applied"`)
	b.deliver(payment+`{"id":"psp-1","event":"failed","reason":"account closed"}`, 200, `"conflict"`)

	accept := "ebb saga accept-conflict booking/1 pay"
	require.Contains(t, b.get("/api/why/1").text, "booking 1: Conflicting result.")
	require.Contains(t, b.get("/api/why/1").text, accept)
	require.Contains(t, b.get("/api/status").text, `"args":["saga","accept-conflict","booking/1","pay"`)
	require.Contains(t, b.get("/aggregates?status=needs-action").text, "/aggregates/booking/1")
	outcome := b.get("/api/aggregates/booking/1").text
	require.Regexp(t, `"state":"COMPLETED".*"requiresAction":true.*"response":{"id":"psp-1","event":"paid"}`, outcome)
	page := b.get("/aggregates/booking/1").text
	require.Regexp(t, `(?s)not applied \(conflict\).*account closed`, page)
	for _, text := range []string{page, outcome, b.get("/api/why/1").text} {
		require.Contains(t, text, "recorded as succeeded, now reported as failed")
	}

	fields := actionFields(t, page, "dismiss-conflict")
	require.Equal(t, http.StatusSeeOther, b.act(fields).status)
	require.Equal(t, http.StatusConflict, b.act(fields).status)
	require.Contains(t, b.get("/api/why/1").text, "booking 1: Completed.")
}

func TestResults_ConflictIsPreviewedAndAccepted(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.pendingPayment()
	b.deliver(payment+`{"id":"psp-1","event":"paid"}`, 200, `"applied"`)
	b.deliver(payment+`{"id":"psp-1","event":"failed"}`, 200, `"conflict"`)
	page := b.get("/aggregates/booking/1").text
	require.Contains(t, page, "Accept late failure…")

	fields := actionFields(t, page, "accept-conflict")
	require.Equal(t, http.StatusBadRequest, b.post("/api/actions", fields).status, "no plan")
	require.Equal(t, http.StatusSeeOther, b.act(fields).status)
	require.Regexp(t, `"requiresAction":true.*"pay":{"state":"PARKED"`, b.get("/api/aggregates/booking/1").text)
	require.Equal(t, http.StatusConflict, b.act(fields).status)
}

func TestPendingStep_IsMarkedAsRejected(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.pendingPayment()

	fields := actionFields(t, b.get("/aggregates/booking/1").text, "rejected")
	require.Equal(t, http.StatusSeeOther, b.act(fields).status)
	require.Regexp(t, `"canceled":false,"rejectedBy":"pay".*"pay":{"state":"REJECTED"`, b.get("/api/aggregates/booking/1").text)
	require.Equal(t, http.StatusConflict, b.act(fields).status)
	b.deliver(payment+`{"id":"psp-1","event":"paid"}`, 200, `"conflict"`)
}

func TestResults_RefusesAndAuditsPayloadOfAnotherRequest(t *testing.T) {
	t.Parallel()
	b := setup(t)
	byKey := payDo + `"key":"` + b.pendingPayment().Key + `","payload":`
	for range 3 {
		b.deliver(payment+`{"id":"psp-2","event":"paid"}`, 409, "belongs to another request")
		b.deliver(byKey+`{"id":"psp-2","event":"failed"}`, 409, "belongs to another request")
		b.deliver(payment+`{"data":{"id":"psp-1"},"event":"paid"}`, 422, "set callback.payload_id")
		b.deliver(`"destination":"ship","direction":"do","id":"psp-1","payload":{}`, 403, "may not deliver results")
	}
	require.Contains(t, b.get("/api/aggregates/booking/1").text, `"state":"RUNNING"`)

	b.registerFile(strings.Replace(callbackFile, "id: response.id", "id: response.id\n  payload_id: response.data.id", 1))
	b.deliver(payment+`{"id":"psp-1","data":{"id":"psp-2"},"event":"paid"}`, 409, "belongs to another request")
	for _, want := range []string{"applied", "duplicate", "duplicate"} {
		b.deliver(payment+`{"id":"evt-1","data":{"id":"psp-1"},"event":"paid"}`, 200, want)
	}

	audit := b.get("/audit").text
	for text, entries := range map[string]int{
		"Deliver pay call": 5, "Deliver ship call": 1, "belongs to another request": 2, "psp-1 succeeded: applied": 1, "succeeded: duplicate": 1,
	} {
		require.Equal(t, entries, strings.Count(audit, text), text)
	}
	require.Contains(t, audit, "hooks")
}

func TestRoutes_CallbackRoleCanOnlyDeliverResults(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for _, route := range console.Routes() {
		path := regexp.MustCompile(`{\w+}`).ReplaceAllString(strings.TrimSuffix(route[1], "{$}"), "1")
		forbidden := b.sendAs(signin.Callback, route[0], path, "{}").status == http.StatusForbidden
		require.Equal(t, path != "/api/results", forbidden, "%s %s", route[0], path)
	}
	for role, want := range map[signin.Role]int{signin.NoRole: 403, signin.Viewer: 403, signin.Operator: 400} {
		require.Equal(t, want, b.sendAs(role, "POST", "/api/results", "{}").status, role)
	}
}
