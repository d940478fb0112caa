package republish

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/schemas"
)

// loadBacklog takes the place of [comparison.loadPending] for a slot that may have unreadable changes, or whose table keeps no
// rows. Only the rows after the last unreadable change are pending, because the repair advances the slot past the others.
func (s *sourceStream) loadBacklog(ctx context.Context, c *comparison, mapping inbox.Mapping) (err error) {
	w := c.db.writer("backlog", "n", "commit_lsn", "follows_skip", "event", "aggregate_id", "id", "type")
	s.backlog, err = relay.ReadBacklog(ctx, s.relay, s.conn, func(row relay.BacklogRow) error {
		e, err := audit.EventOf(ctx, mapping, row.Record)
		if errors.Is(err, inbox.ErrNoEvent) {
			return nil
		}
		if err != nil {
			return err
		}
		return w.add(ctx, row.Number, int64(row.Commit), row.FollowsSkip, [16]byte(e.Event),
			audit.Storable(e.AggregateID), audit.Storable(e.ID), audit.Storable(e.Type))
	})
	if err != nil {
		return err
	}
	if err := w.finish(ctx); err != nil {
		return err
	}
	_, err = c.db.Exec(ctx, `INSERT INTO pg_temp.pending
		SELECT key FROM pg_temp.backlog JOIN pg_temp.table_rows USING (event, aggregate_id) WHERE commit_lsn >= $1`, int64(s.backlog.Resume))
	if err != nil {
		return fmt.Errorf("select the pending rows: %w", err)
	}
	return nil
}

// onlyInSlotSQL follows FROM in a query for the rows of which the slot has the only copy. A row that a killed run has sent
// with a hold reason still counts, so that the next run holds the other rows of its aggregate.
const onlyInSlotSQL = `pg_temp.backlog b
	WHERE NOT EXISTS (SELECT FROM pg_temp.table_rows r WHERE (r.event, r.aggregate_id) = (b.event, b.aggregate_id))
		AND NOT EXISTS (SELECT FROM pg_temp.events e WHERE (e.event, e.aggregate_id) = (b.event, b.aggregate_id) AND in_topic AND NOT held)`

// unorderedSQL selects the aggregates in which a row that only the slot has may follow a new row of the table. That is so if
// the slot has the table's row earlier, or lacks it and has already skipped a change. $2 is true for a backfill.
const unorderedSQL = `SELECT DISTINCT aggregate_id FROM ` + onlyInSlotSQL + ` AND commit_lsn < $1 AND EXISTS (
	SELECT FROM pg_temp.table_rows r LEFT JOIN pg_temp.backlog copy USING (event, aggregate_id)
	WHERE r.aggregate_id = b.aggregate_id AND coalesce(copy.n < b.n, b.follows_skip)
		AND NOT EXISTS (SELECT FROM pg_temp.matches JOIN pg_temp.events e ON e.n = event_n WHERE row_n = r.n AND NOT unmapped)
		AND ($2 OR NOT EXISTS (SELECT FROM pg_temp.prior_rows p WHERE p.key = r.key)))`

// findUnordered sets c.unordered. The slot's rows are sent before the table's, which is right if the service deletes its
// oldest rows first. Where it has not, all new rows of the aggregate are held.
func (s *sourceStream) findUnordered(ctx context.Context, c *comparison) error {
	c.unordered = map[string]bool{}
	var aggregate string
	isBackfill := requestedBackfill(s.outbox.Gaps) != nil
	rows, _ := c.db.Query(ctx, unorderedSQL, int64(s.backlog.Resume), isBackfill) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&aggregate}, func() error {
		c.unordered[aggregate] = true
		return nil
	})
	if err != nil {
		return fmt.Errorf("compare the order of the slot and the table: %w", err)
	}
	return nil
}

// planBacklog lists the rows of which the slot has the only copy, and selects those that it would lose by advancing.
func (s *sourceStream) planBacklog(ctx context.Context, c *comparison) error {
	const sql = `SELECT n, commit_lsn < $1, id, aggregate_id, type,
		EXISTS (SELECT FROM pg_temp.events e WHERE (e.event, e.aggregate_id) = (b.event, b.aggregate_id))
		FROM ` + onlyInSlotSQL + ` ORDER BY n`
	var r row
	var number int64
	var isPassed bool // by the slot when it advances
	report := &s.Report
	c.fromSlot = relay.BacklogSelection{}
	rows, _ := c.db.Query(ctx, sql, int64(s.backlog.Resume)) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&number, &isPassed, &r.ID, &r.AggregateID, &r.Type, &r.stored}, func() error {
		report.InSlotCount++
		report.InSlot = report.list(report.InSlot, r, "")
		if !isPassed {
			return nil
		}
		report.Events++
		r.holdReason = ""
		if c.unordered[r.AggregateID] {
			r.holdReason = reasonUnordered
		}
		c.fromSlot[number] = r.holdReason
		report.count(r)
		return nil
	})
	if err != nil {
		return fmt.Errorf("select the rows that only the slot has: %w", err)
	}
	if report.InSlotCount > 0 { // a listed loss may seem to include them
		report.note("slot %s has the only copy of %s; all are delivered once the recovery finishes, even those that are not counted as "+
			"republished, so do not make up for them by hand", s.relay.Slot, wording.Quantity(report.InSlotCount, "row"))
	}
	return nil
}

// sendBacklog publishes the rows of which the slot has the only copy, and that it would lose by advancing.
//
// After a restore, it lets the slot skip all its rows instead. Those that the table lacks then belong to the history that the
// recovery of Ebb's database has just replaced.
func (s *ownStream) sendBacklog(ctx context.Context) (err error) {
	if !s.damaged {
		return nil
	}
	if s.wasRestored() {
		s.backlog = relay.Backlog{Resume: pglogrepl.LSN(s.outbox.Slot.Current)}
		return nil
	}
	onlyInSlot := relay.BacklogSelection{}
	s.backlog, err = relay.ReadBacklog(ctx, s.relay, s.conn, func(row relay.BacklogRow) error {
		var inTable bool
		id := string(topicread.Header(row.Record, schemas.HeaderID))
		err := s.conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.outbox WHERE id = $1::text::uuid)", id).Scan(&inTable)
		if !inTable {
			onlyInSlot[row.Number] = ""
		}
		return err
	})
	if err != nil {
		return err
	}
	return s.publishBacklog(ctx, onlyInSlot)
}

func (s *Stream) publishBacklog(ctx context.Context, selected relay.BacklogSelection) error {
	if s.damaged && s.backlog.InUse {
		return s.slotInUse()
	}
	if len(selected) == 0 {
		return nil
	}
	publisher, err := relay.NewRepublisher(s.relay, s.conn)
	if err != nil {
		return err
	}
	defer publisher.Close()
	return publisher.SendBacklog(ctx, s.backlog, selected)
}

// skipUnreadable advances the slot past the changes at which its reader would stop. Kafka must have the rows before them.
func (s *Stream) skipUnreadable(ctx context.Context) error {
	if s.backlog.Resume == 0 {
		return nil
	}
	return cdc.AdvanceSlot(ctx, s.conn, s.relay.Slot, uint64(s.backlog.Resume))
}
