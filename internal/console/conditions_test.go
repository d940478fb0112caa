package console_test

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

const conditionalFile = `destination: pay
aggregate: booking
on: placed
when: true
base_url: https://pay.example.com
idempotent: true
request: { url: /charges }
result: [succeeded: status == 200]
undo: none
`

// afterChangedCondition returns a console whose booking 1 has parked, because version 2 of pay skips its call.
func afterChangedCondition(t *testing.T) fixture {
	b := setup(t)
	b.registerFile(conditionalFile)
	b.ingestBooking("pay", `{"currency":"USD"}`)
	file := b.registerFile(strings.Replace(conditionalFile, "when: true", `when: event.currency == "<EUR>"`, 1))
	ep, err := endpoint.New(endpoint.Config{Live: file, Store: endpoint.StoreOf(b.sagas)})
	require.NoError(t, err)
	defer ep.Close()
	batch, err := b.sagas.Steps.Claim(t.Context(), sagastore.ClaimRequest{
		Destination: "pay", Direction: saga.Do, Worker: "w", Limit: 1, Lease: time.Minute, Prepare: ep.Prepare, TestConditions: ep.TestConditions,
	})
	require.NoError(t, err)
	require.Empty(t, batch.Claimed)
	return b
}

func TestConditions_AreChosenFromTheOrdersPage(t *testing.T) {
	t.Parallel()
	b := afterChangedCondition(t)
	const path = "/destinations/pay/conditions/2"
	order := b.get("/aggregates/booking/1").text
	require.Contains(t, order, "Booking 1 has no other call.")
	require.Contains(t, order, `id="conditions" href="`+path+`"`)
	require.NotContains(t, order, `id="primary"`)
	require.Contains(t, b.get("/").text, "ebb destination conditions pay 2 --use old")
	require.Contains(t, b.get("/destinations/pay").text, `href="`+path+`"`)

	page := b.get(path).text
	require.Contains(t, page, "when: event.currency == &#34;&lt;EUR&gt;&#34;")
	require.Contains(t, page, "1 earlier call waiting.")
	require.Contains(t, page, "<td>Sent</td><td>Skipped</td><td>At once</td>")
	require.Contains(t, page, `action="/api`+path+`"`)
	require.NotContains(t, b.sendAs(signin.Operator, "GET", path, "").text, `id="choose"`)

	require.Equal(t, 303, b.post("/api"+path, url.Values{"use": {"old"}, "reason": {"they stay"}, "plan": {planIn(t, page)}}).status)
	require.Contains(t, b.get(path).text, "chose the old conditions")
	require.NotContains(t, b.get("/aggregates/booking/1").text, "Conditions changed")
	require.Contains(t, b.get("/audit").text, "Choose old conditions")
}

func TestConditions_API(t *testing.T) {
	t.Parallel()
	b := afterChangedCondition(t)
	const path = "/api/destinations/pay/conditions/2"
	require.Contains(t, b.get(path).text, `"unsent":1,"parked":1`)
	for _, version := range []string{"1", "3", "0", "x"} {
		require.Equal(t, 404, b.get("/api/destinations/pay/conditions/"+version).status, version)
	}
	choose := func(role signin.Role, use string) int {
		return b.sendAs(role, "POST", path, `{"use":"`+use+`","reason":"test"}`).status
	}
	require.Equal(t, 403, choose(signin.Operator, "new"))
	require.Equal(t, 400, choose(signin.Admin, "both"))
	require.Equal(t, 200, choose(signin.Admin, "new"))
	require.Equal(t, 200, choose(signin.Admin, "new"))
	require.Equal(t, 409, choose(signin.Admin, "old"))
	require.Contains(t, b.get(path).text, `"choice":{"conditions":"new"`)
}
