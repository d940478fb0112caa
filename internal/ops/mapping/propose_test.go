package mapping_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/ebbline/ebb/internal/ops/mapping"
)

func TestProposeUniqueBy(t *testing.T) {
	t.Parallel()
	cfg := newDatabase(t)
	// Event IDs start at 1000, so that none equals an ID in a payload.
	exec(t, cfg, "CREATE TABLE outbox (aggregateid text, type text, payload text, id int GENERATED ALWAYS AS IDENTITY (START 1000))")
	const manyOrders = `SELECT n::text, 'placed', '{"customerId": ' || n || '}' FROM generate_series(1, 20) n`
	for name, c := range map[string]struct{ keys, rows, want string }{
		"no rows":          {want: "placed=$ canceled="},
		"declared":         {keys: "unique_by: {placed: once}", want: "canceled=once"},
		"few orders":       {rows: `VALUES ('a', 'placed', '{"customerId": 1, "messageId": 2}')`, want: "placed=$ canceled="},
		"a place's ID":     {rows: `VALUES ('a', 'placed', '{"placeId": 1}')`, want: "placed=$ canceled="},
		"many orders":      {rows: manyOrders, want: "placed=once canceled=once"},
		"a second attempt": {rows: manyOrders + ` UNION ALL VALUES ('1', 'placed', '{"card": 2}')`, want: "placed=$ canceled="},
		"attempt IDs": {
			rows: `VALUES ('a', 'placed', '{"attempt_id": 1}'), ('a', 'canceled', '{"attempt_id": 1}'), ('a', 'placed', '{"attempt_id": 2}')`,
			want: "placed=$.attempt_id canceled=$.attempt_id",
		},
		"a cancel without the attempt": {
			rows: `VALUES ('a', 'placed', '{"paymentAttemptId": 1}'), ('a', 'canceled', NULL)`, want: "placed=$.paymentAttemptId canceled=",
		},
		"a repeated return": {
			rows: `VALUES ('a', 'ItemReturned', '{"itemId": 1, "returnId": 7}'), ('a', 'ItemReturned', '{"itemId": 1, "returnId": 7}')`,
			want: "placed=$ canceled= ItemReturned=$.returnId",
		},
		"one ID for two items": {
			rows: `VALUES ('a', 'returned', '{"itemId": 1, "returnId": 7}'), ('a', 'returned', '{"itemId": 2, "returnId": 7}')`,
			want: "placed=$ canceled= returned=",
		},
		"a row without the ID": {
			rows: `VALUES ('a', 'returned', '{"returnId": 7}'), ('b', 'returned', '{}')`, want: "placed=$ canceled= returned=",
		},
		"a repeat with a new timestamp": {
			rows: `VALUES ('a', 'returned', '{"returnId": 7, "sentAt": 1}'), ('a', 'returned', '{"returnId": 7, "sentAt": 2}')`,
			want: "placed=$ canceled= returned=$.returnId",
		},
		"an ID in an envelope": {
			rows: `SELECT 'a', 'shipped', '{"data": {"shipment": {"id": 7}}, "ts": ' || n || '}' FROM generate_series(1, 2) n`,
			want: "placed=$ canceled= shipped=$.data.shipment.id",
		},
		"the key of a payment": {
			rows: `VALUES ('a', 'returned', '{"payment": {"idempotencyKey": "k"}}')`, want: "placed=$ canceled= returned=",
		},
		"the ID of a carrier": {
			rows: `SELECT n::text, 'shipped', '{"shipping": {"id": "ups"}}' FROM generate_series(1, 2) n`, want: "placed=$ canceled= shipped=",
		},
		"a change that names its attempt": {
			rows: `VALUES ('a', 'moved', '{"attemptId": 7, "startsAt": 1}')`, want: "placed=$ canceled= moved=",
		},
		"a timestamp and no ID": {rows: `VALUES ('a', 'returned', '{"itemId": 1, "ts": 1}')`, want: "placed=$ canceled= returned="},
		"one shipment for each order": {
			rows: `SELECT n::text, 'shipped', '{}' FROM generate_series(1, 20) n`, want: "placed=$ canceled= shipped=",
		},
		"monthly charges": {
			rows: `SELECT n::text, 'renewed', '{"dueAt": ' || m || '}' FROM generate_series(1, 20) n, generate_series(1, 2) m`,
			want: "placed=$ canceled= renewed=",
		},
		"a create and a cancel with new timestamps": {
			rows: `VALUES ('a', 'placed', '{"ts": 1}'), ('a', 'placed', '{"ts": 2}'),
				('a', 'canceled', '{"ts": 3}'), ('a', 'canceled', '{"ts": 4}')`,
			want: "placed=once canceled=once",
		},
		"the same create after a cancel": {
			rows: manyOrders + ` UNION ALL VALUES ('1', 'canceled', '{}'), ('1', 'placed', '{"customerId": 1, "ts": 2}')`,
			want: "placed=$ canceled=",
		},
		"the aggregate's ID": {rows: `VALUES ('a', 'booked', '{"bookingId": "a"}')`, want: "placed=$ canceled= booked="},
	} {
		exec(t, cfg, "DELETE FROM outbox")
		if c.rows != "" {
			exec(t, cfg, "INSERT INTO outbox "+c.rows)
		}
		spec := parse(t, "aggregate: purchase\noutbox: {table: public.outbox}\ncreated_by: placed\ncanceled_by: canceled\n"+c.keys)
		var got []string
		for _, p := range mapping.ProposeUniqueBy(t.Context(), cfg, spec) {
			got = append(got, p.EventType+"="+p.Rule)
		}
		assert.Equal(t, c.want, strings.Join(got, " "), name)
	}
}
