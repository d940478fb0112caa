package cdc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// ErrStandby is returned for a server that is in recovery, whose slots and WAL say nothing about the
// primary's.
var ErrStandby = errors.New("the server is a standby: connect to the primary")

// Server identifies a database and its history. WAL positions are comparable only within one Server.
type Server struct {
	// SystemID is the system identifier in decimal. Standbys and physical backups share it.
	SystemID string `json:"systemId"`
	// Timeline increases with each promotion and point-in-time recovery.
	Timeline int64 `json:"timeline"`
	// Database is the database's OID, which changes if it is dropped and restored from a dump.
	Database uint32 `json:"databaseOid"`
}

func (s Server) String() string {
	return fmt.Sprintf("system %s timeline %d database %d", s.SystemID, s.Timeline, s.Database)
}

// SharesCatalog reports whether s and other are the same database or physical copies of it, as after
// a failover, so that their OIDs are comparable.
func (s Server) SharesCatalog(other Server) bool {
	return s.SystemID == other.SystemID && s.Database == other.Database
}

// Succeeds reports whether s continues an earlier server on a later timeline, as after the
// promotion of a standby.
func (s Server) Succeeds(earlier Server) bool {
	return s.SharesCatalog(earlier) && s.Timeline > earlier.Timeline
}

// Settings holds the settings of a server that affect streaming and failovers.
type Settings struct {
	// Version is server_version_num, such as 170002.
	Version  int
	WALLevel string
	// SynchronousCommit is the value for the observing session.
	SynchronousCommit       string
	SynchronousStandbyNames string
	// SynchronizedStandbySlots is empty before PostgreSQL 17.
	SynchronizedStandbySlots string
	// FreeSlots and FreeSenders count the replication slots and WAL senders that are not in use.
	FreeSlots, FreeSenders int
}

// Observation is the state of a stream's server, slot and publication.
type Observation struct {
	Stream Stream
	// At is the server's time when the observation began. The commits before it end at or before
	// WALInserted, even those that were not yet written.
	At          time.Time
	WALInserted uint64

	Server      Server
	Settings    Settings
	Slot        Slot
	Publication Publication
	// Location is set only by [Check], because it depends on Ebb's database.
	Location Location
}

// Observe reads the state of a stream from db, the database of its table. It requires no privileges
// and changes nothing. A missing slot, publication or table is not an error. It returns [ErrStandby]
// on a standby.
func Observe(ctx context.Context, db pgsession.Database, s Stream) (now Observation, err error) {
	now.Stream = s
	now.Server, err = ReadServer(ctx, db)
	if err != nil {
		return now, err
	}
	set := &now.Settings
	err = db.QueryRow(ctx, settingsSQL).Scan(&now.At, &now.WALInserted, &set.Version, &set.WALLevel, &set.SynchronousCommit,
		&set.SynchronousStandbyNames, &set.SynchronizedStandbySlots, &set.FreeSlots, &set.FreeSenders)
	if err != nil {
		return now, fmt.Errorf("read server settings: %w", err)
	}
	now.Slot, err = ReadSlot(ctx, db, s.Slot)
	if err != nil {
		return now, err
	}
	now.Publication, err = readPublication(ctx, db, s)
	return now, err
}

const settingsSQL = `SELECT statement_timestamp(), (pg_current_wal_insert_lsn() - '0/0')::bigint,
	current_setting('server_version_num')::int, current_setting('wal_level'), current_setting('synchronous_commit'),
	current_setting('synchronous_standby_names'), coalesce(current_setting('synchronized_standby_slots', true), ''),
	current_setting('max_replication_slots')::int - (SELECT count(*) FROM pg_replication_slots),
	current_setting('max_wal_senders')::int - (SELECT count(*) FROM pg_stat_replication)`

// serverSQL takes the timeline from the control file, because Aurora is reported to deny
// pg_walfile_name. It returns timeline 0 on a standby.
//
// Aurora is also reported to deny the functions that describe a standby's WAL, and to allow
// pg_control_checkpoint and the pg_current_wal functions once logical replication is enabled. It is not
// confirmed that it allows pg_control_system and pg_control_recovery, or that a failover, a restore or
// a clone changes its timeline.
//
// The last checkpoint keeps the old timeline for minutes after a promotion, but the promotion itself
// writes the new one to the minimum recovery point. The next checkpoint takes it over and clears that
// point, so the point must be read first. PostgreSQL evaluates the arguments of greatest in order.
//
// IDENTIFY_SYSTEM would need the replication privilege, with which every service could drop any
// slot. It would also bypass a pooler, and so might reach another server. If a server denies one of
// these functions, Ebb fails, because without the timeline every failover would pass for a restart.
const serverSQL = `SELECT system_identifier::text,
	CASE WHEN pg_is_in_recovery() THEN 0
		ELSE greatest((pg_control_recovery()).min_recovery_end_timeline, (pg_control_checkpoint()).timeline_id) END,
	(SELECT oid FROM pg_database WHERE datname = current_database())
FROM pg_control_system()`

// ReadServer reads only the identity of db's server. It returns [ErrStandby] on a standby.
func ReadServer(ctx context.Context, db pgsession.Database) (s Server, err error) {
	if err := db.QueryRow(ctx, serverSQL).Scan(&s.SystemID, &s.Timeline, &s.Database); err != nil {
		return Server{}, fmt.Errorf("identify server: %w", err)
	}
	if s.Timeline == 0 {
		return Server{}, ErrStandby
	}
	return s, nil
}

// ServerStart returns when db's server was started. A server cannot have lost a streamed commit while
// that time stays the same, whereas a restored one may keep its identity and timeline.
func ServerStart(ctx context.Context, db pgsession.Database) (started time.Time, err error) {
	if err := db.QueryRow(ctx, "SELECT pg_postmaster_start_time()").Scan(&started); err != nil {
		return time.Time{}, fmt.Errorf("read the server's start time: %w", err)
	}
	return started, nil
}
