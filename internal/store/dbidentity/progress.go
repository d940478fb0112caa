package dbidentity

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// FinishedRecovery describes the end of a recovery.
type FinishedRecovery struct {
	// At is by the database's clock.
	At time.Time
	// Automatic is that of the recovery's [Identity].
	Automatic bool
}

// LastRecovery returns the latest recovery that has finished, or the zero value if there is none.
func LastRecovery(ctx context.Context, db pgsession.Database) (last FinishedRecovery, err error) {
	err = db.QueryRow(ctx, `SELECT finished_at, automatic FROM ebb.database_identities
		WHERE number > 1 AND finished_at IS NOT NULL ORDER BY number DESC LIMIT 1`).Scan(&last.At, &last.Automatic)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return last, fmt.Errorf("read the last recovery: %w", err)
	}
	return last, nil
}
