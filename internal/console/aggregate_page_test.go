package console_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

const evil = `<script>alert(1)</script>"'>`

const inventoryFile = `destination: inventory
aggregate: booking
on: placed
base_url: https://inventory.example.com
idempotent: true
request: { url: /reservations, body: { guest: "{{ event.guest }}" } }
result: [ { succeeded: status == 200 } ]
undo:
  method: DELETE
  url: /reservations/{{ response.id }}
  result: [ { succeeded: status == 200 } ]
`

// parked creates a booking of 99.90 CHF whose guest is evil, and parks its inventory step with the
// given reason.
func (b fixture) parked(reason string) (page string) {
	b.Helper()
	b.registerFile(inventoryFile)
	e := b.ingestBooking("inventory", fmt.Sprintf(`{"price":"99.90","guest":%q}`, evil))
	got, err := b.sagas.Steps.Claim(b.Context(), sagastore.ClaimRequest{
		Destination: "inventory", Direction: saga.Do, Worker: "w", Limit: 1, Lease: time.Minute,
		Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
			return sagastore.Prepared{Content: []byte("call")}
		},
	})
	require.NoError(b, err)
	require.Len(b, got.Claimed, 1)
	_, err = b.sagas.Steps.Record(b.Context(), []sagastore.AttemptResult{{
		Claimed: got.Claimed[0], Worker: "w",
		Result:   saga.Result{Outcome: saga.OutcomeParked, Reason: reason, Status: 400, CodeArg: reason},
		Exchange: sagastore.Exchange{Sent: true},
	}})
	require.NoError(b, err)
	return "/aggregates/booking/" + e.Aggregate.ID
}

// actionFields returns the fields of the page's form for the given action.
func actionFields(t *testing.T, text, action string) url.Values {
	t.Helper()
	_, rest, found := strings.Cut(text, `name="action" value="`+action+`"`)
	require.True(t, found, "%s is not offered: %s", action, text)
	fields, _, _ := strings.Cut(rest, "</form>")
	fields = strings.ReplaceAll(fields, `name="action"`, "") // the other answers to a question
	v := url.Values{"action": {action}, "reason": {"checked with the warehouse"}}
	for _, m := range regexp.MustCompile(`name="(\w+)"[^>]* value="([^"]*)"`).FindAllStringSubmatch(fields, -1) {
		v.Set(m[1], m[2])
	}
	return v
}

func TestAggregatePage_ShowsAndResolvesParkedStep(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.parked("status 409: no such article")
	text := b.get(page).text
	for _, want := range []string{
		"Call blocked", "status 409: no such article", "ebb saga retry ", "Needs action", "<rect", "Idempotency key",
	} {
		require.Contains(t, text, want)
	}
	require.Less(t, strings.Index(text, "Retry call…"), strings.Index(text, "Cancel booking"), "cancel is listed last")

	manual := actionFields(t, text, "manual")
	require.Equal(t, 400, b.act(manual).status, "missing reference")
	manual.Set("reference", "ticket 7")
	for _, response := range []string{"{}", ""} {
		manual.Set("response", response)
		unconfirmed := b.act(manual)
		require.Equal(t, 400, unconfirmed.status)
		require.Contains(t, unconfirmed.text, "withoutResponse")
	}
	manual.Set("withoutResponse", "on")
	done := b.act(manual)
	require.Equal(t, 303, done.status, done.text)
	require.Equal(t, page, done.header.Get("Location"))
	text = b.get(page).text
	require.Contains(t, text, "<strong>operator-1</strong> complete inventory call manually, ticket 7: checked with the warehouse")
	require.Contains(t, text, "Call completed manually")
	require.NotContains(t, text, "Record a manual call")
	require.Equal(t, 409, b.act(manual).status, "the step is already resolved")
	for _, bad := range []string{"retry it", ""} {
		manual.Set("action", bad)
		require.Equal(t, 400, b.act(manual).status)
	}
}

func TestPages_EscapeValues(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.parked(evil)
	for _, p := range []string{"/", "/aggregates", page, page + "/cancel", "/aggregates?customer=" + url.QueryEscape(evil)} {
		a := b.get(p)
		require.Equal(t, 200, a.status, a.text)
		if p != page+"/cancel" {
			require.Contains(t, a.text, "&lt;script&gt;alert(1)", p)
		}
		require.NotContains(t, a.text, "<script>alert", p)
	}
}

func TestAggregatePage_DisablesForbiddenActions(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.parked("why")
	w := httptest.NewRecorder()
	b.console.ServeHTTP(w, httptest.NewRequestWithContext(signin.WithUser(t.Context(), signin.User{Name: "v", Role: signin.Viewer}),
		"GET", page, nil))
	require.NotRegexp(t, "/api/actions|/cancel", w.Body.String())
	require.Contains(t, w.Body.String(), "You need the operator role")
	require.Contains(t, b.get(page).text, "/api/actions/preview")
}

func TestCancel(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	const page = "/aggregates/booking/done"
	require.Contains(t, b.get(page).text, `href="`+page+`/cancel"`)
	require.Contains(t, b.get(page+"/cancel").text, "No calls")
	require.Equal(t, "done", b.ids("/aggregates?state=COMPLETED"), "the preview changes nothing")
	require.Equal(t, 400, b.post("/api"+page+"/cancel", b.cancelForm(page, strings.Repeat("x", 501))).status)
	require.Equal(t, 400, b.post("/api"+page+"/cancel", b.cancelForm(page, "")).status, "no reason")

	form := b.cancelForm(page, "changed my mind")
	require.Equal(t, page, b.post("/api"+page+"/cancel", form).header.Get("Location"))
	require.Equal(t, 303, b.post("/api"+page+"/cancel", form).status, "duplicate submission")
	text := b.get(page).text
	require.Contains(t, text, "Canceled by an operator")
	require.Equal(t, 1, strings.Count(text, "</strong> cancel: changed my mind"))
	require.NotContains(t, text, page+"/cancel", "cancel is no longer offered")

	rejected := b.get("/aggregates/booking/rejected/cancel")
	require.Equal(t, 409, rejected.status)
	require.Contains(t, rejected.text, "already been canceled or rejected")
}

func TestFind_RedirectsByID(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	page := b.consume("booking/9", 1, `{"guest":"customer-9"}`, saga.OutcomeSucceeded)
	for id, want := range map[string]string{
		"9": page, " 9 ": page,
	} {
		a := b.get("/find?id=" + url.QueryEscape(id))
		require.Equal(t, 303, a.status, a.text)
		require.Equal(t, want, a.header.Get("Location"), id)
	}
	unknown := b.get("/find?id=unknown")
	require.Equal(t, 404, unknown.status)
	require.Contains(t, unknown.text, "No results for “unknown”")
	require.Contains(t, b.get("/find?id=customer-9").text, "customer ID")
}

func TestAggregatePage_ShowsThatAHandlerRejectedACall(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.registerFile("{ destination: pay, aggregate: booking, on: placed, handler: go, idempotent: true }")
	e := b.ingestBooking("pay", `{"price":"99.90"}`)
	got, err := b.sagas.Steps.Claim(b.Context(), sagastore.ClaimRequest{
		Destination: "pay", Direction: saga.Do, Worker: "w", Limit: 1, Lease: time.Minute,
		Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
			return sagastore.Prepared{Content: []byte("call")}
		},
	})
	require.NoError(t, err)
	require.Len(t, got.Claimed, 1)
	const reason = "merchant balance too low"
	_, err = b.sagas.Steps.Record(b.Context(), []sagastore.AttemptResult{{
		Claimed: got.Claimed[0], Worker: "w",
		Result:   saga.Result{Outcome: saga.OutcomeRejected, Reason: reason, Code: saga.ReasonHandlerError, CodeArg: reason},
		Exchange: sagastore.Exchange{Sent: true, Err: reason},
	}})
	require.NoError(t, err)
	_, err = b.sagas.Compensations.Sweep(b.Context(), 0, 10)
	require.NoError(t, err)

	page := b.get("/aggregates/booking/" + e.Aggregate.ID).text
	require.Regexp(t, "^Result Rejected by the handler .* "+reason, between(t, page, `class="responses"`, "Idempotency key"))
	require.Contains(t, between(t, page, `id="why"`, "</section>"), "pay reported "+reason)
	require.NotContains(t, page, "No response")
}
