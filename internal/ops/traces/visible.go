package traces

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/sleep"
)

const (
	visibilityInterval = 20 * time.Millisecond
	// visibilityPolls bounds the wait, because a revision lost in a restore never becomes visible.
	visibilityPolls = 500

	staleSagasSQL = `SELECT EXISTS (SELECT FROM unnest($1::uuid[], $2::bigint[]) AS e (id, revision)
JOIN ebb.sagas s USING (id) WHERE s.revision < e.revision)`
)

type querier interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// awaitVisible waits until each saga has reached the given revision. PostgreSQL can stream a
// transaction before other sessions see its commit, so an event may arrive ahead of the rows that
// were written with it.
func awaitVisible(ctx context.Context, db querier, ids []uuid.UUID, revisions []int64) error {
	for range visibilityPolls {
		var stale bool
		if err := db.QueryRow(ctx, staleSagasSQL, ids, revisions).Scan(&stale); err != nil {
			return fmt.Errorf("read saga revisions: %w", err)
		}
		if !stale {
			break
		}
		if !sleep.For(ctx, visibilityInterval) {
			return ctx.Err()
		}
	}
	return nil
}
