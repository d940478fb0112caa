//go:build chaos

package chaos

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/testkit"
)

// A journey is what the customer and the service do with a checkout, and what must come of it.
type journey struct {
	name string
	// events are committed together, so that each races with the calls of those before it.
	events []string
	// payment is when the customer pays.
	payment payment
	// declined makes the API decline the capture.
	declined bool
	// outcomes holds the final outcome of some events, by index.
	outcomes map[int]string
	// ledger is what remains at the APIs.
	ledger string
}

var journeys = []journey{
	{
		name: "returned", events: []string{"placed", "shipped", "returned", "returned"},
		outcomes: map[int]string{3: "COMPLETED"}, ledger: "1 reserved, 1 captured, 2 refunded",
	},
	{
		name: "saved twice", events: []string{"placed", "placed", "shipped"}, payment: paidLater,
		outcomes: map[int]string{2: "COMPLETED"}, ledger: "1 reserved, 1 captured",
	},
	{name: "abandoned", events: []string{"placed", "placed"}, payment: neverPaid, outcomes: map[int]string{0: "COMPENSATED"}},
	{name: "paid during the abort", events: []string{"placed"}, payment: paidDuringAbort, outcomes: map[int]string{0: "COMPENSATED"}},
	{
		name: "shipped unpaid", events: []string{"placed", "shipped", "canceled"}, payment: neverPaid,
		outcomes: map[int]string{0: "COMPENSATED", 1: "COMPENSATED"},
	},
	{name: "canceled unpaid", events: []string{"placed", "canceled"}, payment: neverPaid, outcomes: map[int]string{0: "COMPENSATED"}},
	{
		name: "canceled after shipping", events: []string{"placed", "placed", "shipped", "canceled", "returned"}, payment: paidLater,
		outcomes: map[int]string{0: "COMPLETED, kept", 4: "COMPLETED"}, ledger: "1 reserved, 1 captured, 1 refunded",
	},
	{
		name: "capture declined", events: []string{"placed", "shipped", "canceled"}, declined: true,
		outcomes: map[int]string{0: "COMPENSATED", 1: "COMPENSATED"},
	},
	{
		name: "placed again", events: []string{"placed", "canceled", "placed", "shipped"},
		outcomes: map[int]string{0: "COMPENSATED", 3: "COMPLETED"}, ledger: "1 reserved, 1 captured",
	},
}

func journeyOf(checkout int) journey { return journeys[checkout%len(journeys)] }

// checkouts is a third service, whose orders span several events.
type checkouts struct {
	t      *testing.T
	db     *pgxpool.Pool
	api    *checkoutAPI
	url    string
	placed int
}

// startCheckouts creates the service's outbox in db, the database of the bookings.
func startCheckouts(t *testing.T, s seed, db *pgxpool.Pool) *checkouts {
	_, err := db.Exec(t.Context(), `CREATE TABLE checkout_outbox (
		id bigserial PRIMARY KEY, event text, checkout bigint, kind text, data jsonb DEFAULT '{}')`)
	require.NoError(t, err)
	api := &checkoutAPI{seed: s, accounts: map[int]*account{}}
	server := &fakeapi.API{Handler: api.serve}
	return &checkouts{t: t, db: db, api: api, url: server.Start(t)}
}

const checkoutSource = `aggregate: checkout
outbox: { database: "${env:BOOKINGS_DSN}", table: public.checkout_outbox }
fields: { id: event, key: checkout, type: kind, payload: data }
created_by: placed
canceled_by: canceled
unique_by: { placed: $.attempt, canceled: $.attempt, shipped: once, returned: id }
cancel_after_pivot: keep
outcomes: { base_url: "${env:CHECKOUT_URL}", url: /outcomes }
`

// checkoutDestinations returns the destination files by name.
func checkoutDestinations() map[string]string {
	const succeeds = "result: [ { succeeded: status == 200 } ]"
	texts := map[string]string{
		"reserve": `on: placed
request: { url: /reserve }
` + succeeds + `
undo: { method: POST, url: /release, ` + succeeds + ` }`,
		"authorize": `on: placed
after: reserve
request: { url: /authorize }
result: [ { succeeded: response.state == "authorized" }, { pending: response.state == "open" } ]
poll:
  url: /poll/{{ response.id }}
  result:
    - succeeded: response.state == "authorized"
    - pending: response.state == "open"
    - rejected: response.state == "canceled"
pending_timeout: 2s
on_timeout: compensate
abort: { method: POST, url: "/abort/{{ response.id }}" }
undo: { method: POST, url: "/void/{{ response.id }}", ` + succeeds + ` }`,
		"capture": `on: shipped
pivot: true
on_rejected: compensate
request: { url: "/capture/{{ from.authorize.id }}" }
result: [ { succeeded: status == 200 }, { rejected: status == 402 } ]
undo: { method: POST, url: "/void/{{ response.id }}", ` + succeeds + ` }`,
		"refund": `on: returned
on_rejected: compensate
request: { url: "/refund/{{ from.capture.id }}" }
` + succeeds + `
undo: none`,
	}
	for name, text := range texts {
		texts[name] = "destination: " + name + `
aggregate: checkout
base_url: "${env:CHECKOUT_URL}"
idempotent: { same_response: true }
timeout: 2s
retry: { max_attempts: 50, base: 40ms, max: 400ms }
breaker: { after: 20, probe: 100ms, probe_max: 1s }
` + text + "\n"
	}
	return texts
}

// place commits checkouts until there are n. Each cancel ends an attempt, so only a create after it is new.
func (c *checkouts) place(n int) {
	for c.placed < n {
		c.placed++
		_, err := c.db.Exec(testkit.Context(c.t), `INSERT INTO checkout_outbox (event, checkout, kind, data)
			SELECT $1::bigint || '-' || i - 1, $1, kind, json_build_object('attempt', count(*) FILTER (WHERE kind = 'canceled') OVER earlier)
			FROM unnest($2::text[]) WITH ORDINALITY AS e (kind, i)
			WINDOW earlier AS (ORDER BY i ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) ORDER BY i`,
			c.placed, journeyOf(c.placed).events)
		require.NoError(c.t, err)
	}
}

// verify waits until every checkout has its outcomes and its ledger, and reports the calls that broke a
// rule on the way.
func (c *checkouts) verify(keepAlive func()) {
	for checkout := 1; checkout <= c.placed; checkout++ {
		want := journeyOf(checkout)
		testkit.Eventually(c.t, func() (bool, string) {
			keepAlive()
			ledger, calls := c.api.ledgerOf(checkout)
			done := ledger == want.ledger
			var got []string
			for i := range want.events {
				outcome := c.api.outcomeOf(fmt.Sprint(checkout, "-", i))
				done = done && (want.outcomes[i] == "" || outcome == want.outcomes[i])
				got = append(got, outcome)
			}
			return done, fmt.Sprintf("checkout %d (%s) has ledger %q and outcomes %q after: %s",
				checkout, want.name, ledger, got, strings.Join(calls, " "))
		})
	}
	require.Empty(c.t, c.api.brokenRules())
	c.t.Logf("%6d checkouts", c.placed)
}
