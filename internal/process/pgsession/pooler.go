package pgsession

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// ErrSharedSession indicates a connection pooler that shares server sessions between clients.
// Session locks, settings and LISTEN would silently stop working.
var ErrSharedSession = errors.New("the connection pooler is in transaction or statement mode, which Ebb does not support")

// sessionMode holds the poolers that passed checkPooler. Each is probed once per process, because
// the probe needs a second session, for which the clients of a full pooler would wait on each other.
var sessionMode = struct {
	sync.Mutex
	passed map[string]bool
}{passed: map[string]bool{}}

// probeTimeout limits how long a probe of a full pooler blocks the process's other connections.
const probeTimeout = 10 * time.Second

// Pooled reports whether conn leads to a connection pooler. A pooler sends its own process ID at
// startup, because cancel requests refer to that ID.
func Pooled(ctx context.Context, conn *pgconn.PgConn) (bool, error) {
	pid, err := backendPID(ctx, conn)
	return err == nil && pid != fmt.Sprint(conn.PID()), err
}

// NeedsDirect reports whether a pooler rejected a startup parameter, as it does for replication.
func NeedsDirect(err error) bool {
	pgErr, ok := errors.AsType[*pgconn.PgError](err)
	// PgBouncer uses protocol_violation for all of its errors.
	return ok && pgErr.Code == "08P01" && strings.Contains(pgErr.Message, "unsupported startup parameter")
}

// checkPooler returns ErrSharedSession unless conn has a server session of its own.
func checkPooler(ctx context.Context, cfg pgconn.Config, conn *pgconn.PgConn) error {
	if cfg.RuntimeParams["replication"] != "" { // never shared, in any mode
		return nil
	}
	if pooled, err := Pooled(ctx, conn); !pooled {
		return err
	}
	key := fmt.Sprint(conn.Conn().RemoteAddr(), " ", cfg.User, " ", cfg.Database)
	sessionMode.Lock()
	defer sessionMode.Unlock()
	if sessionMode.passed[key] {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	cfg.AfterConnect = nil
	other, err := pgconn.ConnectConfig(ctx, &cfg)
	if err != nil {
		return err
	}
	defer other.Close(ctx)
	// A pooler does not report its mode to clients. If it reuses the latest idle session, both clients
	// see the same backend. If it rotates sessions, a client sees two.
	backends := map[*pgconn.PgConn]string{}
	for range 4 {
		for _, c := range []*pgconn.PgConn{conn, other, other, conn} {
			pid, err := backendPID(ctx, c)
			if err != nil {
				return err
			}
			previous := backends[c]
			backends[c] = pid
			if previous != "" && previous != pid || backends[conn] == backends[other] {
				return ErrSharedSession
			}
		}
	}
	sessionMode.passed[key] = true
	return nil
}

func backendPID(ctx context.Context, conn *pgconn.PgConn) (string, error) {
	results, err := conn.Exec(ctx, "SELECT pg_backend_pid()").ReadAll()
	if err != nil {
		return "", err
	}
	return string(results[0].Rows[0][0]), nil
}
