package cdc

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/sources"
)

// Outbox compares a source's table with Ebb's record of it.
type Outbox struct {
	Layout
	// Start is when Ebb created the source's first slot. It is zero if the rows that predate the source
	// are unknown, because the record was lost or the source now maps other rows.
	Start time.Time
	// Interrupted reports whether the table has left its publication since the last recovery, even if
	// it was added back.
	Interrupted bool
	// Moved reports whether the table is now on another server, timeline or database.
	Moved bool
	// PublicationReplaced reports whether the publication was dropped, as by the restore of a dump.
	PublicationReplaced bool
	// Defect is what the publication currently withholds.
	Defect Defect
	// Gaps holds the source's open gaps.
	Gaps Gaps

	current  placement
	starting bool // the slot may exist, but the rows that predate it are not recorded yet
}

// MovedReason describes a table whose server has changed or lost commits.
const MovedReason = "its database was restored, failed over or replaced"

// placement identifies where a table is published. OIDs are zero for missing objects.
type placement struct {
	server                  string
	publication, membership uint32
}

// Adding a table to a publication creates a pg_publication_rel row, so its OID identifies one
// uninterrupted membership. A table that is published implicitly has only its own OID. The timeline
// is taken from the WAL, because the control file lags after a promotion.
var placementSQL = `SELECT concat_ws('/', (SELECT system_identifier
	FROM pg_control_system()), left(pg_walfile_name(pg_current_wal_lsn()), 8),
		(SELECT oid FROM pg_database WHERE datname = current_database())),
	coalesce(p.oid, 0), coalesce((SELECT oid FROM pg_publication_rel WHERE prpubid = p.oid AND prrelid = c.oid),
		(SELECT c.oid FROM pg_publication_tables WHERE pubname = p.pubname AND schemaname || '.' || tablename = $2), 0)
FROM ` + "(SELECT " + pgsession.TableOID("$2::text") + ") c (oid) LEFT JOIN pg_publication p ON p.pubname = $1"

// ReadOutbox inspects a source's table through conn and compares it with the record in ebb, which is
// Ebb's database. slot is the slot of Ebb's own stream. It requires no privileges on the table.
func ReadOutbox(ctx context.Context, ebb, conn pgsession.Database, spec *sources.Spec, slot string) (o Outbox, err error) {
	o.Layout, err = ReadLayout(ctx, conn, spec)
	if err != nil {
		return o, err
	}
	now := &o.current
	err = conn.QueryRow(ctx, placementSQL, spec.Stream(slot).Publication, spec.Outbox.Table).Scan(&now.server,
		&now.publication, &now.membership)
	if err != nil {
		return o, fmt.Errorf("read publication of %s: %w", spec.Outbox.Table, err)
	}
	o.Defect, err = readDefect(ctx, conn, spec, spec.Stream(slot).Publication)
	if err != nil {
		return o, err
	}
	var was placement
	var table, rowKey string
	var start pgtype.Timestamptz
	err = ebb.QueryRow(ctx, `SELECT name, row_key, server, publication, membership, started_at, starting
		FROM ebb.outboxes WHERE aggregate = $1`, spec.Aggregate).
		Scan(&table, &rowKey, &was.server, &was.publication, &was.membership, &start, &o.starting)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return o, fmt.Errorf("read record of source %s: %w", spec.Aggregate, err)
	}
	open, err := OpenGaps(ctx, ebb)
	if err != nil {
		return o, err
	}
	o.Gaps = open.Of(spec.Aggregate)
	if was.server == "" { // there is no record
		was = *now
	}
	o.Interrupted = now.membership == 0 || now.membership != was.membership
	o.Moved = now.server != was.server
	o.PublicationReplaced = now.publication != was.publication
	if rowKey == RowKeySQL(spec) && (table == spec.Outbox.Table || !o.Interrupted) { // a rename keeps the membership
		o.Start = start.Time
	}
	return o, nil
}

// HasPublication reports whether the source's publication exists.
func (o Outbox) HasPublication() bool { return o.current.publication != 0 }

// Problem returns why the source requires a recovery, or "". It does not check the slot.
func (o Outbox) Problem() string {
	switch table := o.Spec.Outbox.Table; {
	case !o.Exists():
		return "table " + table + " does not exist"
	case len(o.Gaps.Stopping()) > 0:
		return strings.Join(o.Gaps.Stopping().Reasons(), "; ")
	case o.starting:
		return "its setup was interrupted"
	case o.Moved:
		return MovedReason
	case o.Defect.Reason != "":
		return o.Defect.Reason
	case o.Interrupted:
		return "table " + table + " left its publication"
	}
	return ""
}

// GapError means that a source must not be streamed, because new rows would overtake missed ones.
type GapError struct {
	Source, Reason string
	// NoTable reports whether the table is missing, so that a recovery cannot run yet.
	NoTable bool
}

func (e *GapError) Error() string {
	return fmt.Sprintf("source %s: %s; %s", e.Source, e.Reason, e.Fix())
}

// Fix returns the operator's next step.
func (e *GapError) Fix() string {
	fix := "run " + suggest.Recover(e.Source).Code() + " to send the missed events"
	if e.NoTable {
		return fmt.Sprintf("recreate it and %s, or run %s if it is retired", fix, suggest.ForceRemoveSource(e.Source).Code())
	}
	return fix
}

// IsRejected reports that retrying does not help until an operator acts.
func (*GapError) IsRejected() bool { return true }

// Err returns a [*GapError] if the source has a [Outbox.Problem].
func (o Outbox) Err() error {
	if reason := o.Problem(); reason != "" {
		return &GapError{Source: o.Spec.Aggregate, Reason: reason, NoTable: !o.Exists()}
	}
	return nil
}

// CheckSource returns a [*GapError] if the source's table is not fully published, its database has
// changed, or its recovery is unfinished. The arguments are those of [ReadOutbox].
func CheckSource(ctx context.Context, ebb, conn pgsession.Database, spec *sources.Spec, slot string) error {
	o, err := ReadOutbox(ctx, ebb, conn, spec, slot)
	if err != nil {
		return err
	}
	return o.Err()
}

// Writer is a connection or a pool.
type Writer interface {
	pgsession.Database
	pgsession.Execer
	Begin(ctx context.Context) (pgx.Tx, error)
}

// save records the table's current placement.
func (o Outbox) save(ctx context.Context, ebb Writer, start time.Time) error {
	_, err := ebb.Exec(ctx, `INSERT INTO ebb.outboxes (aggregate, name, row_key, server, publication, membership, started_at)
		VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT (aggregate) DO UPDATE SET name = $2, row_key = $3, server = $4, publication = $5,
			membership = $6, started_at = $7, starting = false`,
		o.Spec.Aggregate, o.Spec.Outbox.Table, RowKeySQL(o.Spec), o.current.server, o.current.publication, o.current.membership,
		pgtype.Timestamptz{Time: start, Valid: !start.IsZero()})
	return err
}

// Recovered records that the gap was republished, which lets the stream resume. Later recoveries
// ignore the rows and lost events with the excluded keys. If backfilled is set, the rows that predate
// the source are no longer excluded.
func (o Outbox) Recovered(ctx context.Context, ebb Writer, excluded [][]byte, backfilled bool) error {
	start := o.Start
	if start.IsZero() { // an operator has now decided on every row, but their ages remain unknown
		start = time.Unix(0, 0)
	}
	err := pgx.BeginFunc(ctx, ebb, func(tx pgx.Tx) error {
		if err := o.save(ctx, tx, start); err != nil {
			return err
		}
		if err := CloseGapsOf(ctx, tx, o.Spec.Aggregate, Repaired); err != nil {
			return err
		}
		var b pgx.Batch
		b.Queue(`INSERT INTO ebb.excluded_rows (aggregate, key, prior) SELECT DISTINCT $1, unnest($2::bytea[]), false
			ON CONFLICT (aggregate, key) DO UPDATE SET prior = false`, o.Spec.Aggregate, excluded)
		b.Queue("DELETE FROM ebb.excluded_rows WHERE aggregate = $1 AND prior AND $2", o.Spec.Aggregate, backfilled)
		return tx.SendBatch(ctx, &b).Close()
	})
	if err != nil {
		return fmt.Errorf("record recovery of source %s: %w", o.Spec.Aggregate, err)
	}
	return nil
}
