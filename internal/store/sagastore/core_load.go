package sagastore

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/saga"
)

// loadScope specifies which of an aggregate's sagas a transition requires, in addition to those
// that are always loaded.
type loadScope struct {
	key Key
	// saga is the target of the transition, or zero if there is none.
	saga saga.ID
	// from requests all sagas of this version and later.
	from int64
	// claimedAt narrows from to the latest of those sagas that has been sent to this destination.
	claimedAt string
}

// Sentinel values for loadScope.from.
const (
	wholeHistory = 0
	noHistory    = math.MaxInt64

	noHistoryText = "9223372036854775807"
)

// scopeForSaga returns the scope of a transition that targets one saga.
func scopeForSaga(k Key, id saga.ID) loadScope { return loadScope{key: k, saga: id, from: noHistory} }

// load holds the raw results of a unit of work's load statements.
type load struct {
	now           pgtype.Timestamptz
	seq           int64
	revision      int64
	paused        []string
	backlogged    []string
	hasRechecks   bool        // in any aggregate
	rows          []loadedRow // unordered; sorting here is cheaper than sorting 50-column rows in PostgreSQL
	sagas         map[saga.ID]loadedRow
	cancelMarkers []loadedCancelMarker
	// few tracks the sagas returned for each aggregate that was queried with a limit.
	few map[Key]map[saga.ID]bool
	// current is the row that collect is decoding. As a local variable, it would be allocated for each row.
	current record
}

// loadedRow is one step with its saga.
type loadedRow struct {
	key      Key
	saga     *saga.Saga
	step     *saga.Step
	position int16 // index of the step in its saga
	// delayed and asleep are the delayMarks of the step and the saga.
	delayed, asleep bool
	undoSeq         int64 // the saga's place in the undo queue, or zero
}

type loadedCancelMarker struct {
	key     Key
	version int64
	reason  string
}

// longHistory is the maximum number of sagas for which an aggregate is loaded in full, with one
// index scan. For longer histories, only the required sagas are loaded.
const longHistory = 6

const (
	nowSQL = `SELECT clock_timestamp(), nextval('ebb.completion'), ` + settingSQL
	// snapshotSQL is nowSQL for read-only loads. It needs no sequence number, because dry runs
	// load all earlier successes.
	snapshotSQL = `SELECT clock_timestamp(), 0::bigint, ` + settingSQL
	settingSQL  = revisionSQL + `, ARRAY(SELECT name FROM ebb.paused_destinations),
	ARRAY(SELECT destination FROM ebb.backpressure WHERE until > statement_timestamp()), EXISTS (SELECT FROM ebb.rechecks)`

	// activeCondition matches the index sagas_active.
	activeCondition = `(state IN ('RUNNING', 'FAILING', 'COMPENSATING') OR attention <> '' OR reopened
	OR (kind = 'create' AND state = 'COMPENSATED'))`

	// queuedCondition matches the index steps_queue.
	queuedCondition = `queue_type <> '' AND state IN ('EXPECTED', 'WAITING', 'READY', 'CALLING', 'RESOLVING', 'PARKED')
		AND NOT superseded AND NOT set_aside`

	cancelMarkersSQL = `SELECT d.aggregate_type, d.aggregate_id, d.version, d.reason
FROM unnest($1::text[], $2::text[]) AS k (t, i)
JOIN ebb.cancel_markers d ON d.aggregate_type = k.t AND d.aggregate_id = k.i`
)

var (
	// loadedColumns is what load.collect reads.
	loadedColumns = `s.aggregate_type, s.aggregate_id, ` + sagaColumns.sql("s.%s") + `, ` + stepColumns.sql("t.%s") +
		`, t.plan_position, t.delayed, s.asleep, coalesce(s.undo_seq, 0)`

	// fullLoadSQL selects each aggregate's latest longHistory+1 sagas.
	fullLoadSQL = `SELECT ` + loadedColumns + `
FROM unnest($1::text[], $2::text[]) AS k (t, i)
CROSS JOIN LATERAL (
	SELECT * FROM ebb.sagas s WHERE s.aggregate_type = k.t AND s.aggregate_id = k.i ORDER BY s.aggregate_version DESC LIMIT $3
) AS s
JOIN ebb.steps t ON t.saga_id = s.id`

	// partialLoadSQL selects the part of a long history that saga.Aggregate.Sagas requires. Each
	// part is materialized separately to keep the planner from scanning entire histories. Ranges
	// of states skip the long queues of COMPENSATING and RUNNING sagas, which a list of states does not
	// ensure. OFFSET 0 forces one lookup per aggregate.
	//
	// It takes two sagas from each queue besides the targets, because a transaction that claims the
	// step it has just unblocked may skip that step, which unblocks the next. Sagas that
	// are loaded anyway do not count, because a step that is undone later stays in its queue and blocks nothing.
	partialLoadSQL = `WITH k AS MATERIALIZED (
	SELECT * FROM unnest($1::text[], $2::text[], $3::bigint[]) AS k (t, i, v)
), concerned AS MATERIALIZED (
	SELECT s.id, s.aggregate_type, s.aggregate_id, s.kind FROM k CROSS JOIN LATERAL (
		SELECT * FROM ebb.sagas WHERE (aggregate_type, aggregate_id) = (k.t, k.i) AND state < 'COMPENSATING' AND ` + activeCondition + `
		UNION ALL
		SELECT * FROM ebb.sagas WHERE (aggregate_type, aggregate_id) = (k.t, k.i) AND state = 'COMPENSATING' AND undo_seq IS NULL
		UNION ALL
		(SELECT * FROM ebb.sagas WHERE (aggregate_type, aggregate_id) = (k.t, k.i) AND state = 'COMPENSATING' AND undo_seq IS NOT NULL
			ORDER BY undo_seq DESC LIMIT ` + strconv.Itoa(undoQueueHead) + `)
		UNION ALL
		SELECT * FROM ebb.sagas WHERE (aggregate_type, aggregate_id) = (k.t, k.i) AND state > 'COMPENSATING' AND state < 'RUNNING'
			AND ` + activeCondition + `
		UNION ALL
		SELECT * FROM ebb.sagas WHERE (aggregate_type, aggregate_id) = (k.t, k.i) AND state = 'RUNNING' AND kind = 'create'
	) AS s
), recreated AS MATERIALIZED (
	SELECT aggregate_type, aggregate_id FROM concerned WHERE kind = 'create'
	UNION
	SELECT t, i FROM k WHERE v < ` + noHistoryText + `
	UNION
	SELECT m.aggregate_type, m.aggregate_id FROM k JOIN ebb.cancel_markers m ON m.aggregate_type = k.t AND m.aggregate_id = k.i
), chosen AS MATERIALIZED (
	SELECT id FROM concerned
	UNION
	SELECT id FROM unnest($4::uuid[]) AS id
	UNION
	SELECT s.id FROM k CROSS JOIN LATERAL (
		SELECT id FROM ebb.sagas WHERE (aggregate_type, aggregate_id) = (k.t, k.i) AND (lacks_call OR outlives_create) OFFSET 0
	) AS s
	UNION
	SELECT disputed.saga_id FROM k CROSS JOIN LATERAL (
		SELECT saga_id FROM ebb.steps WHERE queue_id = k.i AND queue_type = k.t AND conflict = 'open' OFFSET 0
	) AS disputed
	UNION
	SELECT head.saga_id FROM k
	CROSS JOIN LATERAL (SELECT DISTINCT name FROM ebb.destinations WHERE aggregate = k.t) AS d
	CROSS JOIN LATERAL (
		SELECT saga_id FROM ebb.steps WHERE queue_id = k.i AND destination = d.name AND queue_type = k.t AND ` + queuedCondition + `
			AND saga_id <> ALL ($4::uuid[]) AND saga_id NOT IN (SELECT id FROM concerned)
		ORDER BY queue_version, saga_id LIMIT 2
	) AS head
	UNION
	SELECT later.id FROM unnest($5::text[], $6::text[], $7::bigint[], $8::text[]) AS r (t, i, v, destination) CROSS JOIN LATERAL (
		SELECT id FROM ebb.sagas s WHERE aggregate_type = r.t AND aggregate_id = r.i AND aggregate_version >= r.v AND (
			SELECT epoch > 0 OR state = 'SUCCEEDED' FROM ebb.steps WHERE saga_id = s.id AND destination = r.destination AND direction = 'do')
		ORDER BY aggregate_version DESC, id DESC LIMIT 1
	) AS later
	UNION
	SELECT s.id FROM k JOIN ebb.sagas s ON s.aggregate_type = k.t AND s.aggregate_id = k.i AND s.aggregate_version >= k.v
	WHERE k.v < ` + noHistoryText + `
	UNION
	` + redoneSagasSQL + `
	UNION
	SELECT s.id FROM recreated r CROSS JOIN LATERAL (
		SELECT id FROM ebb.sagas WHERE (aggregate_type, aggregate_id) = (r.aggregate_type, r.aggregate_id)
			AND state = 'COMPLETED' AND kind = 'create' OFFSET 0
	) AS s
) ` + selectChosenSQL
)

// queueLoad queues the statements that load the unit's aggregates. Histories known to be long are
// loaded partially, and the rest in full.
func (u *unitOfWork) queueLoad(b *pgx.Batch, now string) *load {
	l := &load{few: map[Key]map[saga.ID]bool{}, sagas: map[saga.ID]loadedRow{}}
	b.Queue(now).QueryRow(func(row pgx.Row) error {
		return row.Scan(&l.now, &l.seq, &l.revision, &l.paused, &l.backlogged, &l.hasRechecks)
	})
	if len(u.keys) == 0 {
		return l
	}
	var few, long []Key
	for _, k := range u.keys {
		if u.store.histories.long(k) {
			long = append(long, k)
		} else {
			few = append(few, k)
			l.few[k] = map[saga.ID]bool{}
		}
	}
	if len(few) > 0 {
		types, ids := columnsOf(few)
		b.Queue(fullLoadSQL, types, ids, u.store.histories.whole+1).Query(l.collect)
	}
	u.queuePartialLoad(b, l, long)
	types, ids := columnsOf(u.keys)
	b.Queue(cancelMarkersSQL, types, ids).Query(func(rows pgx.Rows) (err error) {
		l.cancelMarkers, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (t loadedCancelMarker, err error) {
			return t, row.Scan(&t.key.Type, &t.key.ID, &t.version, &t.reason)
		})
		return err
	})
	return l
}

// queuePartialLoad queues the statement that partially loads long histories.
func (u *unitOfWork) queuePartialLoad(b *pgx.Batch, l *load, keys []Key) {
	if len(keys) == 0 {
		return
	}
	types, ids := columnsOf(keys)
	from := make([]int64, len(keys))
	targets := []pgtype.UUID{} // not null, which would match no queue head
	var readers readerScopes
	for i, k := range keys {
		from[i] = noHistory
		earliest := map[string]int64{}
		for _, n := range u.needs[k] {
			if n.claimedAt == "" {
				from[i] = min(from[i], n.from)
			} else {
				u.lowerEarliest(earliest, n)
			}
			if !n.saga.IsZero() {
				targets = append(targets, pgtype.UUID{Bytes: n.saga, Valid: true})
			}
		}
		readers.add(k, earliest)
		u.loadedFrom[k] = from[i]
	}
	b.Queue(partialLoadSQL, types, ids, from, targets, readers.types, readers.ids, readers.from, readers.destinations).Query(l.collect)
}

// lowerEarliest records the version from which a scope with claimedAt needs the sagas, under each name
// of that destination.
func (u *unitOfWork) lowerEarliest(earliest map[string]int64, scope loadScope) {
	for _, name := range u.store.catalog.namesAcrossRenames(scope.claimedAt) {
		if v, known := earliest[name]; !known || scope.from < v {
			earliest[name] = scope.from
		}
	}
}

// readerScopes holds the scopes with claimedAt as columns.
type readerScopes struct {
	types, ids, destinations []string
	from                     []int64
}

func (r *readerScopes) add(k Key, earliest map[string]int64) {
	for dest, v := range earliest {
		r.types = append(r.types, k.Type)
		r.ids = append(r.ids, k.ID)
		r.destinations = append(r.destinations, dest)
		r.from = append(r.from, v)
	}
}

func columnsOf(keys []Key) (types, ids []string) {
	types = make([]string, len(keys))
	ids = make([]string, len(keys))
	for i, k := range keys {
		types[i] = k.Type
		ids[i] = k.ID
	}
	return types, ids
}

// takeLongHistories removes aggregates with long histories from l, caches them as long, and returns
// their keys.
func (u *unitOfWork) takeLongHistories(l *load) []Key {
	var out []Key
	for k, sagas := range l.few {
		if len(sagas) > u.store.histories.whole {
			out = append(out, k)
			u.store.histories.add(k)
		}
	}
	if len(out) > 0 {
		l.rows = slices.DeleteFunc(l.rows, func(r loadedRow) bool { return len(l.few[r.key]) > u.store.histories.whole })
	}
	return out
}

// finish loads any additional data that the first query showed to be needed, then assembles the
// aggregates.
func (u *unitOfWork) finish(ctx context.Context, l *load) error {
	if long := u.takeLongHistories(l); len(long) > 0 {
		b := &pgx.Batch{}
		u.queuePartialLoad(b, l, long)
		if err := u.tx.SendBatch(ctx, b).Close(); err != nil {
			return fmt.Errorf("load long histories: %w", err)
		}
	}
	if cached := u.store.catalog.at(); l.revision > cached {
		if err := u.store.catalog.refresh(ctx, u.tx, cached); err != nil {
			return err
		}
	}
	u.assemble(l)
	if l.hasRechecks { // most transactions save this round trip
		if err := u.loadRechecks(ctx); err != nil {
			return err
		}
	}
	u.env.Reported = u.conflictReports(ctx)
	u.env.OnHold = u.holdCheck(ctx)
	for _, k := range u.keys {
		if err := u.loadRestIfNeeded(ctx, k); err != nil {
			return err
		}
		if err := u.boundUndoQueue(ctx, k); err != nil {
			return err
		}
	}
	return nil
}

// collect reads joined saga and step rows. Each saga is decoded once and shared by its rows.
func (l *load) collect(rows pgx.Rows) error {
	for first := true; rows.Next(); first = false {
		if first { // a failed query has no fields
			if err := requireBinaryFormat(rows.FieldDescriptions()); err != nil {
				return err
			}
		}
		in := &l.current
		*in = record{values: rows.RawValues()}
		id := saga.ID(in.values[keyColumns]) // the first of sagaColumns
		row, known := l.sagas[id]
		if !known {
			row.key = Key{Type: in.text(), ID: in.text()}
			row.saga = sagaColumns.read(in)
			l.sagas[id] = row
			if seen := l.few[row.key]; seen != nil {
				seen[id] = true
			}
		}
		in.at = keyColumns + len(sagaColumns)
		row.step = stepColumns.read(in)
		row.position = in.int16()
		row.delayed = in.bool()
		row.asleep = in.bool()
		row.undoSeq = in.int64()
		if in.err != nil {
			return fmt.Errorf("saga %s: %w", id, in.err)
		}
		l.rows = append(l.rows, row)
	}
	return rows.Err()
}

// keyColumns is the number of columns that precede sagaColumns in loadedColumns.
const keyColumns = 2

// assemble builds the environment and the aggregates from the results of the load statements.
func (u *unitOfWork) assemble(l *load) {
	u.env = saga.Env{
		Now: saga.At(l.now.Time), Jitter: u.store.jitter, Paused: func(dest string) bool { return u.paused[dest] },
		Backlogged: func(dest string) bool { return slices.Contains(l.backlogged, dest) },
	}
	u.revision = l.revision
	for _, name := range l.paused {
		u.paused[name] = true
	}
	for _, row := range l.cancelMarkers {
		agg := u.aggs[row.key].agg
		agg.CancelLimit = row.version
		agg.CancelReason = cmp.Or(row.reason, plainCancelReason)
	}
	for k, a := range u.aggs {
		a.agg.SeqBase = l.seq
		a.agg.Policy = u.store.catalog.policyOf(k.Type)
	}
	u.attach(l.rows)
}

// attach adds the sagas in rows to their aggregates, with the rules of each step's version, and keeps a
// snapshot for diffing.
func (u *unitOfWork) attach(rows []loadedRow) {
	u.store.loadedRows.Add(int64(len(rows)))
	slices.SortFunc(rows, func(x, y loadedRow) int { return int(x.position) - int(y.position) })
	var added []loadedRow
	for _, row := range rows {
		owner := u.aggs[row.key]
		if owner == nil {
			continue // the saga was requested by ID and belongs to another aggregate
		}
		if len(row.saga.Steps) == 0 {
			owner.agg.Sagas = append(owner.agg.Sagas, row.saga)
			added = append(added, row)
		}
		if v := u.store.catalog.find(row.step.Dest, row.step.SpecVersion); v != nil {
			row.step.Rules = &v.Rules
		} else {
			owner.err = fmt.Errorf("saga %s: %w", row.saga.ID, unknownVersion(row.step.Dest, row.step.SpecVersion))
		}
		row.saga.Steps = append(row.saga.Steps, row.step)
		owner.marks.add(row)
	}
	for _, row := range added {
		was := snapshotOf(row.saga)
		was.undoSeq = row.undoSeq
		u.aggs[row.key].sagas[row.saga.ID] = was
	}
	for _, a := range u.aggs {
		a.agg.Sort()
	}
}

func snapshotOf(s *saga.Saga) sagaSnapshot {
	head := *s
	head.Steps = nil
	img := sagaSnapshot{head: &head, steps: make([]saga.Step, len(s.Steps)), reopened: s.Reopened(), lacksCall: s.LacksCall()}
	for i, t := range s.Steps {
		img.steps[i] = *t
	}
	return img
}

// longHistories caches which aggregates have long histories, so that the right query is used first.
// A cache miss costs a round trip.
type longHistories struct {
	// whole is the maximum number of sagas for which an aggregate is loaded in full.
	whole int

	mu   sync.Mutex
	keys map[Key]struct{}
}

const maxHistories = 100_000

func newHistories() *longHistories {
	return &longHistories{whole: longHistory, keys: map[Key]struct{}{}}
}

func (h *longHistories) long(k Key) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, known := h.keys[k]
	return known
}

func (h *longHistories) add(k Key) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.keys) >= maxHistories {
		clear(h.keys)
	}
	h.keys[k] = struct{}{}
}
