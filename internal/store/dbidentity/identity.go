package dbidentity

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype/zeronull"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/pgsession"
)

// Server identifies a PostgreSQL server, its timeline and start time, and a database on it.
type Server struct {
	SystemID string
	Timeline int64
	Started  time.Time
	// Database changes when the database or its tables are dropped and restored from a dump.
	Database string
}

func (s Server) String() string {
	return fmt.Sprintf("system %s timeline %d database %s", s.SystemID, s.Timeline, s.Database)
}

// same reports whether s and o have the same server, timeline and database.
func (s Server) same(o Server) bool {
	return s.SystemID == o.SystemID && s.Timeline == o.Timeline && s.Database == o.Database
}

// instance identifies the database during one run of its server. It differs between a database and
// any copy or restore of it.
func (s Server) instance() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %s %d", s.SystemID, s.Timeline, s.Database, s.Started.UnixMicro()))
	return hex.EncodeToString(sum[:8])
}

// Identity is the accepted identity of the saga store's database.
type Identity struct {
	Number int
	Token  uuid.UUID
	Server Server
	// Installation is assigned when the database is first used. Backups and copies share it.
	Installation uuid.UUID
	// Kafka is the ID of the identity topic.
	Kafka uuid.UUID
	// Done is false while a recovery is in progress. The database has no record of calls made since
	// From, and such calls may take effect up to Until. A zero From means that nothing was lost.
	Done        bool
	From, Until time.Time
	// Gaps describes the history that was missing from Kafka during the recovery.
	Gaps []string
	// Automatic reports whether the recovery was run automatically, and no operator has seen it.
	Automatic bool
	// Addresses lists the addresses at which services have used the database.
	Addresses []string
	// ImportsForeign reports whether the operator chose to import the results of another database.
	ImportsForeign bool
}

// ReadServer returns the server's identity. It fails on a standby that has not been promoted.
func ReadServer(ctx context.Context, db pgsession.Database) (s Server, err error) {
	server, err := cdc.ReadServer(ctx, db)
	if err != nil {
		return s, err
	}
	var table string
	err = db.QueryRow(ctx, "SELECT pg_postmaster_start_time(), coalesce(to_regclass('ebb.database_identities')::oid::text, '')").
		Scan(&s.Started, &table)
	if err != nil {
		return s, fmt.Errorf("identify server: %w", err)
	}
	s.SystemID = server.SystemID
	s.Timeline = server.Timeline
	s.Database = fmt.Sprintf("%d/%s", server.Database, table)
	return s, nil
}

// ReadIdentity returns the latest identity, or nil if there is none.
func ReadIdentity(ctx context.Context, db pgsession.Database) (*Identity, error) {
	var id Identity
	err := db.QueryRow(ctx, `SELECT number, token, system_id, timeline, kafka, finished_at IS NOT NULL, lost_from, lost_until,
			installation, oids, gaps, automatic, addresses, imports_foreign
		FROM ebb.database_identities ORDER BY number DESC LIMIT 1`).
		Scan(&id.Number, &id.Token, &id.Server.SystemID, &id.Server.Timeline, &id.Kafka, &id.Done,
			(*zeronull.Timestamptz)(&id.From), (*zeronull.Timestamptz)(&id.Until),
			&id.Installation, &id.Server.Database, &id.Gaps, &id.Automatic, &id.Addresses, &id.ImportsForeign)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read ebb.database_identities: %w", err)
	}
	return &id, nil
}

// IsUsed reports whether a service or a recovery has ever used the database, which need not be migrated.
func IsUsed(ctx context.Context, db pgsession.Database) (used bool, err error) {
	missing, err := pgsession.MissingTables(ctx, db, []string{"ebb.database_identities"})
	if err != nil {
		return false, err
	}
	if len(missing) > 0 {
		return false, nil
	}
	if err := db.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.database_identities)").Scan(&used); err != nil {
		return false, fmt.Errorf("read ebb.database_identities: %w", err)
	}
	return used, nil
}

// LastRestore returns the start of the latest recovery from a possible loss of commits, or zero if there was none.
func LastRestore(ctx context.Context, db pgsession.Database) (time.Time, error) {
	var started zeronull.Timestamptz
	err := db.QueryRow(ctx, "SELECT max(started_at) FROM ebb.database_identities WHERE lost_from IS NOT NULL").Scan(&started)
	if err != nil {
		return time.Time{}, fmt.Errorf("read ebb.database_identities: %w", err)
	}
	return time.Time(started), nil
}
