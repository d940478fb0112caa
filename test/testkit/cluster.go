package testkit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	osexec "os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/pgserver"
)

// Cluster is a PostgreSQL primary and its standbys, for one test. The primary's address stays the
// same when it is restored or replaced by a standby. Its methods are not safe for concurrent use.
//
// A cluster runs the first PostgreSQL in PATH.
type Cluster struct {
	t        testing.TB
	root     string
	port     int
	dirs     int
	primary  *pgserver.Server
	running  bool
	standbys []*Standby
}

// Backup is a copy of a server's files. It can be restored any number of times.
type Backup struct{ dir string }

// Databases maps the names of databases to their migration, which may be nil.
type Databases map[string]Migration

// StartCluster starts a primary with the given databases. It stops when the test finishes.
// Clusters with the same databases are copies of one template, so they share a system identifier.
func StartCluster(t testing.TB, databases Databases) *Cluster {
	t.Helper()
	c := &Cluster{t: t, root: ServerDir(t), port: Port(t)}
	t.Cleanup(c.Stop)
	c.start(c.copyOf(clusterTemplate(t, databases)))
	return c
}

// clusterTemplates holds the directories that clusters are copied from, keyed by their databases.
var clusterTemplates struct {
	sync.Mutex
	dirs map[string]string
}

func clusterTemplate(t testing.TB, databases Databases) string {
	t.Helper()
	names := slices.Sorted(maps.Keys(databases))
	var key string
	for _, name := range names {
		key += fmt.Sprintf(" %s=%x", name, reflect.ValueOf(databases[name]).Pointer())
	}
	clusterTemplates.Lock()
	defer clusterTemplates.Unlock()
	if dir, ok := clusterTemplates.dirs[key]; ok {
		return dir
	}
	dir, err := os.MkdirTemp("", "ebb-test-template-")
	require.NoError(t, err)
	c := &Cluster{t: t}
	c.start(dir)
	defer c.Stop()
	require.NoError(t, rehashPassword(Context(t), c.DSN("postgres")))
	for _, name := range names {
		c.Exec("postgres", "CREATE DATABASE "+name)
		if migrate := databases[name]; migrate != nil {
			require.NoError(t, migrate(Context(t), c.DSN(name)))
		}
	}
	if clusterTemplates.dirs == nil {
		clusterTemplates.dirs = map[string]string{}
	}
	clusterTemplates.dirs[key] = dir
	return dir
}

func removeClusterTemplates() error {
	clusterTemplates.Lock()
	defer clusterTemplates.Unlock()
	var errs []error
	for _, dir := range clusterTemplates.dirs {
		errs = append(errs, os.RemoveAll(dir))
	}
	return errors.Join(errs...)
}

// DSN returns the connection string of a database on the primary.
func (c *Cluster) DSN(database string) string { return c.primary.DSN(database) }

// Connect opens a connection to the primary that is closed when the test finishes.
func (c *Cluster) Connect(database string) *pgx.Conn {
	c.t.Helper()
	conn, err := pgx.Connect(Context(c.t), c.DSN(database))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// Exec runs statements on the primary, each in its own transaction.
func (c *Cluster) Exec(database string, statements ...string) {
	c.t.Helper()
	for _, sql := range statements {
		require.NoError(c.t, exec(Context(c.t), c.DSN(database), sql), sql)
	}
}

// SynchronizesSlots reports whether logical replication slots can survive a promotion, which needs
// PostgreSQL 17.
func (c *Cluster) SynchronizesSlots() bool {
	c.t.Helper()
	return queryValue[bool](c.t, c.primary, "SELECT current_setting('server_version_num')::int >= 170000")
}

// Stop shuts the primary down cleanly, if it is running. Connected standbys receive all its WAL.
func (c *Cluster) Stop() {
	c.t.Helper()
	if c.running {
		c.running = false
		require.NoError(c.t, c.primary.Stop(context.Background()))
	}
}

// Crash ends the primary without a checkpoint and without waiting for standbys, if it is running.
func (c *Cluster) Crash() {
	c.t.Helper()
	if !c.running {
		return
	}
	c.running = false
	text, err := os.ReadFile(filepath.Join(c.primary.DataDir(), "data", "postmaster.pid"))
	require.NoError(c.t, err)
	line, _, _ := strings.Cut(string(text), "\n")
	pid, err := strconv.Atoi(line)
	require.NoError(c.t, err)
	require.NoError(c.t, syscall.Kill(pid, syscall.SIGQUIT))
	Receive(c.t, c.primary.Done(), "exit of the primary")
	_ = c.primary.Stop(context.Background()) // reports the crash
}

// Start starts the primary again after Stop or Crash.
func (c *Cluster) Start() {
	c.t.Helper()
	c.start(c.primary.DataDir())
}

// Snapshot stops the primary, copies its files and starts it again. Like a disk snapshot, the copy
// includes the replication slots.
func (c *Cluster) Snapshot() Backup {
	c.t.Helper()
	c.Stop()
	dir := c.copyOf(c.primary.DataDir())
	c.Start()
	return Backup{dir}
}

// BaseBackup copies the running primary with pg_basebackup, which omits the replication slots.
func (c *Cluster) BaseBackup() Backup {
	c.t.Helper()
	return Backup{c.baseBackup()}
}

// Restore replaces the primary with a backup, on the backup's timeline. It stops all standbys.
func (c *Cluster) Restore(b Backup) {
	c.t.Helper()
	c.Stop()
	c.replacePrimary(c.copyOf(b.dir))
}

// RestoreToNewTimeline is like Restore for a BaseBackup, but ends with a promotion, as a
// point-in-time recovery does. Only the missing slots tell the result from a failover.
func (c *Cluster) RestoreToNewTimeline(b Backup) {
	c.t.Helper()
	c.Stop()
	dir := c.copyOf(b.dir)
	require.NoError(c.t, os.WriteFile(filepath.Join(dir, "data", "standby.signal"), nil, 0o644))
	c.promote(c.run(dir, 0))
}

// StartCopy starts a second primary from a backup, at another address. It stops when the test
// finishes.
func (c *Cluster) StartCopy(b Backup) *Cluster {
	c.t.Helper()
	other := &Cluster{t: c.t, root: ServerDir(c.t), port: Port(c.t)}
	c.t.Cleanup(other.Stop)
	other.replacePrimary(other.copyOf(b.dir))
	return other
}

// Dump simulates pg_dump by copying databases within the server. It terminates their sessions so
// that no writes are missed.
func (c *Cluster) Dump(databases ...string) {
	c.t.Helper()
	for _, name := range databases {
		c.disconnect(name)
		c.Exec("postgres", "CREATE DATABASE "+name+"_dump TEMPLATE "+name, "ALTER DATABASE "+name+" ALLOW_CONNECTIONS true")
	}
}

// Load drops databases and recreates them from their Dump.
func (c *Cluster) Load(databases ...string) {
	c.t.Helper()
	c.Drop(databases...)
	for _, name := range databases {
		c.Exec("postgres", "ALTER DATABASE "+name+"_dump RENAME TO "+name)
	}
}

// Drop drops databases with their sessions and replication slots.
func (c *Cluster) Drop(databases ...string) {
	c.t.Helper()
	for _, name := range databases {
		c.disconnect(name)
	}
	for _, name := range databases {
		require.NoError(c.t, dropDatabase(Context(c.t), c.DSN("postgres"), name))
	}
}

func (c *Cluster) disconnect(database string) {
	c.t.Helper()
	c.Exec("postgres", "ALTER DATABASE "+database+" ALLOW_CONNECTIONS false",
		"SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity WHERE datname = '"+database+"'")
}

// replacePrimary starts the files in dir at the primary's address, without standbys.
func (c *Cluster) replacePrimary(dir string) {
	c.t.Helper()
	for _, s := range c.standbys {
		s.Disconnect()
	}
	c.standbys = nil
	c.start(dir)
	c.waitForStandbys()
}

func (c *Cluster) start(dir string) {
	c.t.Helper()
	c.primary = c.run(dir, c.port)
	c.running = true
}

func (c *Cluster) run(dir string, port int) *pgserver.Server {
	c.t.Helper()
	server, err := pgserver.Start(context.Background(), pgserver.Config{
		DataDir:  dir,
		Port:     port,
		Settings: map[string]string{"max_connections": "150", "shared_buffers": "64MB", "wal_retrieve_retry_interval": "100ms"},
		Logger:   slog.New(slog.DiscardHandler),
	})
	require.NoError(c.t, err)
	return server
}

// baseBackup runs pg_basebackup with additional flags and returns the new server's directory.
func (c *Cluster) baseBackup(flags ...string) string {
	c.t.Helper()
	from := c.primary.DataDir()
	to := c.newDir()
	require.NoError(c.t, os.Mkdir(to, 0o755))
	c.command("cp", "-a", filepath.Join(from, "password"), to)
	bin := queryValue[string](c.t, c.primary, "SELECT setting FROM pg_config() WHERE name = 'BINDIR'")
	flags = append(flags, "--checkpoint=fast", "--no-sync", "--no-manifest", "--dbname", c.DSN("postgres"), "-D", filepath.Join(to, "data"))
	c.command(filepath.Join(bin, "pg_basebackup"), flags...)
	c.command("chown", "-R", "--reference="+filepath.Join(from, "data"), to)
	return to
}

func (c *Cluster) copyOf(dir string) string {
	c.t.Helper()
	to := c.newDir()
	c.command("cp", "-a", dir, to)
	return to
}

func (c *Cluster) newDir() string {
	c.dirs++
	return filepath.Join(c.root, "server"+strconv.Itoa(c.dirs))
}

func (c *Cluster) command(name string, args ...string) {
	c.t.Helper()
	out, err := osexec.CommandContext(Context(c.t), name, args...).CombinedOutput()
	require.NoError(c.t, err, "%s: %s", filepath.Base(name), out)
}

// queryValue returns the result of a query with one row and one column.
func queryValue[T any](t testing.TB, server *pgserver.Server, sql string, args ...any) T {
	t.Helper()
	ctx := Context(t)
	conn, err := pgx.Connect(ctx, server.DSN("postgres"))
	require.NoError(t, err)
	defer func() { _ = conn.Close(ctx) }()
	var value T
	require.NoError(t, conn.QueryRow(ctx, sql, args...).Scan(&value), sql)
	return value
}
