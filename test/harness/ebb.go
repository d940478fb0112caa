package harness

import (
	"cmp"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/producer/sample/orderservice"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/test/testkit"
)

// Options configures a pipeline. The zero value uses a testkit database and the shipped
// destinations, with their URLs unset.
type Options struct {
	// Sim provides the destination URLs. If nil, they must be set in Env.
	Sim *Sim
	// BuiltinSim makes the child run its own simulator, without random failures, in place of Sim.
	BuiltinSim bool
	// Destinations is the directory of destination files. It defaults to the shipped files.
	Destinations string
	// Embedded makes the child run its own PostgreSQL server, which stops when the child exits.
	Embedded bool
	// DSN specifies a database to use instead of a testkit database. The child creates the sample's
	// database on the same server.
	DSN string
	// Slot names the replication slot. It must be unique if DSN is on a server that tests share.
	Slot string
	// Batch is the maximum number of claims or results per transaction. Zero selects the default.
	Batch int
	// Partitions is the number of partitions for new topics. Zero selects the default.
	Partitions int
	// Args holds additional flags.
	Args []string
	// Env holds NAME=value environment variables for every run.
	Env []string
	// Failpoints sets EBB_FAILPOINTS for the first run. For later runs, pass the variable to
	// Restart.
	Failpoints string
	// NoWait makes Start return without waiting for the child to be ready. Use AwaitReady to wait.
	NoWait bool
}

// Ebb is an installation that runs in one child process (`ebb up`), or whose infrastructure alone
// does (`ebb up --infra`). Its commands and services find it by its data directory.
type Ebb struct {
	*Installation
	*Process
	t        testing.TB
	opts     Options
	data     string
	dsn      string // empty for an embedded database
	services bool   // infrastructure only; services run in separate processes

	mu    sync.Mutex
	pools map[string]*pgxpool.Pool
}

// New returns an `ebb up` that has not started, for commands that must run first. Start it with
// Restart.
func New(t testing.TB, o Options) *Ebb {
	t.Helper()
	return newEbb(t, o, false)
}

// Start starts `ebb up` and waits until it is ready.
func Start(t testing.TB, o Options) *Ebb {
	t.Helper()
	return start(t, o, false)
}

// StartInfra starts `ebb up --infra`, for use with services in separate processes, and applies the
// destination files.
func StartInfra(t testing.TB, o Options) *Ebb {
	t.Helper()
	e := start(t, o, true)
	if !o.NoWait {
		e.ApplyDestinations()
	}
	return e
}

func start(t testing.TB, o Options, services bool) *Ebb {
	t.Helper()
	e := newEbb(t, o, services)
	var once []string
	if o.Failpoints != "" {
		once = append(once, "EBB_FAILPOINTS="+o.Failpoints)
	}
	e.Launch(once...)
	if !o.NoWait {
		e.AwaitReady()
	}
	return e
}

func newEbb(t testing.TB, o Options, services bool) *Ebb {
	t.Helper()
	if o.Destinations == "" {
		o.Destinations = ShippedDestinations(t)
	}
	e := &Ebb{Installation: NewInstallation(t, o.Env...), t: t, opts: o, services: services}
	e.pools = map[string]*pgxpool.Pool{}
	e.slot = cmp.Or(o.Slot, "ebb_outbox")
	switch {
	case o.DSN != "":
		e.dsn = o.DSN
	case !o.Embedded:
		e.dsn = testkit.FreshDB(t, sagastore.Migrate) // Ebb creates publications and slots
		e.slot = cmp.Or(o.Slot, testkit.Name(t, "slot"))
		e.Setenv(orderservice.DSNVariable + "=" + testkit.FreshDB(t, postgres.Migrate))
	}
	e.data = testkit.ServerDir(t)
	e.flags = []string{"--data", e.data}
	if o.Embedded {
		t.Cleanup(e.awaitPostgresExit) // before its directory is removed
	}
	if o.Sim != nil {
		e.Setenv(o.Sim.URLs()...)
	}
	e.Process = e.newProcess("up", e.args())
	t.Cleanup(e.closePools) // before the database is dropped
	return e
}

func (e *Ebb) args() []string {
	args := []string{"up", "--slot", e.slot}
	if e.dsn != "" {
		args = append(args, "--postgres", e.dsn)
	}
	partitions := e.opts.Partitions
	if e.services {
		args = append(args, "--infra")
		partitions = cmp.Or(partitions, 4) // so that instances of a service share the work
	}
	if partitions > 0 {
		args = append(args, "--partitions", strconv.Itoa(partitions))
	}
	if !e.services {
		args = append(args, "--http", "127.0.0.1:0", "--destinations", e.opts.Destinations)
		if e.opts.BuiltinSim {
			args = append(args, "--quiet", "--simulator-http", "127.0.0.1:0")
		} else {
			args = append(args, "--no-simulator")
		}
		if e.opts.Batch > 0 {
			args = append(args, "--batch", strconv.Itoa(e.opts.Batch))
		}
	}
	return append(args, e.opts.Args...)
}

// Restart relaunches the child with the same data and waits until it is ready. env applies to this
// run only.
func (e *Ebb) Restart(env ...string) {
	e.t.Helper()
	e.Launch(env...)
	e.AwaitReady()
}

// Addresses reads run.json. ok is false until the latest run has written it.
func (e *Ebb) Addresses() (a runfile.File, ok bool) {
	a, err := runfile.Read(runfile.Path(e.data))
	return a, err == nil && a.PID == e.PID()
}

// API returns the base URL of the order API, if it is known.
func (e *Ebb) API() string {
	a, _ := e.Addresses()
	return a.HTTP
}

// Ops returns the base URL of the readiness and metrics endpoints, if it is known.
func (e *Ebb) Ops() string {
	a, _ := e.Addresses()
	return a.Ops
}

// Data returns the data directory.
func (e *Ebb) Data() string { return e.data }

// Destinations returns the directory of destination files.
func (e *Ebb) Destinations() string { return e.opts.Destinations }

// Slot returns the name of the replication slot.
func (e *Ebb) Slot() string { return e.slot }

// AwaitReady waits until the latest run is ready. It fails the test if the process exits first.
func (e *Ebb) AwaitReady() {
	e.t.Helper()
	e.await(func() (bool, string) {
		a, ok := e.Addresses()
		switch {
		case !ok:
			return false, "no addresses in run.json yet"
		case e.services:
			return true, ""
		}
		return ready(a.Ops)
	})
	e.resetPools()
}

// client returns an HTTP client whose connections are closed when the test finishes.
func client(t testing.TB) *http.Client {
	transport := &http.Transport{MaxIdleConnsPerHost: 16}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: testkit.Timeout}
}

// DSN returns the connection string of the pipeline's database.
func (e *Ebb) DSN() string {
	if e.dsn != "" {
		return e.dsn
	}
	a, _ := e.Addresses()
	return a.DSN
}

// DB returns a pool for Ebb's database.
func (e *Ebb) DB() *pgxpool.Pool {
	e.t.Helper()
	return e.pool(e.DSN())
}

// OrdersDSN returns the connection string of the sample order service's database, or "" if the
// pipeline does not run the sample.
func (e *Ebb) OrdersDSN() string {
	a, _ := e.Addresses()
	return a.Variables[orderservice.DSNVariable]
}

// OrdersDB returns a pool for the sample order service's database.
func (e *Ebb) OrdersDB() *pgxpool.Pool {
	e.t.Helper()
	dsn := e.OrdersDSN()
	require.NotEmpty(e.t, dsn, "run.json does not locate the sample's database")
	return e.pool(dsn)
}

func (e *Ebb) pool(dsn string) *pgxpool.Pool {
	e.t.Helper()
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.pools[dsn] == nil {
		pool, err := pgxpool.New(e.t.Context(), dsn)
		require.NoError(e.t, err)
		e.pools[dsn] = pool
	}
	return e.pools[dsn]
}

// resetPools closes all pooled connections because the database may have stopped with the previous
// run.
func (e *Ebb) resetPools() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, p := range e.pools {
		p.Reset()
	}
}

func (e *Ebb) closePools() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, p := range e.pools {
		p.Close()
	}
}

// ApplyDestinations registers the destination files, and removes the destinations that have none.
func (e *Ebb) ApplyDestinations() {
	e.t.Helper()
	e.Run(0, "apply", "--slot", e.slot, "--prune", "--destinations", e.opts.Destinations)
}

// PostgresPID returns the process ID of the embedded database, or 0 if there is none.
func (e *Ebb) PostgresPID() int {
	a, _ := e.Addresses()
	if a.Postgres == "" {
		return 0
	}
	for _, path := range []string{filepath.Join(a.Postgres, "data", "postmaster.pid"), filepath.Join(a.Postgres, "postmaster.pid")} {
		text, err := os.ReadFile(path)
		if err != nil {
			continue
		}
		first, _, _ := strings.Cut(string(text), "\n")
		if pid, err := strconv.Atoi(strings.TrimSpace(first)); err == nil && syscall.Kill(pid, 0) == nil {
			return pid
		}
	}
	return 0
}

// KillPostgres kills the embedded database with SIGKILL, if it is running.
func (e *Ebb) KillPostgres() {
	if pid := e.PostgresPID(); pid > 0 {
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
}

// KillWithPostgres kills both the child and its embedded database with SIGKILL.
func (e *Ebb) KillWithPostgres() {
	e.KillPostgres()
	e.Kill()
	e.awaitPostgresExit() // a killed process keeps its PID until it is reaped
}

// awaitPostgresExit waits until the supervisor has stopped the database of a child that has exited.
func (e *Ebb) awaitPostgresExit() {
	testkit.Eventually(e.t, func() (bool, string) { return e.PostgresPID() == 0, "embedded database has not exited" })
}
