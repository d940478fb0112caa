package sagastore

import (
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/schemas"
)

// The functions in this file queue statements instead of running them, so that the caller can erase
// the order service's rows in the same transaction.

// QueueEraseOrder queues the deletion of an order's sagas and events, and a marker that blocks
// their redelivery. first is the ID of the order's first event; created and last bound the times of
// its events. While services are running, the caller must hold the aggregate's lock.
func QueueEraseOrder(b *pgx.Batch, id, first string, created, last time.Time) {
	b.Queue(eraseOrderSQL, id, first, last)
	// events without a saga
	b.Queue("DELETE FROM ebb.events WHERE created_at BETWEEN $1 AND $2 AND aggregate_type = 'order' AND aggregate_id = $3", created, last, id)
	b.Queue(`INSERT INTO ebb.cancel_markers AS t (aggregate_type, aggregate_id, version, cancel_event)
		VALUES ('order', $1, $2, '00000000-0000-0000-0000-000000000000')
			ON CONFLICT (aggregate_type, aggregate_id) DO UPDATE
				SET version = excluded.version, cancel_event = excluded.cancel_event, reason = '', created_at = clock_timestamp()`,
		id, ErasedVersion)
}

// QueueErasureAudit queues the audit entry for the erasure of an order.
func QueueErasureAudit(b *pgx.Batch, id string, by Action) {
	b.Queue("INSERT INTO ebb.operator_actions (who, action, target, reason) VALUES ($1, 'erase', 'order ' || $2, $3)", by.Who, id, by.Reason)
}

// CustomerLabel precedes the customer ID in the stored selection of a bulk operation.
const CustomerLabel = " customer "

// QueueEraseMentions queues the removal of a customer ID from bulk operations, operators' reasons
// and dead letters.
func QueueEraseMentions(b *pgx.Batch, customer string) {
	named := wordPattern(customer) + `(?=$|[^[:alnum:]_-])`
	const erased = `\1[erased]`
	b.Queue("DELETE FROM ebb.plans WHERE selection ~ $1", named)
	b.Queue("UPDATE ebb.operations SET selection = regexp_replace(selection, $1, $2, 'g') WHERE selection ~ $1",
		"("+regexp.QuoteMeta(CustomerLabel)+")"+regexp.QuoteMeta(customer)+"(?= |$)", erased)
	b.Queue("UPDATE ebb.operations SET reason = regexp_replace(reason, $1, $2, 'g'), note = regexp_replace(note, "+
		"$1, $2, 'g') WHERE reason ~ $1 OR note ~ $1", named, erased)
	b.Queue("UPDATE ebb.operator_actions SET reason = regexp_replace(reason, $1, $2, 'g') WHERE reason ~ $1", named, erased)
	b.Queue("UPDATE ebb.paused_destinations SET reason = regexp_replace(reason, $1, $2, 'g') WHERE reason ~ $1", named, erased)
	b.Queue(`WITH deleted AS (DELETE FROM ebb.outbox
		WHERE CASE WHEN aggregatetype = $2 THEN convert_from(payload, 'UTF8')::jsonb #>> '{data,reason}' ~ $1 END RETURNING id)`+recordErasedSQL,
		named, schemas.AggregateJournal)
	// Match the ID as either a length-prefixed Avro string or a JSON string.
	b.Queue("DELETE FROM ebb.dead_letters WHERE position($1 in value) > 0 OR position($2 in value) > 0",
		avroString(customer), []byte(strconv.Quote(customer)))
}

// Mentions reports whether text contains the customer ID as a whole word.
func Mentions(text, customer string) bool {
	return regexp.MustCompile(wordPattern(customer) + `($|[^\pL\pN_-])`).MatchString(text)
}

// MinIDSQL returns an SQL expression for the lowest UUIDv7 at the time that the SQL expression at
// yields.
func MinIDSQL(at string) string {
	return "(lpad(to_hex((extract(epoch FROM (" + at + ")::timestamptz) * 1000)::bigint), 12, '0') || repeat('0', 20))::uuid"
}

// recordErasedSQL completes a statement whose CTE "deleted" returns ebb.outbox row IDs.
const recordErasedSQL = " INSERT INTO ebb.erased_events (id) SELECT id FROM deleted ON CONFLICT DO NOTHING"

// wordPattern returns a pattern that matches id at the start of a word.
func wordPattern(id string) string { return `(^|[^[:alnum:]_-])` + regexp.QuoteMeta(id) }

// avroString returns the Avro encoding of s: its byte length as a zigzag varint, followed by its
// bytes.
func avroString(s string) []byte {
	var out []byte
	n := 2 * len(s)
	for ; n > 0x7f; n >>= 7 {
		out = append(out, byte(n)|0x80)
	}
	return append(append(out, byte(n)), s...)
}

// eraseOrderSQL deletes all data about an order's sagas. $2 and $3 bound the range in which their
// events were published.
var eraseOrderSQL = fmt.Sprintf(`WITH gone AS (DELETE FROM ebb.sagas WHERE aggregate_type = 'order' AND aggregate_id = $1 RETURNING id
), steps AS (DELETE FROM ebb.steps t USING gone WHERE t.saga_id = gone.id
), requests AS (DELETE FROM ebb.requests r USING gone WHERE r.saga_id = gone.id
), calls AS (DELETE FROM ebb.calls c USING gone WHERE c.saga_id = gone.id
), events AS (DELETE FROM ebb.events e USING gone WHERE e.id = gone.id
), items AS (UPDATE ebb.operation_items i SET reason = '' FROM gone WHERE i.saga_id = gone.id AND i.reason <> ''
), actions AS (UPDATE ebb.operator_actions a SET before = '{}', after = '{}' FROM gone WHERE a.target = gone.id::text
), deleted AS (DELETE FROM ebb.outbox o USING gone
	WHERE o.id >= $2 AND o.id < %s AND o.aggregateid = $1 AND position(convert_to(gone.id::text, 'UTF8') in o.payload) > 0 RETURNING o.id
)`+recordErasedSQL, MinIDSQL("$3"))
