package pgsession

import (
	"net"
	"time"

	"github.com/jackc/pgx/v5"
)

// Socket returns the network connection of a session.
func Socket(conn *pgx.Conn) net.Conn { return watchedConnOf(conn.PgConn().Conn()).Conn }

// SetResponseTimeout overrides [ResponseTimeout] for a session.
func SetResponseTimeout(conn *pgx.Conn, timeout time.Duration) {
	watched := watchedConnOf(conn.PgConn().Conn())
	watched.watch(watched.backend, timeout)
}
