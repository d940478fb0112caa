package main

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/embedded/pgserver"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/test/harness/child"
)

// host is the environment of one run: a scratch directory, a PostgreSQL server and ebb processes.
type host struct {
	ebb  version
	sync bool   // whether commits call fsync
	dir  string // working directory of ebb, where it finds sources/, consumers/ and .ebb/
	dsn  string
	db   *pgxpool.Pool
	env  []string // added to the environment of ebb

	apiHost    string         // IP address on which the API listens
	apiLatency time.Duration  // the API's response time
	broker     string         // address of the Compose stack's Kafka
	api        *apiProcess    // set by runProgram
	containers map[string]int // process that runs each Compose service and its health checks
	startup    time.Duration  // that `docker compose up` took

	pids     []int       // of the ebb processes
	fail     func(error) // cancels the run
	cleanups []func()    // called in reverse order
}

// sessionName is the application_name of the benchmark's own database sessions.
const sessionName = "benchmark"

// withHost calls run with a fresh host. It cancels the context if an ebb process exits. If
// statistics is true, the server tracks statements, which costs some CPU.
func (b *bench) withHost(ctx context.Context, statistics bool, run func(context.Context, *host) error) error {
	return b.withBareHost(ctx, func(ctx context.Context, h *host) error {
		if err := h.startPostgres(ctx, statistics); err != nil {
			return err
		}
		return run(ctx, h)
	})
}

// withBareHost is like withHost, but starts no PostgreSQL server.
func (b *bench) withBareHost(ctx context.Context, run func(context.Context, *host) error) error {
	dir, err := os.MkdirTemp("", "ebb-benchmark-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	h := &host{ebb: b.current, sync: !b.quick, dir: dir, apiHost: "127.0.0.1", apiLatency: b.apiLatency, fail: cancel}
	defer func() {
		for _, cleanup := range slices.Backward(h.cleanups) {
			cleanup()
		}
	}()
	err = run(ctx, h)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// Values for the statistics parameter of withHost.
const (
	withStatistics    = true
	withoutStatistics = false
)

// cleanup registers a function to call when the run finishes.
func (h *host) cleanup(f func()) { h.cleanups = append(h.cleanups, f) }

func (h *host) startPostgres(ctx context.Context, statistics bool) error {
	server := pgserver.Config{
		DataDir: filepath.Join(h.dir, "postgres"), Sync: h.sync, Ephemeral: true, Logger: slog.New(slog.DiscardHandler),
	}
	if statistics {
		server.Settings = map[string]string{"shared_preload_libraries": "pg_stat_statements"}
	}
	pg, err := pgserver.Start(ctx, server)
	if err != nil {
		return err
	}
	h.cleanup(func() { _ = pg.Stop(context.WithoutCancel(ctx)) })
	h.dsn = pg.DSN("postgres")
	h.db, err = h.openPool(ctx, h.dsn)
	if err != nil {
		return err
	}
	if statistics {
		_, err = h.db.Exec(ctx, "CREATE EXTENSION pg_stat_statements")
	}
	return err
}

// openPool returns a pool that is closed when the run finishes.
func (h *host) openPool(ctx context.Context, dsn string) (*pgxpool.Pool, error) {
	cfg, err := pgsession.Pool(dsn, sessionName, 64)
	if err != nil {
		return nil, err
	}
	cfg.ConnConfig.ConnectTimeout = stallTimeout // a full load opens all connections at once, on a saturated machine
	pool, err := pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return nil, err
	}
	h.cleanup(pool.Close)
	return pool, nil
}

// copyFiles copies Ebb's files and directories that match the patterns to the same paths in
// the working directory.
func (h *host) copyFiles(patterns ...string) error {
	root := os.DirFS(h.ebb.tree)
	copyFile := func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return nil
		}
		text, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		return h.writeFile(name, text)
	}
	for _, pattern := range patterns {
		names, err := fs.Glob(root, pattern)
		if err != nil {
			return err
		}
		for _, name := range names {
			if err := fs.WalkDir(root, name, copyFile); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeFile writes a file in the working directory. Containers can read and execute it.
func (h *host) writeFile(name string, content []byte) error {
	path := filepath.Join(h.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o755)
}

// gracePeriod is how long an ebb process may take to exit after SIGTERM.
const gracePeriod = 30 * time.Second

func (h *host) command(ctx context.Context, args ...string) *exec.Cmd {
	return h.programCommand(ctx, h.ebb.binary, append([]string{"--log-level", "warn"}, args...)...)
}

func (h *host) programCommand(ctx context.Context, binary string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Dir = h.dir
	cmd.Env = append(os.Environ(), h.env...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = gracePeriod
	return cmd
}

// run runs an ebb command to completion.
func (h *host) run(ctx context.Context, args ...string) error {
	if out, err := h.command(ctx, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("ebb %s: %w\n%s", args[0], err, out)
	}
	return nil
}

// start starts an ebb service that runs until the host is cleaned up, and returns its process ID.
func (h *host) start(ctx context.Context, args ...string) (pid int, err error) {
	// Services stop in reverse order, so that the broker outlives its clients.
	return h.startCommand("ebb "+args[0], h.command(context.WithoutCancel(ctx), args...))
}

// startHandler builds the sample's Go handler, and starts it like a service.
func (h *host) startHandler(ctx context.Context) error {
	binary := filepath.Join(h.dir, "inventory")
	if err := h.ebb.compile(ctx, handlerPackage, binary); err != nil {
		return err
	}
	_, err := h.startCommand("inventory", h.programCommand(context.WithoutCancel(ctx), binary))
	return err
}

func (h *host) startCommand(name string, cmd *exec.Cmd) (pid int, err error) {
	run, err := child.Start(cmd, h.dir)
	if err != nil {
		return 0, fmt.Errorf("start %s: %w", name, err)
	}
	go func() {
		<-run.Done
		text, _ := os.ReadFile(run.Log)
		h.fail(fmt.Errorf("%s exited; last lines of its log:\n%s", name, text[max(0, len(text)-2000):]))
	}()
	h.cleanup(func() { run.Stop(gracePeriod) })
	h.pids = append(h.pids, run.Cmd.Process.Pid)
	return run.Cmd.Process.Pid, nil
}

// up starts all services in one process and waits until they are ready.
func (h *host) up(ctx context.Context) (runfile.File, error) {
	at, err := h.launch(ctx, "--no-simulator", "--http", "127.0.0.1:0")
	if err != nil {
		return at, err
	}
	return at, until(ctx, "ready processes", func() bool { return child.Probe(ctx, at.HTTP+"/readyz") == nil })
}

// upSplit starts the infrastructure and each of the services in its own process, and registers the
// destination files.
func (h *host) upSplit(ctx context.Context, services ...string) (runfile.File, error) {
	at, err := h.launch(ctx, "--infra", "--partitions", "4")
	if err != nil {
		return at, err
	}
	if err := h.run(ctx, "apply"); err != nil {
		return at, err
	}
	for _, name := range services {
		if _, err := h.start(ctx, "run", name, "--ops", "127.0.0.1:0"); err != nil {
			return at, err
		}
	}
	return at, nil
}

// launch starts `ebb up` and waits for its addresses.
func (h *host) launch(ctx context.Context, flags ...string) (at runfile.File, err error) {
	if _, err := h.start(ctx, append([]string{"up", "--postgres", h.dsn, fmt.Sprint("--sync=", h.sync)}, flags...)...); err != nil {
		return at, err
	}
	err = until(ctx, "started processes", func() bool {
		at, err = runfile.Read(runfile.Path(filepath.Join(h.dir, ".ebb")))
		return err == nil
	})
	return at, err
}

// vacuumAndCheckpoint does the work that follows a bulk insert, so that PostgreSQL does not do it during a measurement.
func (h *host) vacuumAndCheckpoint(ctx context.Context) error {
	for _, sql := range []string{"VACUUM ANALYZE", "CHECKPOINT"} {
		if _, err := h.db.Exec(ctx, sql); err != nil {
			return fmt.Errorf("%s: %w", sql, err)
		}
	}
	return nil
}

// number returns the result of a query for one number. An error cancels the run.
func (h *host) number(ctx context.Context, sql string, args ...any) (n float64) {
	if err := h.db.QueryRow(ctx, sql, args...).Scan(&n); err != nil {
		h.fail(fmt.Errorf("%s: %w", sql, err))
	}
	return n
}

// count returns the number of rows that a FROM clause selects. An error cancels the run.
func (h *host) count(ctx context.Context, from string, args ...any) int {
	return int(h.number(ctx, "SELECT count(*) FROM "+from, args...))
}

// stallTimeout is how long a run may make no progress. It is generous to allow for busy machines.
const stallTimeout = 2 * time.Minute

// await waits until count reaches want, for as long as it keeps increasing.
func await(ctx context.Context, what string, want int, count func() int) error {
	last := 0
	progressed := time.Now()
	for {
		switch got := count(); {
		case got >= want:
			return nil
		case got > last:
			last = got
			progressed = time.Now()
		case time.Since(progressed) > stallTimeout:
			return fmt.Errorf("%s: stalled at %d of %d for %s", what, got, want, stallTimeout)
		}
		if !sleep.For(ctx, 100*time.Millisecond) {
			return ctx.Err()
		}
	}
}

// until waits for a condition.
func until(ctx context.Context, what string, done func() bool) error {
	return await(ctx, what, 1, func() int {
		if done() {
			return 1
		}
		return 0
	})
}
