package testkit

import (
	"fmt"
	"net"
	"net/url"
	"os"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// PgBouncer starts PgBouncer in front of the database at dsn, with the given lines of its
// configuration, and returns the connection string that leads through it. It skips the test if
// PgBouncer is not installed.
func PgBouncer(t testing.TB, dsn string, settings ...string) string {
	t.Helper()
	binary, err := osexec.LookPath("pgbouncer")
	if err != nil {
		binary, err = osexec.LookPath("/usr/sbin/pgbouncer")
		if err != nil {
			t.Skip("pgbouncer is not installed")
		}
	}
	db, err := pgx.ParseConfig(dsn)
	require.NoError(t, err)
	server := fmt.Sprintf("host=%s port=%d user=%s", db.Host, db.Port, db.User)
	if db.Password != "" {
		server += " password=" + db.Password
	}
	if os.Geteuid() == 0 { // PgBouncer does not run as root
		settings = append(settings, "user = nobody")
	}
	port := Port(t)
	file := filepath.Join(t.TempDir(), "pgbouncer.ini")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil,
		"[databases]\n* = %s\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = %d\nunix_socket_dir =\nauth_type = any\n%s\n",
		server, port, strings.Join(settings, "\n")), 0o600))
	cmd := osexec.CommandContext(t.Context(), binary, file)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	addr := fmt.Sprint("127.0.0.1:", port)
	Eventually(t, func() (bool, string) {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return false, "PgBouncer is not listening: " + err.Error()
		}
		return conn.Close() == nil, ""
	})
	return (&url.URL{Scheme: "postgres", User: url.User(db.User), Host: addr, Path: db.Database, RawQuery: "sslmode=disable"}).String()
}
