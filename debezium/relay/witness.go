package relay

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/ebbline/ebb/internal/pgsession"
)

// witnessInterval limits how often a Witness stores a position.
const witnessInterval = time.Minute

// Witness keeps a slot's entry in the state topic while Debezium reads the slot. Debezium's offsets
// do not identify the server, so after a restore it would silently skip the rows written below
// them. A Witness is not safe for concurrent use.
type Witness struct {
	cfg    Config
	state  *state
	stored *Position // may be stale, because Accept and the relay also write the entry
}

// NewWitness returns a Witness for cfg.Slot. It ignores cfg.DSN and does not connect.
func NewWitness(cfg Config) (*Witness, error) {
	cfg = cfg.withDefaults()
	s, err := newState(cfg)
	return &Witness{cfg: cfg, state: s}, err
}

// Close closes the Kafka client.
func (w *Witness) Close() { w.state.client.Close() }

// Track returns a reason if db is not the server from which the slot was streamed, or if its WAL
// has gone back. It keeps returning one until [Accept] is called, even after the WAL has caught up.
//
// offset is the reader's position, read before the call, or 0 if the reader is stopped or has none.
// Track stores it if the server is unchanged. A reason may be accompanied by an error.
func (w *Witness) Track(ctx context.Context, db pgsession.Database, offset uint64) (reason string, err error) {
	reason, system, err := w.compare(ctx, db, offset)
	if err == nil && (reason != "" || w.stored == nil) {
		w.stored, _, err = w.state.load(ctx, w.cfg.Slot)
		if err == nil {
			reason, system, err = w.compare(ctx, db, offset)
		}
	}
	if err != nil {
		return reason, err
	}
	if offset == 0 {
		return reason, nil
	}
	next := positionAt(w.cfg, system, pglogrepl.LSN(offset))
	next.Restored = reason != ""
	switch s := w.stored; {
	case s == nil:
		if err := w.state.ensure(ctx); err != nil {
			return reason, err
		}
	case s.Restored, s.System != system:
		return reason, nil
	case next.Restored:
		next.LSN = s.LSN
		next.At = s.At
	case next.LSN <= s.LSN || next.At.Sub(s.At).Abs() < witnessInterval:
		return "", nil
	}
	if err := w.state.store(ctx, next); err != nil {
		return reason, err
	}
	w.stored = &next
	return reason, nil
}

// compare compares the server with the cached entry and the reader's offset.
func (w *Witness) compare(ctx context.Context, db pgsession.Database, offset uint64) (reason string, system System, err error) {
	var id int64
	var end pglogrepl.LSN
	// The name of a WAL file starts with its timeline.
	err = db.QueryRow(ctx, `SELECT system_identifier, ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int,
		current_database(), pg_current_wal_lsn()::text FROM pg_control_system()`).Scan(&id, &system.Timeline, &system.Database, &end)
	if err != nil {
		return "", system, fmt.Errorf("identify server: %w", err)
	}
	system.ID = strconv.FormatUint(uint64(id), 10)
	streamed := pglogrepl.LSN(offset)
	if s := w.stored; s != nil {
		streamed = max(streamed, s.LSN)
		switch {
		case s.System != system:
			return fmt.Sprintf("the slot was streamed from %s, but the server is now %s", s.System, system), system, nil
		case s.Restored:
			return "the server's WAL went back", system, nil
		}
	}
	if end < streamed {
		reason = fmt.Sprintf("the server's WAL went back to %s, but Kafka has events up to %s", end, streamed)
	}
	return reason, system, nil
}
