package apply

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// watcherLock identifies the advisory lock that all watchers share. It spells "ebbw".
const watcherLock = 0x65626277

// presence makes a watcher visible to [Watchers]. Unlike a heartbeat, its session ends as soon as the
// process dies.
type presence struct {
	dsn  string
	conn *pgx.Conn
}

// announce opens the session, unless it is still open.
func (p *presence) announce(ctx context.Context) error {
	if p.conn != nil && p.conn.Ping(ctx) == nil {
		return nil
	}
	p.close(ctx)
	conn, err := pgsession.Connect(ctx, p.dsn, "ebb-watch")
	if err != nil {
		return err
	}
	p.conn = conn
	if _, err := conn.Exec(ctx, "SELECT pg_advisory_lock_shared($1, 0)", watcherLock); err != nil {
		p.close(ctx)
		return fmt.Errorf("announce the watcher: %w", err)
	}
	return nil
}

func (p *presence) close(ctx context.Context) {
	if p.conn != nil {
		_ = p.conn.Close(context.WithoutCancel(ctx))
		p.conn = nil
	}
}

// Watchers returns the number of running watchers, and when the latest of them connected. That time
// is the current one if PostgreSQL hides it from the pool's role.
func Watchers(ctx context.Context, pool *pgxpool.Pool) (count int, since time.Time, err error) {
	err = pool.QueryRow(ctx, `SELECT count(*), coalesce(max(backend_start), now()) FROM pg_locks JOIN pg_stat_activity USING (pid)
		WHERE locktype = 'advisory' AND datname = current_database() AND (classid, objid, objsubid) = ($1, 0, 2)`,
		uint32(watcherLock)).Scan(&count, &since)
	if err != nil {
		return 0, time.Time{}, fmt.Errorf("count watchers: %w", err)
	}
	return count, since, nil
}
