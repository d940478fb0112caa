package sagastore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/schemas"
)

// The functions in this file use the caller's transaction or batch, so that the caller can check an
// aggregate and erase it under one lock.

// ErrErased is the result of a bulk operation for a saga whose event was erased.
var ErrErased = errors.New("the event was erased")

// Erasure describes the erasure of an aggregate. It is the data of an AggregateErased entry.
//
// Payloads, requests, responses, reasons and all facts but amount and currency are removed. The
// sagas and their steps remain, so later events keep their order, and a later cancel parks the undo
// of each completed step for an operator.
type Erasure struct {
	Type string `json:"aggregate_type"`
	ID   string `json:"aggregate_id"`
	// Events lists the events to erase. Later events of the aggregate are unaffected.
	Events []uuid.UUID `json:"events"`
	At     time.Time   `json:"at"`
}

// LockAggregate takes the lock that serializes the aggregate's transitions, until tx finishes.
func LockAggregate(ctx context.Context, tx pgx.Tx, k Key) error {
	_, err := tx.Exec(ctx, "SELECT pg_advisory_xact_lock($1)", k.hash())
	return err
}

// QueueErase queues an erasure. It is idempotent. While services are running, the caller must hold
// the aggregate's lock and have checked that its sagas have finished.
func QueueErase(b *pgx.Batch, e Erasure) {
	b.Queue(eraseCopiesSQL, e.Type, e.ID, e.Events)
	b.Queue(`DELETE FROM ebb.plans
		WHERE records @> jsonb_build_array(jsonb_build_object('aggregate_type', $1::text, 'aggregate_id', $2::text))`, e.Type, e.ID)
	b.Queue(eraseInPlaceSQL, e.Type, e.ID, e.Events, e.At, keptCodes)
}

// keptCodes lists the codes of finished steps that an erasure keeps, because outcomes, transitions or filters depend on them.
var keptCodes = []string{string(saga.ReasonRepeated), string(saga.ReasonCreateCompensated), string(saga.ReasonSkippedByCondition)}

// QueueErasureAudit queues the journal entry and the audit entry for an erasure.
func QueueErasureAudit(b *pgx.Batch, e Erasure, by Action) {
	data, _ := json.Marshal(e) // all of its fields encode
	b.Queue("SELECT ebb.journal($1, $2, $3::text::jsonb)", string(AggregateErased), Key{e.Type, e.ID}.String(), string(data))
	b.Queue("INSERT INTO ebb.operator_actions (who, action, target, reason) VALUES ($1, 'erase', $2, $3)", by.Who, e.Type+" "+e.ID, by.Reason)
}

// ErasedDeadLetter is the resolution of a dead letter whose content was erased.
const ErasedDeadLetter = "erased"

// QueueEraseDeadLetters queues the removal of the dead letters' content, which also closes them, and of the plans that
// describe them. The remaining digest keeps a redelivered record from being stored again.
func QueueEraseDeadLetters(b *pgx.Batch, ids []int64) {
	b.Queue(`UPDATE ebb.dead_letters SET resolution = $2, key = NULL, aggregate_id = NULL, headers = '[]', value = NULL,
		digest = coalesce(digest, sha256(headers || coalesce(key, '') || coalesce(value, ''))) WHERE id = ANY ($1)`, ids, ErasedDeadLetter)
	b.Queue(`DELETE FROM ebb.plans p USING unnest($1::bigint[]) AS erased (id)
		WHERE p.records @> jsonb_build_array(jsonb_build_object('id', erased.id))`, ids)
}

// CustomerLabel precedes the customer ID in the stored selection of a bulk operation.
const CustomerLabel = " customer "

// QueueEraseMentions queues the removal of a customer ID from bulk operations and operators'
// reasons.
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

// In these statements, $1 and $2 are the aggregate, and $3 lists its events.
const (
	erasedEventsSQL = `WITH gone AS MATERIALIZED (
	SELECT id, created_at FROM ebb.events WHERE id = ANY ($3::uuid[]) AND aggregate_type = $1 AND aggregate_id = $2
)`

	// Unfinished sagas and steps occur only when a recovery repeats the erasure. They keep the reason
	// why they are waiting. $5 is keptCodes.
	eraseInPlaceSQL = erasedEventsSQL + `, events AS (
	UPDATE ebb.events e SET payload = NULL, body = NULL, digest = NULL, customer = NULL, search = NULL, traceparent = ''
	FROM gone WHERE e.id = gone.id
), sagas AS (
	UPDATE ebb.sagas s SET reason = '' FROM gone WHERE s.id = gone.id AND s.state IN ('COMPLETED', 'COMPENSATED')
), steps AS (
	UPDATE ebb.steps t SET reason = '', failure_name = '', undo_mode = replace(undo_mode, 'pinned', 'erased'),
		reason_code = CASE WHEN t.reason_code = ANY ($5::text[]) THEN t.reason_code ELSE '' END, reason_arg = ''
	FROM gone WHERE t.saga_id = gone.id AND t.state IN ('SUCCEEDED', 'SKIPPED', 'REJECTED', 'ABANDONED')
), cancels AS (
	UPDATE ebb.cancels SET reason = '' WHERE aggregate_type = $1 AND aggregate_id = $2
), markers AS (
	UPDATE ebb.cancel_markers SET reason = '' WHERE aggregate_type = $1 AND aggregate_id = $2
) INSERT INTO ebb.erased_payloads (id, aggregate_type, aggregate_id, erased_at) SELECT unnest($3::uuid[]), $1, $2, $4
	ON CONFLICT (id) DO UPDATE SET erased_at = greatest(erased_payloads.erased_at, excluded.erased_at)`
)

// eraseCopiesSQL deletes what was derived from the events. Deleting outbox rows loses no events,
// because the change stream reads them from the WAL. The bounds on their IDs limit the scan.
// The audit entry of a delivery names the vendor's ID, which is part of a response.
var eraseCopiesSQL = erasedEventsSQL + `, requests AS (DELETE FROM ebb.requests r USING gone WHERE r.saga_id = gone.id
), rechecks AS (DELETE FROM ebb.rechecks r USING gone WHERE r.saga_id = gone.id
), calls AS (DELETE FROM ebb.calls c USING gone WHERE c.saga_id = gone.id
), items AS (UPDATE ebb.operation_items i SET reason = '', answer = NULL,
		state = CASE state WHEN 'PENDING' THEN 'SKIPPED' ELSE state END
	FROM gone WHERE i.saga_id = gone.id AND (i.reason <> '' OR i.answer IS NOT NULL)
), plans AS (DELETE FROM ebb.plans p USING gone WHERE p.action = 'resolve' AND strpos(p.items::text, gone.id::text) > 0
), actions AS (UPDATE ebb.operator_actions a SET before = '{}', after = '{}',
		reason = CASE WHEN a.action LIKE 'deliver %' THEN '' ELSE a.reason END
	FROM gone WHERE a.target = gone.id::text
), deleted AS (DELETE FROM ebb.outbox o USING gone
	WHERE o.id >= (SELECT ` + MinIDSQL("greatest(min(least(gone.created_at, s.created_at)) - interval '1 hour', 'epoch')") + `
			FROM gone JOIN ebb.sagas s USING (id))
		AND o.id < (SELECT ` + MinIDSQL("max(greatest(s.updated_at, t.updated_at)) + interval '1 hour'") + `
			FROM gone JOIN ebb.sagas s USING (id) JOIN ebb.steps t ON t.saga_id = s.id)
		AND o.aggregateid = $2 AND o.type <> '` + string(AggregateErased) + `'
		AND position(convert_to(gone.id::text, 'UTF8') in o.payload) > 0 RETURNING o.id
)` + recordErasedSQL

// isErased reports whether the event's payload was erased.
func isErased(ctx context.Context, db eventReader, event [16]byte) (erased bool, err error) {
	if err := db.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.erased_payloads WHERE id = $1)", event).Scan(&erased); err != nil {
		return false, fmt.Errorf("check whether event was erased: %w", err)
	}
	return erased, nil
}
