package e2e

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/embedded/pgserver"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// databaseServer is a dedicated PostgreSQL server for one test. It can be copied, restored and
// failed over without changing its address.
type databaseServer struct {
	t       testing.TB
	root    string
	current *pgserver.Server
	port    int
	n       int
}

// databaseFiles is a copy of a server's files.
type databaseFiles struct{ dir string }

// startServer starts a server with the empty tables of Ebb and the sample. It stops when the test
// finishes.
func startServer(t testing.TB) *databaseServer {
	t.Helper()
	s := &databaseServer{t: t, root: testkit.ServerDir(t), port: testkit.Port(t)}
	t.Cleanup(s.stop)
	files := s.dir()
	s.command("cp", "-a", templateDir(t), files.dir)
	s.start(files)
	return s
}

// serverTemplate holds the files that every server is copied from. TestMain removes them.
var serverTemplate struct {
	once sync.Once
	dir  string
}

// templateDir returns the template directory, creating it on first use.
func templateDir(t testing.TB) string {
	t.Helper()
	serverTemplate.once.Do(func() {
		dir, err := os.MkdirTemp("", "ebb-test-template-")
		require.NoError(t, err)
		s := &databaseServer{t: t}
		s.start(databaseFiles{dir})
		defer s.stop()
		s.onServer("CREATE DATABASE ebb")
		s.onServer("CREATE DATABASE orders")
		require.NoError(t, postgres.Migrate(testkit.Context(t), s.current.DSN("orders")))
		require.NoError(t, sagastore.Migrate(testkit.Context(t), s.DSN()))
		serverTemplate.dir = dir
	})
	require.NotEmpty(t, serverTemplate.dir, "another test has failed to create the template")
	return serverTemplate.dir
}

// DSN returns the connection string of the database.
func (s *databaseServer) DSN() string { return s.current.DSN("ebb") }

func (s *databaseServer) start(f databaseFiles) {
	s.t.Helper()
	s.current = s.run(f, s.port)
}

func (s *databaseServer) run(f databaseFiles, port int) *pgserver.Server {
	s.t.Helper()
	current, err := pgserver.Start(context.WithoutCancel(s.t.Context()), pgserver.Config{DataDir: f.dir, Port: port,
		Settings: map[string]string{"max_connections": "150", "shared_buffers": "64MB"}, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(s.t, err)
	return current
}

func (s *databaseServer) stop() {
	if s.current != nil {
		require.NoError(s.t, s.current.Stop(context.WithoutCancel(s.t.Context())))
		s.current = nil
	}
}

func (s *databaseServer) connect(database string) *pgx.Conn {
	s.t.Helper()
	conn, err := pgx.Connect(s.t.Context(), s.current.DSN(database))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// Copy stops the server, copies its files and restarts it.
func (s *databaseServer) Copy() databaseFiles {
	s.t.Helper()
	from := s.current.DataDir()
	s.stop()
	to := s.dir()
	s.command("cp", "-a", from, to.dir)
	s.start(databaseFiles{from})
	return to
}

// Restore restarts the server from the given files, at the same address.
func (s *databaseServer) Restore(f databaseFiles) {
	s.t.Helper()
	s.stop()
	s.start(f)
}

// databases lists the databases of Ebb and the sample.
var databases = []string{"ebb", "orders"}

// Dump simulates a dump by copying the databases within the server. It terminates their sessions so
// that no writes are missed.
func (s *databaseServer) Dump() databaseFiles {
	s.t.Helper()
	for _, name := range databases {
		s.disconnect(name)
		s.onServer("CREATE DATABASE "+name+"_dump TEMPLATE "+name, "ALTER DATABASE "+name+" ALLOW_CONNECTIONS true")
	}
	return databaseFiles{}
}

// Load drops the databases and their replication slots, and recreates the databases from the dump.
func (s *databaseServer) Load(databaseFiles) {
	s.t.Helper()
	for _, name := range databases {
		s.disconnect(name)
	}
	for _, name := range databases {
		s.drop(name)
	}
	for _, name := range databases {
		s.onServer("ALTER DATABASE " + name + "_dump RENAME TO " + name)
	}
}

func (s *databaseServer) disconnect(database string) {
	s.t.Helper()
	s.onServer("ALTER DATABASE "+database+" ALLOW_CONNECTIONS false",
		"SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity WHERE datname = '"+database+"'")
}

func (s *databaseServer) drop(database string) {
	s.t.Helper()
	s.onServer("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE database = '"+database+"'",
		"DROP DATABASE "+database+" WITH (FORCE)")
}

func (s *databaseServer) onServer(statements ...string) {
	s.t.Helper()
	conn := s.connect("postgres")
	for _, sql := range statements {
		_, err := conn.Exec(s.t.Context(), sql)
		require.NoError(s.t, err, sql)
	}
}

// StartCopy starts a second server from the given files, at a different address, and returns its
// DSN.
func (s *databaseServer) StartCopy(f databaseFiles) string {
	s.t.Helper()
	other := s.run(f, 0)
	s.t.Cleanup(func() { _ = other.Stop(context.Background()) })
	return other.DSN("ebb")
}

// Standby creates an asynchronous standby, waits for it to catch up, and stops it so that it misses
// later commits.
func (s *databaseServer) Standby() databaseFiles {
	s.t.Helper()
	to := s.dir()
	from := s.current.DataDir()
	require.NoError(s.t, os.Mkdir(to.dir, 0o755))
	s.command("cp", "-a", filepath.Join(from, "password"), to.dir)
	conn := s.connect("postgres")
	var bin string
	require.NoError(s.t, conn.QueryRow(s.t.Context(), "SELECT setting FROM pg_config() WHERE name = 'BINDIR'").Scan(&bin))
	data := filepath.Join(to.dir, "data")
	s.command(filepath.Join(bin, "pg_basebackup"), "-R", "-X", "stream", "-c", "fast", "-d", s.current.DSN("postgres"), "-D", data)
	s.command("chown", "-R", "--reference="+filepath.Join(from, "data"), to.dir)
	standby := s.run(to, 0)
	behind, err := pgx.Connect(s.t.Context(), standby.DSN("postgres"))
	require.NoError(s.t, err)
	testkit.Eventually(s.t, func() (bool, string) {
		var end string
		var caught bool
		require.NoError(s.t, conn.QueryRow(s.t.Context(), "SELECT pg_current_wal_flush_lsn()::text").Scan(&end))
		require.NoError(s.t, behind.QueryRow(s.t.Context(), "SELECT pg_last_wal_replay_lsn() >= $1::text::pg_lsn", end).Scan(&caught))
		return caught, "the standby has not caught up with " + end
	})
	require.NoError(s.t, behind.Close(s.t.Context()))
	require.NoError(s.t, standby.Stop(context.WithoutCancel(s.t.Context())))
	return to
}

// FailOver stops the server permanently and promotes the standby in its place.
func (s *databaseServer) FailOver(f databaseFiles) {
	s.t.Helper()
	s.Restore(f)
	conn := s.connect("postgres")
	var done bool
	require.NoError(s.t, conn.QueryRow(s.t.Context(), "SELECT pg_promote()").Scan(&done))
	require.True(s.t, done)
}

func (s *databaseServer) dir() databaseFiles {
	s.n++
	return databaseFiles{filepath.Join(s.root, "copy"+strconv.Itoa(s.n))}
}

func (s *databaseServer) command(name string, args ...string) {
	s.t.Helper()
	out, err := exec.CommandContext(testkit.Context(s.t), name, args...).CombinedOutput()
	require.NoError(s.t, err, fmt.Sprintf("%s: %s", filepath.Base(name), out))
}
