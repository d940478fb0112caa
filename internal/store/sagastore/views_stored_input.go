package sagastore

import (
	"context"
	"fmt"
)

// MayReuseInput reports whether a call that was made with a version can still be repeated, asked about or undone. Each of those
// receives the input of the original call.
//
// No index covers the query, so use it only to confirm a suspected problem.
func (vs *Views) MayReuseInput(ctx context.Context, v *Version) (bool, error) {
	const sql = `SELECT EXISTS (SELECT FROM ebb.steps t WHERE t.destination = $1 AND t.spec_version = $2 AND t.direction = 'do'
		AND (t.undo_mode = 'pinned' OR t.state IN ('CALLING', 'RESOLVING') OR t.doubt <> '' AND t.state IN ('WAITING', 'READY', 'PARKED'))
		AND NOT EXISTS (SELECT FROM ebb.steps u
			WHERE (u.saga_id, u.destination, u.direction) = (t.saga_id, t.destination, 'undo') AND u.state IN ('SUCCEEDED', 'SKIPPED')))`
	var found bool
	if err := vs.pool.QueryRow(ctx, sql, v.Name, v.Version).Scan(&found); err != nil {
		return false, fmt.Errorf("find the calls of %s version %d: %w", v.Name, v.Version, err)
	}
	return found, nil
}
