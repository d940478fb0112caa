package dbidentity

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// FailedOver reports whether the database may be recovered without an operator. It must be the latest one that
// Kafka knows, and have been promoted (see [Identity.PromotedTo]). This process must reach it at a stored address.
func (s State) FailedOver() bool {
	id := s.Identity
	if id == nil || s.Rejected == nil || s.superseded() || id.Kafka != s.topic {
		return false
	}
	if s.Rejected.Code == OtherAddress {
		return false
	}
	return id.PromotedTo(s.Server)
}

// PromotedTo reports whether server has the identity's database on a later timeline, or is in the middle of the
// automatic recovery that follows. It only describes the database, which may still need an operator.
func (id Identity) PromotedTo(server Server) bool {
	if id.Server.SystemID != server.SystemID || id.Server.Database != server.Database {
		return false
	}
	if !id.Done {
		return id.Automatic && server.Timeline >= id.Server.Timeline
	}
	return server.Timeline > id.Server.Timeline
}

// Failover is a recovery that ran without an operator, although commits may have been lost.
type Failover struct {
	// From and To bound the period whose commits may have been lost.
	From time.Time `json:"since"`
	To   time.Time `json:"until"`
	// AllInDoubt says why the events of the outage were put in doubt too. It is empty if they were not.
	AllInDoubt string `json:"allInDoubt,omitempty"`
}

const unreviewedSQL = "automatic AND lost_from IS NOT NULL AND finished_at IS NOT NULL"

// UnreviewedFailovers returns the failovers that no operator has seen, oldest first.
func UnreviewedFailovers(ctx context.Context, db pgsession.Database) ([]Failover, error) {
	return queryFailovers(ctx, db,
		"SELECT lost_from, started_at, all_in_doubt FROM ebb.database_identities WHERE "+unreviewedSQL+" ORDER BY number")
}

// MarkFailoversReviewed is like [UnreviewedFailovers], but later calls omit the failovers that it
// returns.
func MarkFailoversReviewed(ctx context.Context, db pgsession.Database) ([]Failover, error) {
	return queryFailovers(ctx, db, `WITH reviewed AS (UPDATE ebb.database_identities SET automatic = false WHERE `+unreviewedSQL+`
		RETURNING number, lost_from, started_at, all_in_doubt) SELECT lost_from, started_at, all_in_doubt FROM reviewed ORDER BY number`)
}

func queryFailovers(ctx context.Context, db pgsession.Database, sql string) ([]Failover, error) {
	rows, _ := db.Query(ctx, sql) // CollectRows returns the error
	failovers, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Failover])
	if err != nil {
		return nil, fmt.Errorf("list failovers: %w", err)
	}
	return failovers, nil
}
