package cdc

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgtype/zeronull"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// Cause is the kind of evidence behind a [Gap].
type Cause string

// Cause values.
const (
	// SlotLost means that the slot is missing or invalidated, or has skipped rows.
	SlotLost Cause = "slot-lost"
	// Unpublished means that the publication has withheld inserts, or may have.
	Unpublished Cause = "unpublished"
	// Moved means that the table's database was restored, failed over or replaced.
	Moved Cause = "moved"
	// TopicLost means that the topic was deleted or has lost acknowledged records.
	TopicLost Cause = "topic-lost"
	// RowsMissing means that the table has, or had, rows for which the topic has no record.
	RowsMissing Cause = "rows-missing"
	// RowsVanished means that the topic has records for which the table has no row.
	RowsVanished Cause = "rows-vanished"
	// RecordsExpired means that Kafka deleted records before they were read.
	RecordsExpired Cause = "records-expired"
	// Requested means that an operator asked for rows to be sent again, and the recovery is unfinished.
	Requested Cause = "requested"
)

// StopsStream reports whether a gap with this cause stops its stream until it is closed, so that new
// rows cannot overtake the missed ones. The other causes are found after newer rows were delivered.
func (c Cause) StopsStream() bool { return c != RowsMissing && c != RecordsExpired }

// KeyBackfill is the Key of a [Requested] gap that asks for the rows that predate the source.
const KeyBackfill = "backfill"

// Resolution is how a gap was closed.
type Resolution string

// Resolution values.
const (
	// Repaired means that a recovery has sent the missed events, or found that there were none.
	Repaired Resolution = "repaired"
	// Accepted means that an operator has accepted the loss.
	Accepted Resolution = "accepted"
)

// MaxGapAggregates is the number of aggregate IDs that a stored gap keeps.
const MaxGapAggregates = 20

// Gap is evidence that a stream may have lost events. Once it is stored, it stays open until
// [CloseGaps] closes it. Restarts and healed causes do not close it.
type Gap struct {
	// Source is the aggregate type of the stream's source, or "" for Ebb's own outbox.
	Source string `json:"source"`
	Cause  Cause  `json:"cause"`
	// Key tells the gaps of one source and cause apart. It is a partition, for example, or "".
	Key string `json:"key,omitempty"`
	// Reason describes the evidence in a clause, such as "slot ebb does not exist".
	Reason string `json:"reason"`
	// From and To bound the period in which the affected events were written. Either is zero if it is
	// unknown, which leaves that side of the period open.
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to,omitzero"`
	// Aggregates holds the IDs of some affected aggregates, if any are known.
	Aggregates []string `json:"aggregates,omitempty"`
	// FoundAt is when the gap was first stored. RecordGap ignores it.
	FoundAt time.Time `json:"foundAt,omitzero"`
	// ClosedAt is zero while the gap is open. RecordGap ignores it.
	ClosedAt time.Time `json:"closedAt,omitzero"`
	// Resolution is "" while the gap is open. RecordGap ignores it.
	Resolution Resolution `json:"-"`
	// Blocked reports whether a recovery has stopped at a loss that an operator must accept. LostEvents is then the
	// number of events that the table no longer has, or 0 if that is unknown. Only [BlockGaps] stores them.
	Blocked    bool `json:"-"`
	LostEvents int  `json:"-"`

	// id and revision identify the stored state from which the gap was read.
	id       uuid.UUID
	revision int
}

// Gaps is a list of gaps.
type Gaps []Gap

// Of returns the gaps of a source, or those of Ebb's own outbox if source is "".
func (gs Gaps) Of(source string) Gaps {
	return slices.DeleteFunc(slices.Clone(gs), func(g Gap) bool { return g.Source != source })
}

// Stopping returns the gaps that stop their stream.
func (gs Gaps) Stopping() Gaps {
	return slices.DeleteFunc(slices.Clone(gs), func(g Gap) bool { return !g.Cause.StopsStream() })
}

// With returns the gaps that have one of the causes.
func (gs Gaps) With(causes ...Cause) Gaps {
	return slices.DeleteFunc(slices.Clone(gs), func(g Gap) bool { return !slices.Contains(causes, g.Cause) })
}

// Backfills returns the gaps that ask for the rows that predate their source.
func (gs Gaps) Backfills() Gaps {
	return slices.DeleteFunc(gs.With(Requested), func(g Gap) bool { return g.Key != KeyBackfill })
}

// Has reports whether any gap has one of the causes.
func (gs Gaps) Has(causes ...Cause) bool {
	return slices.ContainsFunc(gs, func(g Gap) bool { return slices.Contains(causes, g.Cause) })
}

// Restored reports whether the table's database may have lost commits.
func (gs Gaps) Restored() bool { return gs.Has(Moved, RowsVanished) }

// Unbounded reports whether rows may be missing from before the last one that was streamed.
func (gs Gaps) Unbounded() bool {
	return gs.Has(Unpublished, TopicLost, RowsMissing, RecordsExpired, Requested)
}

// Bypassed reports whether rows may have bypassed the slot, because it or the publication was defective.
func (gs Gaps) Bypassed() bool { return gs.Has(SlotLost, Unpublished) }

// Reasons returns the distinct reasons, in order.
func (gs Gaps) Reasons() []string {
	reasons := []string{}
	for _, g := range gs {
		if !slices.Contains(reasons, g.Reason) {
			reasons = append(reasons, g.Reason)
		}
	}
	return reasons
}

// From returns the earliest start of the gaps' periods. It is zero if any start is unknown, or if
// there are no gaps.
func (gs Gaps) From() time.Time {
	if len(gs) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(gs, func(x, y Gap) int { return x.From.Compare(y.From) }).From
}

// recordGapSQL updates an open gap only if it widens, because each update is journaled and keeps a
// running recovery from closing the gap.
const recordGapSQL = `INSERT INTO ebb.gaps AS g (source, cause, key, reason, period, aggregates)
VALUES ($1, $2, $3, $4, tstzrange($5, $6, '[]'), $7)
ON CONFLICT (source, cause, key) WHERE resolution IS NULL DO UPDATE
SET reason = excluded.reason, revision = g.revision + 1, period = range_merge(g.period, excluded.period),
	aggregates = (g.aggregates || ARRAY(SELECT a FROM unnest(excluded.aggregates) a WHERE a <> ALL (g.aggregates)))[:$8]
WHERE NOT g.period @> excluded.period OR cardinality(g.aggregates) < $8 AND NOT g.aggregates @> excluded.aggregates`

// RecordGap stores a gap in Ebb's database. db may be a transaction.
//
// If a gap with the same Source, Cause and Key is open, RecordGap widens it to cover the period and
// the aggregates of both, and replaces its reason. It changes nothing if the open gap covers them
// already. A caller that records the same evidence repeatedly must therefore not set To to the
// current time.
func RecordGap(ctx context.Context, db pgsession.Execer, gap Gap) error {
	from := gap.From
	to := gap.To
	if !to.IsZero() && to.Before(from) { // the times may come from different clocks
		from, to = to, from
	}
	aggregates := []string{}
	for _, id := range gap.Aggregates {
		if len(aggregates) < MaxGapAggregates && !slices.Contains(aggregates, id) {
			aggregates = append(aggregates, id)
		}
	}
	_, err := db.Exec(ctx, recordGapSQL,
		gap.Source, string(gap.Cause), gap.Key, gap.Reason, zeronull.Timestamptz(from), zeronull.Timestamptz(to), aggregates, MaxGapAggregates)
	if err != nil {
		return fmt.Errorf("record gap (%s): %w", gap.Reason, err)
	}
	return nil
}

// OpenGaps returns the open gaps of all streams, oldest first.
func OpenGaps(ctx context.Context, db pgsession.Database) (Gaps, error) {
	return readGaps(ctx, db, "resolution IS NULL")
}

// AcceptedGaps returns the gaps of all streams whose loss was accepted, oldest first.
func AcceptedGaps(ctx context.Context, db pgsession.Database) (Gaps, error) {
	return readGaps(ctx, db, "resolution = 'accepted'")
}

// RecentlyClosed returns the gaps of all streams that were closed in the last week, oldest first.
func RecentlyClosed(ctx context.Context, db pgsession.Database) (Gaps, error) {
	return readGaps(ctx, db, "closed_at > statement_timestamp() - interval '7 days'")
}

// Backfills returns the gaps of the finished backfills of all sources, oldest first. It omits those that the removal
// of their source has cut short.
func Backfills(ctx context.Context, db pgsession.Database) (Gaps, error) {
	return readGaps(ctx, db, fmt.Sprintf("(resolution, cause, key) = ('%s', '%s', '%s')", Repaired, Requested, KeyBackfill))
}

// LastClosed returns when a gap of a source was last closed, or the zero time.
func LastClosed(ctx context.Context, db pgsession.Database, source string) (time.Time, error) {
	var closed pgtype.Timestamptz
	if err := db.QueryRow(ctx, "SELECT max(closed_at) FROM ebb.gaps WHERE source = $1", source).Scan(&closed); err != nil {
		return time.Time{}, fmt.Errorf("read closed gaps: %w", err)
	}
	return closed.Time, nil
}

func readGaps(ctx context.Context, db pgsession.Database, condition string) (Gaps, error) {
	// CollectRows returns the error
	rows, _ := db.Query(ctx, `SELECT id, revision, source, cause, key, reason, lower(period), upper(period), aggregates, found_at, closed_at,
		lost IS NOT NULL, coalesce(lost, 0), coalesce(resolution, '') FROM ebb.gaps WHERE `+condition+` ORDER BY found_at, id`)
	gaps, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (g Gap, err error) {
		err = row.Scan(&g.id, &g.revision, &g.Source, &g.Cause, &g.Key, &g.Reason, (*zeronull.Timestamptz)(&g.From),
			(*zeronull.Timestamptz)(&g.To), &g.Aggregates, &g.FoundAt, (*zeronull.Timestamptz)(&g.ClosedAt), &g.Blocked, &g.LostEvents,
			&g.Resolution)
		return g, err
	})
	if err != nil {
		return nil, fmt.Errorf("read gaps: %w", err)
	}
	return gaps, nil
}

// CloseGaps closes gaps that [OpenGaps] returned, and ignores any others. A gap that has widened since
// it was read stays open, because the caller has not dealt with all of it. db may be a transaction.
func CloseGaps(ctx context.Context, db pgsession.Execer, gaps []Gap, how Resolution) error {
	var ids []uuid.UUID
	var revisions []int
	for _, g := range gaps {
		// A check locks the record and then the gap. The opposite order would deadlock with it.
		if err := lockRecord(ctx, db, g.Source); err != nil {
			return err
		}
		ids = append(ids, g.id)
		revisions = append(revisions, g.revision)
	}
	_, err := db.Exec(ctx, `UPDATE ebb.gaps SET resolution = $3, closed_at = clock_timestamp(), revision = revision + 1
		WHERE resolution IS NULL AND (id, revision) IN (SELECT * FROM unnest($1::uuid[], $2::int[]))`, ids, revisions, string(how))
	if err != nil {
		return fmt.Errorf("close gaps: %w", err)
	}
	return nil
}

// BlockGaps stores on the open gaps of a source that a recovery has stopped at a loss. See [Gap.Blocked].
func BlockGaps(ctx context.Context, db pgsession.Execer, source string, lostEvents int) error {
	_, err := db.Exec(ctx, "UPDATE ebb.gaps SET lost = $2 WHERE source = $1 AND resolution IS NULL AND lost IS DISTINCT FROM $2",
		source, lostEvents)
	if err != nil {
		return fmt.Errorf("store the loss: %w", err)
	}
	return nil
}

// CloseGapsOf closes every gap that is now open for a source, or for Ebb's own outbox if source is "".
func CloseGapsOf(ctx context.Context, db Writer, source string, how Resolution) error {
	open, err := OpenGaps(ctx, db)
	if err != nil {
		return err
	}
	return CloseGaps(ctx, db, open.Of(source), how)
}
