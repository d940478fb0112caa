package signin

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Revocations records the sessions that were signed out. All processes must share it.
type Revocations interface {
	Revoke(ctx context.Context, session string) error
	IsRevoked(ctx context.Context, session string) (bool, error)
}

// revocationTimeout keeps an unreachable database from blocking requests.
const revocationTimeout = 5 * time.Second

// PostgresRevocations stores revocations in ebb.revoked_sessions.
type PostgresRevocations struct{ Pool *pgxpool.Pool }

// Revoke records a revocation and purges old ones. They are kept far longer than a session lasts,
// so that clock skew cannot revive one.
func (p PostgresRevocations) Revoke(ctx context.Context, session string) error {
	ctx, cancel := context.WithTimeout(ctx, revocationTimeout)
	defer cancel()
	_, err := p.Pool.Exec(ctx, `WITH purged AS (DELETE FROM ebb.revoked_sessions WHERE revoked_at < now() - interval '30 days' AND id <> $1)
		INSERT INTO ebb.revoked_sessions (id) VALUES ($1) ON CONFLICT DO NOTHING`, session)
	return err
}

// IsRevoked reports whether the session was revoked.
func (p PostgresRevocations) IsRevoked(ctx context.Context, session string) (revoked bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, revocationTimeout)
	defer cancel()
	err = p.Pool.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.revoked_sessions WHERE id = $1)", session).Scan(&revoked)
	return revoked, err
}
