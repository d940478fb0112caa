package monitor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// Slot is the state of a replication slot.
type Slot struct {
	Name   string
	Exists bool

	Plugin       string
	Database     string
	SameDatabase bool // slot belongs to the current database
	Status       string
	Reason       string // invalidation_reason (PostgreSQL 17+)
	ActivePID    int    // reader's backend PID, or 0 if none

	Confirmed uint64 // confirmed_flush_lsn
	Current   uint64 // end of the server's WAL
	Retained  uint64 // WAL bytes retained for the slot
	// SafeBytes is the number of WAL bytes that can be written before the slot is lost, or nil if
	// there is no limit.
	SafeBytes *int64
	// OldestTransaction is the age of the oldest open write transaction, which the slot cannot advance
	// past.
	OldestTransaction time.Duration
}

// Lost reports whether the server has removed WAL that the slot needs.
func (s Slot) Lost() bool { return s.Exists && (s.Status == "lost" || s.Reason != "") }

// LagBytes returns the number of unconfirmed WAL bytes.
func (s Slot) LagBytes() uint64 { return s.Current - min(s.Confirmed, s.Current) }

// Querier is a connection, a pool or a transaction.
type Querier interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// Read queries the state of a slot. A missing slot is not an error.
func Read(ctx context.Context, db Querier, name string) (Slot, error) {
	s := Slot{Name: name}
	// to_jsonb yields null for columns that this PostgreSQL version lacks. Subtracting 0/0 converts
	// an LSN to a 64-bit integer.
	var confirmed, current, retained, oldest int64
	err := db.QueryRow(ctx, `
		SELECT coalesce(plugin, ''), coalesce(database, ''), coalesce(database = current_database(), false), coalesce(wal_status, ''),
			coalesce(to_jsonb(s) ->> 'invalidation_reason', ''), coalesce(active_pid, 0),
			coalesce(confirmed_flush_lsn - '0/0', 0)::bigint, (pg_current_wal_lsn() - '0/0')::bigint,
			coalesce(pg_current_wal_lsn() - restart_lsn, 0)::bigint, safe_wal_size,
			coalesce((SELECT extract(epoch FROM max(clock_timestamp() - xact_start)) FROM pg_stat_activity WHERE backend_xid IS NOT NULL), 0)::bigint
		FROM pg_replication_slots s WHERE slot_name = $1`, name).Scan(
		&s.Plugin, &s.Database, &s.SameDatabase, &s.Status, &s.Reason, &s.ActivePID,
		&confirmed, &current, &retained, &s.SafeBytes, &oldest)
	if errors.Is(err, pgx.ErrNoRows) {
		return s, nil
	}
	if err != nil {
		return s, fmt.Errorf("read replication slot %s: %w", name, err)
	}
	s.Exists = true
	s.Confirmed = uint64(confirmed)
	s.Current = uint64(current)
	s.Retained = uint64(max(retained, 0))
	s.OldestTransaction = time.Duration(oldest) * time.Second
	return s, nil
}
