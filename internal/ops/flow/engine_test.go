package flow_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

func TestMain(m *testing.M) { testkit.Main(m) }

const orderSource = `aggregate: order
topic: orders
created_by: placed
canceled_by: canceled
unique_by: { placed: once, canceled: once }`

// polledPayment is a destination whose request can be pending, and payment has its files.
const polledPayment = `destination: pay
on: placed
base_url: "${env:UNSET}"
auth: { bearer: "${file:/missing}" }
idempotent: { same_response: true }
request: { url: /payments, body: { amount: "{{ event.total }}", reference: "{{ key }}" } }
result:
  - rejected: status == 402
  - succeeded: response.state == "paid"
  - pending: response.state == "open"
poll:
  url: /payments/{{ response.id }}
  result:
    - succeeded: response.state == "paid"
    - pending: response.state == "open"
    - rejected: response.state == "canceled"
pending_timeout: 2d
on_timeout: compensate
abort: { method: POST, url: "/payments/{{ response.id }}/cancel" }
undo: { method: POST, url: "/payments/{{ response.id }}/refund", result: [succeeded: status == 200] }
`

var payment = flowtest.Files{
	"sources/order.yaml": orderSource,
	"consumers/pay.yaml": polledPayment,
	"consumers/pay.test.yaml": `event: { total: 5 }
cases:
  - name: paid
    calls:
      - { response: { status: 200, body: { id: p1, state: paid } }, result: succeeded }
      - { call: undo, response: { status: 200 }, result: succeeded }
  - name: declined
    calls: [{ response: { status: 402 }, result: rejected }]
  - name: pending
    calls:
      - { response: { status: 200, body: { id: p1, state: open } }, result: pending }
      - { call: poll, response: { status: 200, body: { id: p1, state: open } }, result: pending }
      - { call: poll, response: { status: 200, body: { id: p1, state: canceled } }, result: rejected }
      - { call: poll, response: { status: 200, body: { id: p1, state: paid } }, result: succeeded }`,
}

const placedAndPending = "{ event: placed, payload: { total: 5 }, calls: [{ destination: pay, result: pending }] }"

func TestEngine_TimesOutByItsOwnClock(t *testing.T) {
	t.Parallel()
	e := flowtest.Start(t, payment)
	e.Play("a", wording.Waiting, placedAndPending, "{ wait: 47h }")
	e.Play("a", wording.Undone,
		"{ wait: 61m, calls: [{ destination: pay, call: abort }, { destination: pay, call: poll, result: rejected }] }")

	var calls int
	require.NoError(t, e.Pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.calls").Scan(&calls))
	require.Less(t, calls, 10, "a wait is one jump, not two days of polls")
}

// A statement or a default that read the real clock would make timeouts depend on the day on which a flow runs.
func TestEngine_StoresNoRealTime(t *testing.T) {
	t.Parallel()
	e := flowtest.Start(t, payment)
	e.Play("paid", wording.Undone, "{ event: placed, payload: { total: 5 }, calls: [pay] }",
		"{ event: canceled, calls: [{ destination: pay, call: undo }] }")
	e.Play("unknown", wording.NeedsAction, "{ event: canceled }")
	e.Play("pending", wording.Waiting, placedAndPending, "{ wait: 1h }")

	// CollectRows returns the error
	rows, _ := e.Pool.Query(t.Context(), `SELECT format('SELECT max(%I) FROM ebb.%I', column_name, table_name)
		FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
		WHERE table_schema = 'ebb' AND data_type = 'timestamp with time zone'`)
	queries, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	used := 0
	for _, query := range queries {
		var latest *time.Time
		require.NoError(t, e.Pool.QueryRow(t.Context(), "SELECT nullif(("+query+"), '-infinity')").Scan(&latest), query)
		if latest != nil {
			used++
			require.Less(t, *latest, dryrun.StartTime.Add(3*time.Hour), query)
		}
	}
	require.Greater(t, used, 15)
}

func TestEngine_JumpsToListedRetriesAndPolls(t *testing.T) {
	t.Parallel()
	flowtest.Start(t, payment).Play("a", wording.Completed, `{ event: placed, payload: { total: 5 }, calls: [`+
		`{ destination: pay, response: { status: 429, headers: { Retry-After: 120 } }, result: retry }, `+
		`{ destination: pay, response: { status: 500 }, result: unknown }, `+
		`{ destination: pay, request: { body: { amount: 5, reference: test-key } }, result: pending }, `+
		`{ destination: pay, call: poll, result: pending }, `+
		`{ destination: pay, call: poll, request: { url: /payments/p1 } }] }`)
}

func TestEngine_LooksUpACallInDoubt(t *testing.T) {
	t.Parallel()
	e := flowtest.Start(t, flowtest.Files{"sources/order.yaml": orderSource, "consumers/pay.yaml": `destination: pay
on: placed
base_url: https://pay.example
idempotent: false
request: { url: /payments, body: { reference: "{{ key }}" } }
result: [succeeded: status == 201]
lookup:
  url: /payments/{{ key }}
  result: [succeeded: status == 200, not_found: status == 404]
undo: none`})
	const lost = "{ destination: pay, response: { status: 500 }, result: unknown }"
	const found = "{ destination: pay, call: lookup, request: { url: /payments/test-key }, response: { status: 200, body: { id: p1 } } }"

	// The second lookup is also checked against the first order's call.
	for _, order := range []string{"a", "b"} {
		e.Play(order, wording.Completed, "{ event: placed, calls: ["+lost+", "+found+"] }")
	}
}

func TestEngine_NeedsNoKeyForRedactedFields(t *testing.T) {
	t.Parallel()
	e := flowtest.Start(t, flowtest.Files{"sources/order.yaml": orderSource, "consumers/pay.yaml": `destination: pay
on: placed
base_url: https://pay.example
idempotent: true
redact: { body: $.card }
request: { url: /payments, body: { card: "{{ event.card }}", at: "{{ meta.createdAt }}" } }
result: [succeeded: status == 201]
undo: { method: POST, url: /refunds, body: { card: "{{ request.card }}" }, result: [succeeded: status == 201] }`})
	e.Play("a", wording.Undone,
		`{ event: placed, payload: { card: secret }, calls: [{ destination: pay, response: { status: 201 }, `+
			`request: { body: { card: secret, at: "2026-01-01T00:00:01Z" } } }] }`,
		"{ event: canceled, calls: [{ destination: pay, call: undo, request: { body: { card: secret } }, response: { status: 201 } }] }")
}

func TestEngine_TakesTheSampleOfTheRoute(t *testing.T) {
	t.Parallel()
	e := flowtest.Start(t, flowtest.Files{"sources/order.yaml": orderSource, "consumers/ship.yaml": `destination: ship
on: placed
base_url: https://ship.example
idempotent: true
routes:
  - { when: event.abroad, url: /air, result: [succeeded: has(response.flight)], undo: none }
  - { url: /road, result: [succeeded: has(response.truck)], undo: none }`,
		"consumers/ship.test.yaml": `cases:
  - { name: air, event: { abroad: true }, calls: [{ response: { status: 200, body: { flight: 1 } }, result: succeeded }] }
  - { name: road, event: { abroad: false }, calls: [{ response: { status: 200, body: { truck: 1 } }, result: succeeded }] }`})
	e.Play("a", wording.Completed, "{ event: placed, payload: { abroad: false }, calls: [ship] }")
}
