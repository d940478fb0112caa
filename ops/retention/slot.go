package retention

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/debezium/cdc"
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
		gap := cdc.Gap{Cause: cdc.SlotLost}
		var until pgtype.Timestamptz
		err := tx.QueryRow(ctx, `
			SELECT s.slot_name IS NOT NULL, w.streamed_until, CASE
				WHEN s.slot_name IS NULL AND w.slot IS NOT NULL THEN 'the slot was dropped'
				WHEN wal_status = 'lost' OR to_jsonb(s) ->> 'invalidation_reason' <> '' THEN 'the slot was invalidated: required WAL was removed'
				WHEN (system_identifier::text, timeline_id) <> (w.system_id, w.timeline) THEN 'the server was restored or failed over'
				WHEN confirmed_flush_lsn < w.confirmed THEN 'the slot moved backward: it was recreated, or the database was restored'
				ELSE '' END
			FROM pg_control_system() CROSS JOIN pg_control_checkpoint() LEFT JOIN ebb.slot_state w ON w.slot = $1
			LEFT JOIN pg_replication_slots s ON slot_name = $1 AND database = current_database() AND confirmed_flush_lsn IS NOT NULL`,
			c.cfg.Slot).Scan(&s.exists, &until, &gap.Reason)
		if err != nil {
			return err
		}
		gap.From = until.Time
		if gap.Reason != "" {
			if err := cdc.RecordGap(ctx, tx, gap); err != nil {
				return err
			}
		}
		s.gap, _, err = Gap(ctx, tx, c.cfg.Slot)
		if err != nil {
			return err
		}
		if s.gap != "" {
			return nil
		}
		if _, err := tx.Exec(ctx, storeSlotSQL, c.cfg.Slot); err != nil {
			return err
		}
		// Once the slot passes the mark, all earlier commits are in Kafka, so set the next mark.
		_, err = tx.Exec(ctx,
			`UPDATE ebb.slot_state SET streamed_until = marked_at, mark = pg_current_wal_insert_lsn(), marked_at = clock_timestamp()
			WHERE slot = $1 AND confirmed >= mark`, c.cfg.Slot)
		return err
	})
	if err != nil {
		return slot{}, fmt.Errorf("read slot %s: %w", c.cfg.Slot, err)
	}
	return s, nil
}

const storeSlotSQL = `INSERT INTO ebb.slot_state (slot, confirmed, system_id, timeline)
	SELECT slot_name, confirmed_flush_lsn, system_identifier::text, timeline_id
	FROM pg_control_system(), pg_control_checkpoint(), pg_replication_slots WHERE slot_name = $1 AND confirmed_flush_lsn IS NOT NULL
	ON CONFLICT (slot) DO UPDATE SET confirmed = excluded.confirmed, system_id = excluded.system_id, timeline = excluded.timeline`

// SlotCreated records that the slot was just created. If Ebb's outbox already has rows, it records
// a gap, because the slot will never deliver them.
func SlotCreated(ctx context.Context, db cdc.Writer, name string) error {
	var hasRows bool
	if err := db.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.outbox)").Scan(&hasRows); err != nil {
		return fmt.Errorf("check for rows older than slot %s: %w", name, err)
	}
	if !hasRows {
		return nil
	}
	_, until, err := Gap(ctx, db, name)
	if err != nil {
		return err
	}
	reason := "the slot was created when " + ownOutbox + " already had rows"
	return cdc.RecordGap(ctx, db, cdc.Gap{Cause: cdc.SlotLost, Reason: reason, From: until})
}

// Gap returns the reason why rows may be missing from Kafka, or "" if there is no gap. It also
// returns the time before which all commits are known to be in Kafka, or the zero time if there is
// none.
func Gap(ctx context.Context, db pgsession.Database, slot string) (gap string, streamedUntil time.Time, err error) {
	var until pgtype.Timestamptz // -infinity yields the zero time
	err = db.QueryRow(ctx, "SELECT streamed_until FROM ebb.slot_state WHERE slot = $1", slot).Scan(&until)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return "", time.Time{}, fmt.Errorf("read state of slot %s: %w", slot, err)
	}
	open, err := cdc.OpenGaps(ctx, db)
	if err != nil {
		return "", time.Time{}, err
	}
	own := open.Of("")
	if len(own) > 0 && own.From().Before(until.Time) {
		until.Time = own.From()
	}
	return strings.Join(own.Reasons(), "; "), until.Time, nil
}

// CloseGap records that every event committed so far is again either in Kafka or pending in the
// slot.
func CloseGap(ctx context.Context, db cdc.Writer, slot string) error {
	return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, storeSlotSQL, slot); err != nil {
			return fmt.Errorf("store state of slot %s: %w", slot, err)
		}
		_, err := tx.Exec(ctx,
			"UPDATE ebb.slot_state SET mark = pg_current_wal_insert_lsn(), marked_at = clock_timestamp() WHERE slot = $1", slot)
		if err != nil {
			return fmt.Errorf("store state of slot %s: %w", slot, err)
		}
		return cdc.CloseGapsOf(ctx, tx, "", cdc.Repaired)
	})
}
