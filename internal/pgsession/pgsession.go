package pgsession

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
)

const (
	// IdleInTransaction is how long a session may be idle in a transaction.
	IdleInTransaction = 10 * time.Second
	// Unanswered is how long the other side may send no response, not even one of its kernel.
	Unanswered = quiet + probes*between
)

// Keepalive probes begin when the connection has been idle for quiet.
const (
	quiet   = 10 * time.Second
	between = 5 * time.Second
	probes  = 3
)

// ErrDSN means that a connection string is invalid. It does not quote the string, which may hold a password.
var ErrDSN = errors.New("not a PostgreSQL connection string")

// Parse parses a connection string. app is the session's application_name.
func Parse(dsn, app string) (*pgx.ConnConfig, error) {
	cfg, err := pgx.ParseConfig(dsn)
	if err != nil {
		return nil, ErrDSN
	}
	bound(cfg, app)
	return cfg, nil
}

// Pool is Parse for a pool of at most conns sessions.
func Pool(dsn, app string, conns int32) (*pgxpool.Config, error) {
	cfg, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, ErrDSN
	}
	bound(cfg.ConnConfig, app)
	cfg.MaxConns = conns
	reloadCredentials(cfg, dsn)
	discardStale(cfg)
	return cfg, nil
}

// Connect opens a single session.
func Connect(ctx context.Context, dsn, app string) (*pgx.Conn, error) {
	cfg, err := Parse(dsn, app)
	if err != nil {
		return nil, err
	}
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("connect to PostgreSQL: %w", err)
	}
	return conn, nil
}

// DB is Parse for users of database/sql, such as migrations.
func DB(dsn, app string) (*sql.DB, error) {
	cfg, err := Parse(dsn, app)
	if err != nil {
		return nil, err
	}
	return stdlib.OpenDB(*cfg), nil
}

// bound sets the timeouts by which client and server detect that the other is gone.
func bound(cfg *pgx.ConnConfig, app string) {
	cfg.RuntimeParams["application_name"] = app
	// Not as startup parameters: a pooler refuses unknown ones, and `ebb doctor` must be able to connect to report the
	// pooler.
	cfg.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		_, err := conn.Exec(ctx, settings(cfg.RuntimeParams)).ReadAll()
		return err
	}
	dialer := &net.Dialer{
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: quiet, Interval: between, Count: probes},
		Control:         control,
	}
	cfg.DialFunc = dialer.DialContext
}

// settings returns the statements for settings that the connection string lacks, and for those that defaults of a role
// or database must not change.
func settings(given map[string]string) string {
	var set strings.Builder
	set.WriteString("SET default_transaction_isolation = 'read committed';")
	for _, s := range []struct{ name, value string }{
		{"idle_in_transaction_session_timeout", ms(IdleInTransaction)},
		{"tcp_keepalives_idle", seconds(quiet)},
		{"tcp_keepalives_interval", seconds(between)},
		{"tcp_keepalives_count", strconv.Itoa(probes)},
		{"tcp_user_timeout", ms(Unanswered)}, // no probes while data is unacknowledged
		{"lock_timeout", "0"},                // wait for locks: the settings above end a session that holds one for long
	} {
		if _, ok := given[s.name]; !ok {
			fmt.Fprintf(&set, "SET %s = %s;", s.name, s.value)
		}
	}
	return set.String()
}

func ms(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }

func seconds(d time.Duration) string { return strconv.FormatInt(int64(d/time.Second), 10) }
