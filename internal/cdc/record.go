package cdc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgtype/zeronull"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// Writer is a connection, a pool or a transaction.
type Writer interface {
	pgsession.Database
	pgsession.Execer
	Begin(ctx context.Context) (pgx.Tx, error)
}

// Record is the last state in which a stream was known to be complete. The zero value means that Ebb
// has none.
type Record struct {
	Slot        string
	Server      Server
	Location    Location
	Publication PublicationVersion
	// Confirmed is a WAL position that the slot has confirmed.
	Confirmed uint64
	// StreamedUntil is the time, on the table's server, before which all commits are known to be in
	// Kafka. It is zero if there is none.
	StreamedUntil time.Time
	// MarkedAt is when the end of the WAL was last noted. It becomes StreamedUntil once the slot passes that position.
	MarkedAt time.Time

	// mark was the end of the WAL at MarkedAt.
	mark uint64
	// revision increases whenever the record is replaced, which makes earlier assessments obsolete.
	revision int

	// The remaining fields describe the rows that predate a source. See [Outbox].
	table, rowKey string
	startedAt     time.Time
	startBoundary *Boundary
	starting      bool // the slot may exist, but those rows are not recorded yet
}

// Exists reports whether there is a record.
func (r Record) Exists() bool { return r.Server != Server{} }

// advance returns the record after an observation in which Assess found no gap.
func (r Record) advance(now Observation) Record {
	// Adopt the changes that Assess has found harmless, so that it next compares with them. For
	// example, a new owner explains one change of the publication, and must not excuse later ones.
	r.Publication.Xmin = now.Publication.Xmin
	r.Publication.Owner = now.Publication.Owner
	r.Location = now.Location

	// Only the position of a slot that is in use counts as progress, because its reader has compared
	// it with what Kafka has. An idle slot may have been recreated, and then is ahead of unsent rows.
	if !now.Slot.Active() {
		return r
	}
	// A crash can set the slot back, but Kafka still has what the slot had confirmed.
	r.Confirmed = max(r.Confirmed, now.Slot.Confirmed)

	// A slot reports a WAL position, but a recovery needs a time. The mark links the two. For
	// example, if the WAL ended at 500 at 10:00, then once the slot confirms 500, Kafka has every
	// commit from before 10:00.
	//
	// The mark stays until the slot reaches it. If every observation moved it, a slot that is always
	// slightly behind would never reach one.
	if now.Slot.Confirmed < r.mark {
		return r
	}
	r.StreamedUntil = r.MarkedAt
	r.mark = now.WALInserted
	r.MarkedAt = now.At
	return r
}

// recordRow is a row of ebb.streams.
type recordRow struct {
	Server
	PublicationVersion
	Slot, TableName, RowKey  string
	Revision                 int
	Confirmed, Mark          uint64
	MarkedAt                 time.Time
	StreamedUntil, StartedAt pgtype.Timestamptz
	StartBoundary            *Boundary
	Starting                 bool
	Address                  string
	ServerStartedAt          pgtype.Timestamptz
}

// ReadRecord reads the record of a source's stream, or of Ebb's own if source is "", from Ebb's
// database.
func ReadRecord(ctx context.Context, ebb pgsession.Database, source string) (Record, error) {
	// CollectOneRow returns the error
	rows, _ := ebb.Query(ctx, `SELECT revision, slot, system_id, timeline, database, publication AS oid, publication_xmin AS xmin,
			publication_owner AS owner, membership, confirmed, mark, marked_at, streamed_until, table_name, row_key, started_at, starting,
			start_boundary, address, server_started_at
		FROM ebb.streams WHERE source = $1`, source)
	r, err := pgx.CollectOneRow(rows, pgx.RowToStructByName[recordRow])
	if errors.Is(err, pgx.ErrNoRows) {
		return Record{}, nil
	}
	if err != nil {
		return Record{}, fmt.Errorf("read ebb.streams: %w", err)
	}
	return Record{
		Slot: r.Slot, Server: r.Server, Publication: r.PublicationVersion, Confirmed: r.Confirmed, StreamedUntil: r.StreamedUntil.Time,
		Location: Location{Address: r.Address, Started: r.ServerStartedAt.Time.UTC()},
		mark:     r.Mark, MarkedAt: r.MarkedAt, revision: r.Revision,
		table: r.TableName, rowKey: r.RowKey, startedAt: r.StartedAt.Time, startBoundary: r.StartBoundary, starting: r.Starting,
	}, nil
}

// lockRecord serializes the changes to a stream's record and the gaps that were derived from it, until
// tx ends. A row lock would require a privilege that the relay's role lacks.
func lockRecord(ctx context.Context, tx pgsession.Execer, source string) error {
	if _, err := tx.Exec(ctx, "SELECT pg_advisory_xact_lock(hashtextextended('ebb stream ' || $1, 0))", source); err != nil {
		return fmt.Errorf("lock ebb.streams: %w", err)
	}
	return nil
}

// replaceRecord makes an observation the state with which later ones are compared.
func replaceRecord(ctx context.Context, tx pgx.Tx, now Observation) error {
	if err := lockRecord(ctx, tx, now.Stream.Source()); err != nil {
		return err
	}
	p := now.Publication
	_, err := tx.Exec(ctx, `INSERT INTO ebb.streams AS s (source, slot, system_id, timeline, database, publication, publication_xmin,
			publication_owner, membership, confirmed, mark, marked_at, address, server_started_at)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14)
		ON CONFLICT (source) DO UPDATE SET revision = s.revision + 1, slot = $2, system_id = $3, timeline = $4, database = $5, publication = $6,
			publication_xmin = $7, publication_owner = $8, membership = $9, confirmed = $10, mark = $11, marked_at = $12,
			address = $13, server_started_at = $14`,
		now.Stream.Source(), now.Stream.Slot, now.Server.SystemID, now.Server.Timeline, now.Server.Database, p.OID, int64(p.Xmin),
		p.Owner, p.Membership, now.Slot.Confirmed, now.WALInserted, now.At, now.Location.Address, zeronull.Timestamptz(now.Location.Started))
	if err != nil {
		return fmt.Errorf("write ebb.streams: %w", err)
	}
	return nil
}

// storeProgress stores the fields that [Record.advance] changes.
func storeProgress(ctx context.Context, tx pgx.Tx, source string, r Record) error {
	_, err := tx.Exec(ctx, `UPDATE ebb.streams
		SET publication_xmin = $2, publication_owner = $3, confirmed = $4, mark = $5, marked_at = $6, streamed_until = $7,
			address = $8, server_started_at = $9 WHERE source = $1`,
		source, int64(r.Publication.Xmin), r.Publication.Owner, r.Confirmed, r.mark, r.MarkedAt, zeronull.Timestamptz(r.StreamedUntil),
		r.Location.Address, zeronull.Timestamptz(r.Location.Started))
	if err != nil {
		return fmt.Errorf("write ebb.streams: %w", err)
	}
	return nil
}

// Accept records that a recovery has dealt with everything that a stream lost before an observation.
// Observe the stream after renewing its slot and publication, and before sending the missed rows.
//
// It closes the stream's gaps with the causes that [Assess] reports, including any that the recovery's
// own changes have caused. That hides nothing, because what happened after the observation is found
// again. Use [CloseGaps] for the other causes. ebb may be a transaction.
func Accept(ctx context.Context, ebb Writer, now Observation, how Resolution) error {
	if remaining := Assess(Record{}, now, Position{}); len(remaining) > 0 {
		return newGapError(now.Stream, remaining)
	}
	return pgx.BeginFunc(ctx, ebb, func(tx pgx.Tx) error {
		if err := replaceRecord(ctx, tx, now); err != nil {
			return err
		}
		open, err := OpenGaps(ctx, tx)
		if err != nil {
			return err
		}
		return CloseGaps(ctx, tx, open.Of(now.Stream.Source()).With(Moved, SlotLost, Unpublished), how)
	})
}
