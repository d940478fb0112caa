package sagastore

import (
	"fmt"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/producer/outbox"
)

// rows holds a unit of work's pending writes, grouped by statement.
type rows struct {
	sagaInsert    table
	sagaUpdate    table
	stepInsert    table
	stepUpdate    table
	events        table
	requests      table
	calls         table
	offsets       table
	deadLetters   table
	cancelMarkers table

	// undoSeqs holds the value of undo_seq for each row of sagaUpdate, which ebb.saga_row lacks.
	undoSeqs []int64
	// deadLetterAggregates holds the value of aggregate_id for each row of deadLetters, which ebb.new_dead_letter lacks.
	deadLetterAggregates []string

	// restored is set by a recovery, which does not know when a saga reached its outcome, and may copy encrypted bodies.
	restored bool

	outboxSQL  string
	outboxArgs []any
	// positions holds the Kafka position of each new saga's event.
	positions map[saga.ID]Position
}

// rowsPool reuses row buffers across transactions. Regrowing them accounted for a sixth of all
// allocated bytes.
var rowsPool = sync.Pool{New: func() any { return new(rows) }}

// release returns r to the pool. It must not be used afterward.
func (r *rows) release() {
	*r = rows{
		sagaInsert: r.sagaInsert.empty(), sagaUpdate: r.sagaUpdate.empty(), stepInsert: r.stepInsert.empty(), stepUpdate: r.stepUpdate.empty(),
		events: r.events.empty(), requests: r.requests.empty(), calls: r.calls.empty(), offsets: r.offsets.empty(),
		deadLetters: r.deadLetters.empty(), cancelMarkers: r.cancelMarkers.empty(),
	}
	rowsPool.Put(r)
}

// Position is the position of a record in Kafka.
type Position struct {
	Topic     string
	Partition int32
	Offset    int64
}

// addSagaRow adds a row for s, whose event is at p. Its values are those of sagaRowColumns.
func addSagaRow(to *table, k Key, p Position, s *saga.Saga, marks delayMarks) {
	w := to.row(sagaRow)
	w.name(k.Type)
	w.name(k.ID)
	w.int64(k.hash())
	w.name(p.Topic)
	w.int32(p.Partition)
	w.int64(p.Offset)
	w.bool(s.Reopened())
	w.bool(s.LacksCall())
	w.bool(marks.asleep[s])
	sagaColumns.write(w, s)
}

// addStepRow adds a row for the step of s with the given index. Its values are those of stepRowColumns.
func addStepRow(to *table, k Key, s *saga.Saga, index int, marks delayMarks) {
	t := s.Steps[index]
	if s.Kind == saga.Create || t.Dir == saga.Undo { // always loaded, so they need no index entry
		k = Key{}
	}
	w := to.row(stepRow)
	w.uuid(s.ID)
	w.int16(int16(index))
	w.name(k.Type)
	w.name(k.ID)
	w.int64(s.Version)
	w.bool(marks.delayed[t])
	stepColumns.write(w, t)
}

// publish adds the outbox rows.
func (r *rows) publish(events []outbox.Event) error {
	if len(events) == 0 {
		return nil
	}
	sql, args, err := Outbox.Insert(events...)
	if err != nil {
		return fmt.Errorf("publish: %w", err)
	}
	r.outboxSQL = sql
	r.outboxArgs = args
	return nil
}

const (
	insertEvents = `INSERT INTO ebb.events (published_id, is_create, amount, currency, customer, search,
	id, type, aggregate_type, aggregate_id, aggregate_version, schema_id, payload, body, encrypted,
	traceparent, created_at, occurred_at, digest, reused_id, unversioned, topic_id, partition, unique_hash)
SELECT * FROM unnest($1::ebb.new_event[])
ON CONFLICT (id) DO NOTHING`

	insertRequests = `INSERT INTO ebb.requests (saga_id, destination, direction, since_epoch, spec_version, renewed_epoch, route, content)
SELECT * FROM unnest($1::ebb.new_request[])
ON CONFLICT (saga_id, destination, direction, since_epoch, spec_version, renewed_epoch) DO NOTHING`

	insertCalls = `INSERT INTO ebb.calls (saga_id, destination, direction, epoch, attempt, worker, sent, settled, fenced, outcome, status,
	response_header, response_body, error, started_at, duration_us, vendor_id, delivered, queried, identifiers, recorded_at)
SELECT *, CASE worker WHEN '` + recoveredWorker + `' THEN started_at ELSE clock_timestamp() END FROM unnest($1::ebb.new_call[])`

	upsertOffsets = `INSERT INTO ebb.offsets AS o (consumer_group, topic, topic_id, partition, next_offset)
SELECT * FROM unnest($1::ebb.new_offset[])
ON CONFLICT (consumer_group, topic, partition) DO UPDATE
	SET topic_id = excluded.topic_id, next_offset = excluded.next_offset, updated_at = clock_timestamp()
	WHERE o.topic_id <> excluded.topic_id OR o.next_offset < excluded.next_offset`

	insertDeadLetters = `INSERT INTO ebb.dead_letters
	(topic, partition, record_offset, reason, key, headers, value, record_time, topic_id, webhook, code,
		source, aggregate_value, event_type, retry_at, aggregate_id)
SELECT topic, partition, record_offset, reason, key, headers, value, record_time, topic_id, webhook, code,
	source, aggregate_value, event_type, clock_timestamp() + retry_after_us * interval '1 microsecond',
	convert_to(nullif(($2::text[])[ordinality], ''), 'UTF8')
FROM unnest($1::ebb.new_dead_letter[]) WITH ORDINALITY
ON CONFLICT DO NOTHING`

	upsertCancelMarkers = `INSERT INTO ebb.cancel_markers AS d (aggregate_type, aggregate_id, version, cancel_event, reason)
SELECT * FROM unnest($1::ebb.new_cancel_marker[])
ON CONFLICT (aggregate_type, aggregate_id) DO UPDATE
	SET version = excluded.version, cancel_event = excluded.cancel_event, reason = excluded.reason WHERE d.version < excluded.version`
)

var (
	// sagaRowColumns lists the attributes of ebb.saga_row. An update uses only the ID, reopened, lacks_call, asleep and
	// mutableSagaColumns.
	sagaRowColumns = `aggregate_type, aggregate_id, lock_key, topic, partition, record_offset, reopened, lacks_call, asleep, ` +
		sagaColumns.sql("%s")

	insertSagas = `INSERT INTO ebb.sagas (` + sagaRowColumns + `) SELECT * FROM unnest($1::ebb.saga_row[])`

	// A saga without a topic was started by a backfill, long after its event, so it has no latency. Nor has one that slept.
	updateSagas = `UPDATE ebb.sagas s SET ` + mutableSagaColumns.sql("%s = u.%s") + `,
	reopened = u.reopened, lacks_call = u.lacks_call, undo_seq = nullif(u.undo_seq, 0), updated_at = clock_timestamp(),
	asleep = u.asleep, woke_at = CASE WHEN s.asleep AND NOT u.asleep THEN clock_timestamp() ELSE s.woke_at END,
	outcome_at = CASE WHEN s.outcome_at IS NULL AND s.state <> u.state AND s.topic <> '' AND NOT $2::boolean
		AND NOT s.asleep AND s.woke_at IS NULL
		AND (u.state = 'COMPLETED' OR u.state = 'COMPENSATED' AND u.cause <> '') THEN clock_timestamp() ELSE s.outcome_at END
FROM unnest($1::ebb.saga_row[], $3::bigint[]) AS u (` + sagaRowColumns + `, undo_seq)
WHERE s.id = u.id`

	// stepRowColumns lists the attributes of ebb.step_row_2. An update leaves those that precede delayed unchanged.
	stepRowColumns = `saga_id, plan_position, queue_type, queue_id, queue_version, delayed, ` + stepColumns.sql("%s")

	insertSteps = `INSERT INTO ebb.steps (` + stepRowColumns + `) SELECT * FROM unnest($1::ebb.step_row_2[])`

	updateSteps = `UPDATE ebb.steps t SET ` + mutableStepColumns.sql("%s = u.%s") + `, delayed = u.delayed, updated_at = clock_timestamp(),
	sent_epoch = CASE WHEN u.state = 'CALLING' AND NOT u.looking_up THEN u.epoch ELSE t.sent_epoch END
FROM unnest($1::ebb.step_row_2[]) AS u
WHERE t.saga_id = u.saga_id AND t.destination = u.destination AND t.direction = u.direction`
)

// queue adds a statement for each nonempty table. Sagas are written before their steps.
func (r *rows) queue(b *pgx.Batch) {
	for _, w := range []struct {
		sql  string
		rows *table
	}{
		{insertEvents, &r.events}, {insertSagas, &r.sagaInsert}, {updateSagas, &r.sagaUpdate}, {insertSteps, &r.stepInsert},
		{updateSteps, &r.stepUpdate}, {insertRequests, &r.requests}, {insertCalls, &r.calls}, {upsertCancelMarkers, &r.cancelMarkers},
		{insertDeadLetters, &r.deadLetters}, {upsertOffsets, &r.offsets},
	} {
		switch {
		case w.rows.n == 0:
		case w.rows == &r.sagaUpdate:
			b.Queue(w.sql, w.rows, r.restored, r.undoSeqs)
		case w.rows == &r.deadLetters:
			b.Queue(w.sql, w.rows, r.deadLetterAggregates)
		default:
			b.Queue(w.sql, w.rows)
		}
	}
	if r.outboxSQL != "" {
		b.Queue(r.outboxSQL, r.outboxArgs...)
	}
}
