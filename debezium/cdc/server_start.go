package cdc

import (
	"context"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/pgsession"
)

// ServerStart returns when db's server was started. A server cannot have lost a streamed commit while
// that time stays the same, whereas a restored one may keep its identity and timeline.
func ServerStart(ctx context.Context, db pgsession.Database) (started time.Time, err error) {
	if err := db.QueryRow(ctx, "SELECT pg_postmaster_start_time()").Scan(&started); err != nil {
		return time.Time{}, fmt.Errorf("read the server's start time: %w", err)
	}
	return started, nil
}
