package cdc

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype/zeronull"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
)

// Outbox is the assessment of a source's stream, together with what is known about its table's rows.
type Outbox struct {
	Layout
	Assessment
	// Start is when Ebb created the source's first slot. It is zero if the rows that predate the source
	// are unknown, because the record was lost or the source now maps other rows.
	Start time.Time
	// StartBoundary was taken just before that slot was created, so the rows before it predate the source. It is nil if
	// Start is zero, if some of those rows were sent in a backfill, or if the server may have been restored since.
	StartBoundary *Boundary
}

// ReadOutbox inspects a source's table through conn and compares it with the record in ebb, which is
// Ebb's database. slot is the slot of Ebb's own stream. It requires no privileges on the table.
func ReadOutbox(ctx context.Context, ebb, conn pgsession.Database, spec *sources.Spec, slot string) (o Outbox, err error) {
	o.Layout, err = ReadLayout(ctx, conn, spec)
	if err != nil {
		return o, err
	}
	o.Assessment, err = Check(ctx, ebb, conn, SourceStream(spec, slot), nil)
	if err != nil {
		return o, err
	}
	was := o.Record
	renamed := o.Publication.Includes() && o.Publication.Membership == was.Publication.Membership
	if was.rowKey == RowKeySQL(spec) && (was.table == spec.Outbox.Table || renamed) {
		o.Start = was.startedAt
		o.StartBoundary = was.startBoundary
	}
	return o, nil
}

// CheckSource returns a [*GapError] if a source's stream must not be read. The arguments are those of
// [ReadOutbox].
func CheckSource(ctx context.Context, ebb, conn pgsession.Database, spec *sources.Spec, slot string) error {
	a, err := Check(ctx, ebb, conn, SourceStream(spec, slot), nil)
	if err != nil {
		return err
	}
	return a.Err()
}

// storeStart records how the source's excluded rows are identified, and when its stream began.
func (o Outbox) storeStart(ctx context.Context, tx pgx.Tx, start time.Time, boundary *Boundary) error {
	_, err := tx.Exec(ctx, `UPDATE ebb.streams SET table_name = $2, row_key = $3, started_at = $4, start_boundary = $5, starting = false
		WHERE source = $1`, o.Spec.Aggregate, o.Spec.Outbox.Table, RowKeySQL(o.Spec), zeronull.Timestamptz(start), boundary)
	return err
}

// Recovered is [Accept] for a source. Later recoveries ignore the lost events whose keys the query excluded
// returns.
func (o Outbox) Recovered(ctx context.Context, ebb Writer, how Resolution, excluded string) error {
	start := o.Start
	if start.IsZero() { // an operator has now decided on every row, but their ages remain unknown
		start = time.Unix(0, 0)
	}
	boundary := o.StartBoundary
	if o.MayBeSnapshot() {
		boundary = nil
	}
	err := pgx.BeginFunc(ctx, ebb, func(tx pgx.Tx) error {
		if err := Accept(ctx, tx, o.Observation, how); err != nil {
			return err
		}
		if err := o.storeStart(ctx, tx, start, boundary); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, excludeSQL(false, excluded), o.Spec.Aggregate)
		return err
	})
	if err != nil {
		return fmt.Errorf("record recovery of source %s: %w", o.Spec.Aggregate, err)
	}
	return nil
}
