package retention

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/pgsession"
)

// slot is the known state of the replication slot.
type slot struct {
	exists bool
	gap    string // why rows that the slot has passed may be missing from Kafka
}

// trackSlot compares the slot and its server with their stored state, and stores the current state.
// If the slot was dropped, lost or rewound, or the server changed, it records a gap that lasts
// until CloseGap.
func (c *Cleaner) trackSlot(ctx context.Context) (s slot, err error) {
	err = pgx.BeginFunc(ctx, c.cfg.Pool, func(tx pgx.Tx) error {
		var lost bool
		var confirmed string
		err := tx.QueryRow(ctx, `
			SELECT coalesce(wal_status = 'lost' OR to_jsonb(s) ->> 'invalidation_reason' <> '', false), confirmed_flush_lsn::text
			FROM pg_replication_slots s WHERE slot_name = $1 AND database = current_database() AND confirmed_flush_lsn IS NOT NULL`, c.cfg.Slot).
			Scan(&lost, &confirmed)
		if errors.Is(err, pgx.ErrNoRows) {
			return s.markDropped(ctx, tx, c.cfg.Slot)
		}
		if err != nil {
			return err
		}
		s.exists = true
		gap := ""
		if lost {
			gap = "the slot was invalidated: required WAL was removed"
		}
		err = tx.QueryRow(ctx, `
			INSERT INTO ebb.slot_state AS w (slot, confirmed, system_id, timeline, gap)
			SELECT $1, $2, (SELECT system_identifier::text FROM pg_control_system()), (SELECT timeline_id FROM pg_control_checkpoint()), $3
			ON CONFLICT (slot) DO UPDATE SET confirmed = excluded.confirmed, system_id = excluded.system_id, timeline = excluded.timeline,
				gap = CASE WHEN w.gap <> '' THEN w.gap
					WHEN excluded.gap <> '' THEN excluded.gap
					WHEN (excluded.system_id, excluded.timeline) <> (w.system_id, w.timeline) THEN 'the server was restored or failed over'
					WHEN excluded.confirmed < w.confirmed THEN 'the slot moved backward: it was recreated, or the database was restored'
					ELSE '' END
			RETURNING gap`, c.cfg.Slot, confirmed, gap).Scan(&s.gap)
		if err != nil {
			return err
		}
		// Once the slot passes the mark, all earlier commits are in Kafka, so set the next mark.
		_, err = tx.Exec(ctx,
			`UPDATE ebb.slot_state SET streamed_until = marked_at, mark = pg_current_wal_insert_lsn(), marked_at = clock_timestamp()
			WHERE slot = $1 AND gap = '' AND confirmed >= mark`, c.cfg.Slot)
		return err
	})
	if err != nil {
		return slot{}, fmt.Errorf("read slot %s: %w", c.cfg.Slot, err)
	}
	return s, nil
}

// markDropped records that a previously seen slot no longer exists.
func (s *slot) markDropped(ctx context.Context, tx pgx.Tx, name string) error {
	err := tx.QueryRow(ctx, `
		UPDATE ebb.slot_state SET gap = CASE WHEN gap <> '' THEN gap ELSE 'the slot was dropped' END
		WHERE slot = $1 RETURNING gap`, name).Scan(&s.gap)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil // never seen, so there is no gap
	}
	return err
}

// Database is a connection, a pool or a transaction.
type Database interface {
	pgsession.Database
	pgsession.Execer
}

// SlotCreated records that the slot was just created. If Ebb's outbox already has rows, it records
// a gap, because the slot will never deliver them.
func SlotCreated(ctx context.Context, db Database, name string) error {
	var hasRows bool
	if err := db.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.outbox)").Scan(&hasRows); err != nil {
		return fmt.Errorf("check for rows older than slot %s: %w", name, err)
	}
	if !hasRows {
		return nil
	}
	return RecordGap(ctx, db, name, "the slot was created when "+ownOutbox+" already had rows", time.Now())
}

// RecordGap records why events committed after, or shortly before, streamedUntil may be missing
// from Kafka. The zero time covers all events.
func RecordGap(ctx context.Context, db Database, slot, gap string, streamedUntil time.Time) error {
	until := pgtype.Timestamptz{Time: streamedUntil, Valid: true}
	if streamedUntil.IsZero() {
		until.InfinityModifier = pgtype.NegativeInfinity
	}
	_, err := db.Exec(ctx, `
		INSERT INTO ebb.slot_state AS w (slot, confirmed, system_id, timeline, gap)
		SELECT $1, '0/0', (SELECT system_identifier::text FROM pg_control_system()), (SELECT timeline_id FROM pg_control_checkpoint()), $2
		ON CONFLICT (slot) DO UPDATE SET gap = excluded.gap, streamed_until = least(w.streamed_until, $3)`, slot, gap, until)
	if err != nil {
		return fmt.Errorf("record gap for slot %s: %w", slot, err)
	}
	return nil
}

// Gap returns the reason why rows may be missing from Kafka, or "" if there is no gap. It also
// returns the time before which all commits are known to be in Kafka, or the zero time if there is
// none.
func Gap(ctx context.Context, db Database, slot string) (gap string, streamedUntil time.Time, err error) {
	var until pgtype.Timestamptz // -infinity yields the zero time
	err = db.QueryRow(ctx, "SELECT gap, streamed_until FROM ebb.slot_state WHERE slot = $1", slot).Scan(&gap, &until)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return "", time.Time{}, fmt.Errorf("read gap for slot %s: %w", slot, err)
	}
	return gap, until.Time, nil
}

// CloseGap records that every event committed so far is again either in Kafka or pending in the
// slot.
func CloseGap(ctx context.Context, db Database, slot string) error {
	_, err := db.Exec(ctx, `
		UPDATE ebb.slot_state SET gap = '', mark = pg_current_wal_insert_lsn(), marked_at = clock_timestamp(),
			(confirmed, system_id, timeline) = (SELECT confirmed_flush_lsn, (SELECT system_identifier::text FROM pg_control_system()),
				(SELECT timeline_id FROM pg_control_checkpoint()) FROM pg_replication_slots WHERE slot_name = $1)
		WHERE slot = $1`, slot)
	if err != nil {
		return fmt.Errorf("close gap for slot %s: %w", slot, err)
	}
	return nil
}
