package sagastore

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/internal/saga"
)

// EntryKind is the event type of a journal entry.
type EntryKind string

// The kinds of journal entries. Most are written by the triggers of migrations/0002_journal.sql.
const (
	SourceRegistered      EntryKind = "SourceRegistered"
	DestinationRegistered EntryKind = "DestinationRegistered"
	DestinationPaused     EntryKind = "DestinationPaused"
	DestinationResumed    EntryKind = "DestinationResumed"
	HoldChanged           EntryKind = "HoldChanged"
	ConditionsChosen      EntryKind = "ConditionsChosen"
	DeadLetterClosed      EntryKind = "DeadLetterClosed"
	OperationChanged      EntryKind = "OperationChanged"
	ActionRecorded        EntryKind = "ActionRecorded"
	SessionRevoked        EntryKind = "SessionRevoked"
	GapChanged            EntryKind = "GapChanged"
	// SagaCheckpoint holds the complete state of a saga, and acts as a newer backup of it.
	SagaCheckpoint EntryKind = "SagaCheckpoint"
	// HeldEventsDecided holds a HeldDecision.
	HeldEventsDecided EntryKind = "HeldEventsDecided"
	// AggregateErased holds an Erasure.
	AggregateErased EntryKind = "AggregateErased"
	// RowsDeclined holds keys of ebb.declined_rows.
	RowsDeclined EntryKind = "RowsDeclined"
)

// PrecedesEvents reports whether entries of the kind decide which calls an event causes. A recovery must apply them before it
// ingests the lost events.
func (k EntryKind) PrecedesEvents() bool {
	return k == SourceRegistered || k == DestinationRegistered || k == RowsDeclined
}

// Entry is a journal entry: a change that cannot be derived from source, step and saga events.
type Entry struct {
	ID   saga.ID   `json:"-"`
	Kind EntryKind `json:"-"`
	// Seq orders the entries of a subject. It comes from the sequence ebb.completion.
	Seq int64 `json:"seq"`
	// Subject identifies what changed, for example "billing version 2".
	Subject string `json:"subject"`
	// Data holds the changed rows, or nil if they were too large to publish. A checkpoint that spans several entries gets
	// its Data from [Compact].
	Data *json.RawMessage `json:"data"`

	// part is set if the entry holds only a part of a checkpoint.
	part *checkpointPart
}

// ParseEntry decodes the value of a journal record with the given ID and event type.
func ParseEntry(id saga.ID, eventType string, value []byte) (Entry, error) {
	e := Entry{ID: id, Kind: EntryKind(eventType)}
	if err := json.Unmarshal(value, &e); err != nil {
		return e, err
	}
	switch {
	case e.Data == nil:
		return e, nil
	case e.Kind == SagaCheckpoint:
		return parseCheckpoint(e)
	}
	return renameRedriven(e)
}

// CheckpointedSaga returns the ID of the saga that the entry restores, or false if it restores none.
func (e Entry) CheckpointedSaga() (saga.ID, bool) {
	if e.Kind != SagaCheckpoint || e.Data == nil {
		return saga.ID{}, false
	}
	var checkpoint struct{ Saga struct{ ID uuid.UUID } }
	err := json.Unmarshal(*e.Data, &checkpoint)
	return saga.ID(checkpoint.Saga.ID), err == nil
}

// Compact sorts entries into apply order and drops superseded saga, operation and gap states and
// lifted pauses. It replaces the parts of a checkpoint with one entry.
func Compact(entries []Entry) []Entry {
	entries = slices.SortedFunc(slices.Values(entries), func(x, y Entry) int { return cmp.Compare(x.Seq, y.Seq) })
	joinCheckpoints(entries)
	latest := map[EntryKind]map[string]int64{SagaCheckpoint: {}, OperationChanged: {}, GapChanged: {}, DestinationPaused: {}}
	for _, e := range entries {
		if e.Kind == DestinationResumed {
			latest[DestinationPaused][e.Subject] = e.Seq
		}
		if bySubject := latest[e.Kind]; bySubject != nil {
			bySubject[e.Subject] = e.Seq
		}
	}
	return slices.DeleteFunc(entries, func(e Entry) bool { return e.Seq < latest[e.Kind][e.Subject] })
}

// UnrestorableError reports why a journal entry cannot be applied. Retrying does not help.
type UnrestorableError struct{ Reason string }

func (e *UnrestorableError) Error() string { return e.Reason }

// restorer applies one kind of entry. Every statement takes the entry's data as $1. A placeholder such as {{steps}} stands
// for a row of that table with the defaults of its columns, so that an entry can lack the columns that were added later.
type restorer struct {
	apply []string
	// verify is optional and runs last. If it returns a row, the entry is rolled back for that
	// reason.
	verify string
}

var restorers = map[EntryKind]restorer{
	SourceRegistered: {
		apply: []string{`INSERT INTO ebb.sources SELECT * FROM jsonb_populate_record({{sources}}, $1) j
			WHERE j.version = 1 + (SELECT count(*) FROM ebb.sources WHERE aggregate = j.aggregate)`},
		verify: `SELECT 'the previous version is missing, or this version number was registered again after the restore'
			FROM jsonb_populate_record({{sources}}, $1) j
			WHERE NOT EXISTS (SELECT FROM ebb.sources s WHERE (s.aggregate, s.version, s.spec) = (j.aggregate, j.version, j.spec))`,
	},
	DestinationRegistered: {
		apply: []string{`INSERT INTO ebb.destinations SELECT * FROM jsonb_populate_record({{destinations}}, $1) j
			WHERE j.version = 1 + (SELECT count(*) FROM ebb.destinations WHERE name = j.name)`},
		verify: `SELECT 'the previous version is missing, or this version number was registered again after the restore'
			FROM jsonb_populate_record({{destinations}}, $1) j WHERE NOT EXISTS (SELECT FROM ebb.destinations d WHERE d = j)`,
	},
	// A pause that was set after the restore is never shortened or lifted: the longer pause wins.
	DestinationPaused: {apply: []string{
		`INSERT INTO ebb.paused_destinations AS p SELECT * FROM jsonb_populate_record({{paused_destinations}}, $1)
			ON CONFLICT (name) DO UPDATE SET who = excluded.who, reason = excluded.reason, until = excluded.until
			WHERE coalesce(excluded.until, 'infinity') > p.until`,
	}},
	DestinationResumed: {apply: []string{
		`DELETE FROM ebb.paused_destinations p USING jsonb_populate_record({{paused_destinations}}, $1) j
			WHERE (p.name, p.paused_at) = (j.name, j.paused_at)`,
	}},
	HoldChanged: {apply: []string{
		`DELETE FROM ebb.compensation_holds WHERE destination = $1::jsonb ->> 'destination'`,
		`INSERT INTO ebb.compensation_holds SELECT * FROM jsonb_populate_record({{compensation_holds}}, $1)`,
	}},
	ConditionsChosen: {
		apply: []string{
			`INSERT INTO ebb.condition_choices SELECT * FROM jsonb_populate_record({{condition_choices}}, $1) ON CONFLICT DO NOTHING`,
		},
		verify: `SELECT 'an operator has made the opposite choice after the restore' FROM jsonb_populate_record({{condition_choices}}, $1) j
			JOIN ebb.condition_choices c USING (applied_at) WHERE c.conditions <> j.conditions`,
	},
	RowsDeclined: {apply: []string{insertDeclinedSQL}},
	SessionRevoked: {apply: []string{
		`INSERT INTO ebb.revoked_sessions SELECT * FROM jsonb_populate_record({{revoked_sessions}}, $1) ON CONFLICT DO NOTHING`,
	}},
	// If the same gap was found again after the restore, the two are merged.
	GapChanged: {apply: []string{
		`UPDATE ebb.gaps g SET (revision, reason, period, aggregates, lost, resolution, closed_at)
				= (j.revision, j.reason, range_merge(g.period, j.period), j.aggregates, j.lost, j.resolution, j.closed_at)
			FROM jsonb_populate_record({{gaps}}, $1) j WHERE g.id = j.id AND g.resolution IS NULL AND g.revision <= j.revision
				AND (j.resolution IS NULL OR j.period @> g.period)`,
		`INSERT INTO ebb.gaps AS g SELECT * FROM jsonb_populate_record({{gaps}}, $1) j
			WHERE NOT EXISTS (SELECT FROM ebb.gaps WHERE id = j.id)
			ON CONFLICT (source, cause, key) WHERE resolution IS NULL
			DO UPDATE SET revision = g.revision + 1, period = range_merge(g.period, excluded.period)`,
	}},
	// If the record has not been read again yet, a row without content keeps it from reopening.
	// An unmatched cancel is identified by its aggregate, because it may have been published again.
	// A retried event that no file mentioned does reopen, because its saga was lost; see holdOrAdmit.
	DeadLetterClosed: {apply: []string{
		`INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers, record_time, resolution, created_at, digest,
				topic_id, cancel_source, cancel_limit)
			SELECT topic, partition, record_offset, reason, '[]', record_time, resolution, created_at, digest,
				topic_id, cancel_source, cancel_limit
			FROM jsonb_populate_record({{dead_letters}}, $1) WHERE cancel_source <> ''
			ON CONFLICT (cancel_source, digest) WHERE cancel_source <> '' DO UPDATE SET resolution = excluded.resolution`,
		`INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers, record_time, resolution, created_at, digest,
				topic_id)
			SELECT topic, partition, record_offset, reason, '[]', record_time, resolution, created_at, digest, topic_id
			FROM jsonb_populate_record({{dead_letters}}, $1) WHERE cancel_source = '' AND (code, resolution) <> ('unmentioned', 'retried')
			ON CONFLICT (topic, partition, record_offset, coalesce(digest, sha256(headers || coalesce(key, '') || coalesce(value, ''))))
				WHERE cancel_source = ''
			DO UPDATE SET resolution = excluded.resolution, digest = CASE WHEN excluded.resolution = 'erased' THEN excluded.digest
				ELSE dead_letters.digest END`,
		`UPDATE ebb.dead_letters d SET key = NULL, headers = '[]', value = NULL FROM jsonb_populate_record({{dead_letters}}, $1) j
			WHERE (d.topic, d.partition, d.record_offset, d.resolution) = (j.topic, j.partition, j.record_offset, 'erased')`,
	}},
	OperationChanged: {
		apply: []string{
			`SELECT setval('ebb.operations_id_seq', greatest(last_value, ($1::jsonb ->> 'id')::bigint)) FROM ebb.operations_id_seq`,
			`UPDATE ebb.operations o SET state = j.state, gave_up = j.gave_up, note = 'state restored by ebb recover', revision = revision + 1
				FROM ` + operationEntry + ` WHERE ` + sameOperation + ` AND o.state NOT IN (j.state, 'STOPPED')`,
			`UPDATE ebb.operation_items i SET state = 'SKIPPED', reason = 'released or skipped before the database was restored'
				FROM ebb.operations o, ` + operationEntry + `
				WHERE ` + sameOperation + ` AND NOT j.pending AND i.operation = o.id AND i.state = 'PENDING'`,
		},
		verify: `SELECT 'it started after the backup and was unfinished; start a new operation for the remaining items'
			FROM ` + operationEntry + `
			WHERE j.pending AND j.state IN ('RUNNING', 'PAUSED') AND NOT EXISTS (SELECT FROM ebb.operations o WHERE ` + sameOperation + `)`,
	},
	ActionRecorded: {apply: []string{
		`INSERT INTO ebb.operator_actions (at, who, action, target, reason)
			SELECT at, who, action, target, reason FROM jsonb_populate_record({{operator_actions}}, $1) j
			WHERE NOT EXISTS (SELECT FROM ebb.operator_actions a WHERE (a.target, a.action, a.at) = (j.target, j.action, j.at))`,
	}},
	SagaCheckpoint: {
		apply: []string{
			`SELECT pg_advisory_xact_lock(($1::jsonb #>> '{saga,lock_key}')::bigint)`,
			`DELETE FROM ebb.sagas WHERE id = ($1::jsonb #>> '{saga,id}')::uuid`,
			`INSERT INTO ebb.sagas SELECT * FROM jsonb_populate_record({{sagas}}, $1::jsonb -> 'saga')`,
			// A step must not return to EXPECTED, because its consumer will not reread the event.
			`DELETE FROM ebb.steps t USING ` + checkpointRows("steps") + `
				WHERE (t.saga_id, t.destination, t.direction) = (j.saga_id, j.destination, j.direction) AND j.state <> 'EXPECTED'`,
			`INSERT INTO ebb.steps SELECT * FROM ` + checkpointRows("steps") + ` ON CONFLICT DO NOTHING`,
			markSkippedByConditionSQL,
			`INSERT INTO ebb.events SELECT * FROM ` + checkpointRows("events") + ` ON CONFLICT DO NOTHING`,
			`UPDATE ebb.events SET is_create = NOT is_create
				WHERE id = ($1::jsonb #>> '{saga,id}')::uuid AND is_create <> ($1::jsonb #>> '{saga,kind}' = 'create')`,
			`INSERT INTO ebb.requests SELECT * FROM ` + checkpointRows("requests") + ` ON CONFLICT DO NOTHING`,
			`INSERT INTO ebb.calls SELECT * FROM ` + checkpointRows("calls") + ` WHERE NOT EXISTS (SELECT FROM ebb.calls c
				WHERE (c.saga_id, c.destination, c.direction, c.epoch, c.outcome) = (j.saga_id, j.destination, j.direction, j.epoch, j.outcome)
					AND (c.delivered, c.vendor_id) IS NOT DISTINCT FROM (j.delivered, j.vendor_id)
					AND (NOT j.delivered OR c.response_body IS NOT DISTINCT FROM j.response_body))`,
		},
		verify: `SELECT format('%s version %s is not registered', destination, spec_version) FROM ` + checkpointRows("steps") + `
				WHERE NOT EXISTS (SELECT FROM ebb.destinations d WHERE (d.name, d.version) = (j.destination, j.spec_version))
			UNION ALL SELECT 'the event that started the saga is missing'
				WHERE NOT EXISTS (SELECT FROM ebb.events WHERE id = ($1::jsonb #>> '{saga,id}')::uuid)`,
	},
}

const (
	operationEntry = `jsonb_to_record($1) AS j (id bigint, created_at timestamptz, state text, gave_up boolean, pending boolean)`
	sameOperation  = `(o.id, o.created_at) = (j.id, j.created_at)`
)

// checkpointRows returns a FROM item named j with the rows of a table in a checkpoint.
func checkpointRows(table string) string {
	return fmt.Sprintf("jsonb_populate_recordset({{%s}}, $1::jsonb -> '%[1]s') j", table)
}

// RestoreEntry applies a lost journal entry at most once. Apply an entry that [EntryKind.PrecedesEvents] before
// lost events are ingested, and all others between that and [Restorer.Restore]. It returns an
// *UnrestorableError, and changes no row, if the entry cannot be applied.
func (rs *Restorer) RestoreEntry(ctx context.Context, e Entry) error {
	r, known := restorers[e.Kind]
	switch {
	case e.Kind == HeldEventsDecided && e.Data != nil:
		return rs.deadLetters.restoreHeldDecision(ctx, *e.Data)
	case e.Kind == AggregateErased:
		return rs.restoreErasure(ctx, e)
	case !known:
		return &UnrestorableError{"unknown entry type"}
	case e.Data == nil && e.part != nil:
		return &UnrestorableError{"a part of the checkpoint is missing or damaged"}
	case e.Data == nil:
		return &UnrestorableError{"change was too large to publish"}
	}
	defaults, err := rs.defaultRows.load(ctx, rs.pool)
	if err != nil {
		return err
	}
	err = pgx.BeginFunc(ctx, rs.pool, func(tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, "INSERT INTO ebb.restored_entries (id) VALUES ($1) ON CONFLICT DO NOTHING", [16]byte(e.ID))
		if err != nil {
			return err
		}
		if tag.RowsAffected() == 0 {
			return nil
		}
		return r.run(ctx, tx, defaults, string(*e.Data))
	})
	// SQLSTATE classes 22 and 23 are invalid data and constraint violations.
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok && (strings.HasPrefix(pg.Code, "22") || strings.HasPrefix(pg.Code, "23")) {
		return &UnrestorableError{"invalid data: " + pg.Message}
	}
	return err
}

func (r restorer) run(ctx context.Context, tx pgx.Tx, defaults *strings.Replacer, data string) error {
	b := &pgx.Batch{}
	b.Queue("SET LOCAL ebb.restoring = on")       // Kafka already has the entry
	b.Queue("SET LOCAL synchronous_commit = off") // the commit that finishes the recovery flushes the WAL
	for _, sql := range r.apply {
		b.Queue(defaults.Replace(sql), data)
	}
	var reasons []string
	if r.verify != "" {
		b.Queue(defaults.Replace(r.verify), data).Query(func(rows pgx.Rows) (err error) {
			reasons, err = pgx.CollectRows(rows, pgx.RowTo[string])
			return err
		})
	}
	if err := tx.SendBatch(ctx, b).Close(); err != nil {
		return err
	}
	if len(reasons) == 0 {
		return nil
	}
	return &UnrestorableError{strings.Join(reasons, "; ")}
}

// restoreErasure repeats an erasure after a database restore. It does not check that the sagas have finished,
// because their restored state may be stale. It is idempotent. No service may be running.
func (rs *Restorer) restoreErasure(ctx context.Context, entry Entry) error {
	var e Erasure
	if entry.Data == nil || json.Unmarshal(*entry.Data, &e) != nil {
		return &UnrestorableError{"the entry is incomplete; run ebb admin erase again"}
	}
	return pgx.BeginFunc(ctx, rs.pool, func(tx pgx.Tx) error {
		var customer string
		err := tx.QueryRow(ctx, "SELECT coalesce(min(customer), '') FROM ebb.events WHERE id = ANY ($1) AND NOT encrypted", e.Events).
			Scan(&customer)
		if err != nil {
			return err
		}
		b := &pgx.Batch{}
		if customer != "" {
			QueueEraseMentions(b, customer)
		}
		QueueErase(b, e)
		return tx.SendBatch(ctx, b).Close()
	})
}
