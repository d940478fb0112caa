package cdc

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// Location is where a process has reached a source's database. It is zero for a table in Ebb's database, whose
// address package dbidentity checks.
type Location struct {
	// Address is the result of [pgsession.FormatAddress]. On the server of Ebb's database it names only the database,
	// because the two move together.
	Address string
	// Started is when the server was started. It tells a disk snapshot, which keeps its timeline, from the original.
	Started time.Time
}

// readLocation returns the location of db. ebb is Ebb's database.
func readLocation(ctx context.Context, ebb, db pgsession.Database) (Location, error) {
	// Read first: if a shared server restarts in between, db must look like a new instance, whose address is not stored.
	ebbStarted, err := ServerStart(ctx, ebb)
	if err != nil {
		return Location{}, err
	}
	rows, _ := db.Query(ctx, "SELECT pg_postmaster_start_time(), current_database()") // CollectOneRow returns the error
	location, err := pgx.CollectOneRow(rows, func(row pgx.CollectableRow) (l Location, err error) {
		var database string
		if err := row.Scan(&l.Started, &database); err != nil {
			return l, err
		}
		l.Started = l.Started.UTC() // records are compared with ==
		l.Address = pgsession.FormatAddress(&rows.Conn().Config().Config)
		if l.Started.Equal(ebbStarted) {
			l.Address = "database " + database + " on Ebb's server"
		}
		return l, nil
	})
	if err != nil {
		return Location{}, fmt.Errorf("locate the source's database: %w", err)
	}
	return location, nil
}

// MayBeCopy reports whether a source's database is a new server instance, and this process reaches it at another
// address than the one at which the stream was last seen healthy. Only an operator can tell such a database from a copy.
//
// For example, a promoted backup or a disk snapshot on another port may be a copy. A promoted standby behind the same
// host name is not, and neither is a server that has kept running and is now reached through a pooler.
func (a Assessment) MayBeCopy() bool { return mayBeCopy(a.Record, a.Observation) }

func mayBeCopy(was Record, now Observation) bool {
	if was.Location.Address == "" || now.Location.Address == "" {
		return false
	}
	isNewInstance := now.Server != was.Server || !now.Location.Started.Equal(was.Location.Started)
	return isNewInstance && now.Location.Address != was.Location.Address
}

// CopyReason describes a database for which [Assessment.MayBeCopy] is true.
func (a Assessment) CopyReason() string { return copyReason(a.Record, a.Observation) }

func copyReason(was Record, now Observation) string {
	return fmt.Sprintf("its database may be a copy: it is new or its server has restarted, and this process reaches it at %s, "+
		"while the stream was last seen healthy at %s", now.Location.Address, was.Location.Address)
}
