package pgserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/sleep"
)

const (
	// fastShutdownTimeout is the timeout for a fast shutdown, which writes a checkpoint and waits for
	// the relay to confirm the WAL. The relay cannot do so while Kafka is down.
	fastShutdownTimeout      = 10 * time.Second
	immediateShutdownTimeout = 10 * time.Second // timeout for an immediate shutdown and for SIGKILL
)

// Server is a running PostgreSQL server. Its methods are safe for concurrent use.
type Server struct {
	dir      directory
	port     int
	password string
	major    int

	controlPipe *os.File // closed to request shutdown
	stopOnce    sync.Once

	stopping chan struct{} // closed by Stop
	exited   chan struct{} // closed when server and supervisor have exited
	err      error         // set before ended is closed
	done     chan struct{} // closed when the data directory is released
}

// startTimeout limits the time for initdb, crash recovery and waiting for a previous server.
const startTimeout = 2 * time.Minute

// Start starts a server in cfg.DataDir, creating the cluster if necessary, and returns once it
// accepts connections. If a previous server in that directory is still shutting down, Start waits
// for it. Canceling ctx aborts startup but does not stop a running server; use Stop for that.
func Start(ctx context.Context, cfg Config) (*Server, error) {
	if !hooked.Load() {
		return nil, ErrNotSupervised
	}
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	who, err := serverAccount()
	if err != nil {
		return nil, err
	}
	path, leftover := who.dataDir(cfg.DataDir)
	cfg.Fresh = cfg.Fresh || leftover
	f := directory{path: path, account: who}
	s, err := start(ctx, cfg, f)
	if err != nil {
		return nil, fmt.Errorf("start PostgreSQL: %w", err)
	}
	cfg.Logger.InfoContext(ctx, "pgserver: PostgreSQL is ready", "major", s.major, "port", s.port, "data_dir", f.path)
	return s, nil
}

func start(ctx context.Context, cfg Config, f directory) (*Server, error) {
	inst, err := install(ctx, cfg, f)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := f.prepare(); err != nil {
		return nil, err
	}
	owner, err := f.lockOwner()
	if err != nil {
		return nil, err
	}
	unclean, err := f.clearPrevious(ctx, cfg)
	if err == nil {
		err = f.initialize(ctx, cfg, inst)
	}
	for attempt := 0; err == nil; attempt++ {
		var s *Server
		s, err = run(ctx, cfg, f, inst)
		if err == nil {
			s.release(owner)
			return s, nil
		}
		_, exited := errors.AsType[*ExitError](err)
		if lost := s != nil && cfg.Port == 0 && !portIsFree(s.port); !exited || attempt == 50 || !unclean && !lost {
			break
		}
		// Retry, because another process took the port or a killed server's children still hold its
		// shared memory.
		sleep.For(ctx, 200*time.Millisecond)
		err = ctx.Err()
	}
	_ = owner.Close()
	return nil, err
}

// initialize creates the cluster if it does not exist.
func (f directory) initialize(ctx context.Context, cfg Config, inst installation) error {
	if cfg.Fresh {
		if err := os.RemoveAll(f.pgdata()); err != nil {
			return fmt.Errorf("remove previous cluster: %w", err)
		}
	}
	if err := f.linkFrom(cfg.DataDir); err != nil {
		return err
	}
	if _, err := f.password(); err != nil {
		return err
	}
	major, err := f.major()
	if err == nil && major == 0 {
		err = f.initdb(ctx, inst, cfg.Sync)
	}
	return err
}

// run starts a server on an existing cluster. If it launches but does not become ready, run returns
// the stopped server along with the error.
func run(ctx context.Context, cfg Config, f directory, inst installation) (*Server, error) {
	password, err := f.password()
	if err != nil {
		return nil, err
	}
	port, err := choosePort(cfg, f)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(rotateLog(f.log()), f.configure(cfg, port), f.write("port", strconv.Itoa(port)+"\n")); err != nil {
		return nil, err
	}
	s := &Server{dir: f, port: port, password: password, major: inst.major, stopping: make(chan struct{}),
		exited: make(chan struct{}), done: make(chan struct{})}
	if err := s.launch(cfg, inst); err != nil {
		return nil, err
	}
	if err := s.awaitReady(ctx); err != nil {
		s.abandon()
		return s, err
	}
	return s, nil
}

// release releases the owner lock once the server exits.
func (s *Server) release(owner *os.File) {
	go func() {
		<-s.exited
		_ = owner.Close()
		close(s.done)
	}()
}

// install finds a PostgreSQL installation or downloads one.
func install(ctx context.Context, cfg Config, f directory) (installation, error) {
	major, err := f.major()
	if err != nil {
		return installation{}, err
	}
	if cfg.Fresh {
		major = 0
	}
	inst, missing := find(ctx, candidates(ctx), major)
	if err := ctx.Err(); err != nil {
		return installation{}, err // the search may be incomplete
	}
	if missing == nil {
		return inst, nil
	}
	cfg.Logger.DebugContext(ctx, "pgserver: no usable PostgreSQL is installed", "searched", missing.Searched)
	inst, err = fetch(ctx, cfg, f.account, major)
	if err != nil {
		missing.Fetch = err
		return installation{}, missing
	}
	return inst, nil
}

// choosePort returns the configured port if set, the saved port if it is free, or any free port.
func choosePort(cfg Config, f directory) (int, error) {
	if cfg.Port != 0 {
		if !portIsFree(cfg.Port) {
			return 0, fmt.Errorf("port %d on 127.0.0.1 is already in use: stop the process using it, or choose another port", cfg.Port)
		}
		return cfg.Port, nil
	}
	text, _ := os.ReadFile(f.file("port")) // if missing or invalid, use any port
	if port, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil && port > 0 && port < 65536 && portIsFree(port) {
		return port, nil
	}
	return freePort()
}

func portIsFree(port int) bool {
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err != nil {
		return false
	}
	_ = l.Close()
	return true
}

// launch starts the supervisor, which starts the server.
func (s *Server) launch(cfg Config, inst installation) error {
	exe, err := os.Executable()
	if err != nil {
		return fmt.Errorf("locate executable: %w", err)
	}
	log, err := os.OpenFile(s.dir.log(), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("open server log: %w", err)
	}
	defer func() { _ = log.Close() }()
	orders, controlPipe, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("create control pipe: %w", err)
	}
	defer func() { _ = orders.Close() }()
	report, reporting, err := os.Pipe()
	if err != nil {
		_ = controlPipe.Close()
		return fmt.Errorf("create report pipe: %w", err)
	}
	defer func() { _ = report.Close() }()

	cmd := exec.Command(exe)
	cmd.Args = []string{"ebb-postgres-supervisor"}
	cmd.Env = append(serverEnv(), superviseEnv+"=1")
	// Do not inherit standard streams, or a reader of this process's output would not see EOF until
	// the server exits.
	cmd.Stdin = orders
	cmd.Stdout = reporting
	cmd.Stderr = log
	cmd.SysProcAttr = detached()
	err = cmd.Start()
	_ = reporting.Close()
	if err != nil {
		_ = controlPipe.Close()
		return fmt.Errorf("start supervisor: %w", err)
	}
	s.controlPipe = controlPipe
	go s.watch(cmd)

	o := supervisorConfig{
		Postgres: inst.tool("postgres"), PGData: s.dir.realPGData(), Log: s.dir.log(),
		Drop: s.dir.account.dropPrivileges, UID: s.dir.account.uid, GID: s.dir.account.gid,
		Immediate: cfg.Ephemeral,
	}
	if cfg.Ephemeral {
		o.Remove = s.dir.path
	}
	var st startReport
	err = json.NewEncoder(controlPipe).Encode(o)
	if err == nil {
		err = json.NewDecoder(report).Decode(&st)
	}
	if err == nil && st.Error != "" {
		err = errors.New(st.Error)
	}
	if err != nil {
		s.abandon()
		return fmt.Errorf("start supervised server: %w", err)
	}
	return nil
}

// watch waits for the supervisor to exit. If it was killed and the server is still running, watch
// stops the server.
func (s *Server) watch(cmd *exec.Cmd) {
	waitErr := cmd.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), fastShutdownTimeout+2*immediateShutdownTimeout)
	defer cancel()
	if pid, _ := s.dir.postmasterState(); s.dir.isRunning(ctx, pid) {
		_ = s.dir.stopOrphan(ctx, pid)
	}
	select {
	case <-s.stopping:
		if waitErr != nil {
			s.err = s.exitError("stop", cmd)
		}
	default:
		s.err = s.exitError("run", cmd)
	}
	close(s.exited)
}

func (s *Server) exitError(op string, cmd *exec.Cmd) error {
	text, _ := os.ReadFile(s.dir.log())
	return &ExitError{Op: op, Status: cmd.ProcessState.String(), Log: s.dir.log(), Tail: tail(string(text), 15)}
}

// awaitReady waits until the server has finished any crash recovery and accepts a connection.
func (s *Server) awaitReady(ctx context.Context) error {
	for {
		select {
		case <-s.exited:
			if exit, ok := errors.AsType[*ExitError](s.err); ok {
				exit.Op = "start"
			}
			return s.err
		default:
		}
		if _, status := s.dir.postmasterState(); status == "ready" {
			break
		}
		if !sleep.For(ctx, pollInterval) {
			return fmt.Errorf("server on port %d is not ready: %w (see %s)", s.port, ctx.Err(), s.dir.log())
		}
	}
	conn, err := pgx.Connect(ctx, s.DSN("postgres"))
	if err != nil {
		return fmt.Errorf("connect to server: %w", err)
	}
	return conn.Close(ctx)
}

// abandon stops a server that failed to start.
func (s *Server) abandon() {
	s.requestStop()
	<-s.exited
}

func (s *Server) requestStop() {
	s.stopOnce.Do(func() {
		close(s.stopping)
		_ = s.controlPipe.Close()
	})
}

// DSN returns a TCP connection string for the named database, including the password.
func (s *Server) DSN(database string) string {
	u := url.URL{
		Scheme:   "postgres",
		User:     url.UserPassword(Role, s.password),
		Host:     net.JoinHostPort("127.0.0.1", strconv.Itoa(s.port)),
		Path:     "/" + database,
		RawQuery: "sslmode=disable",
	}
	return u.String()
}

// DataDir returns the location of the server's files, which is either the requested directory or
// the system fallback.
func (s *Server) DataDir() string { return s.dir.path }

// Port returns the TCP port on 127.0.0.1.
func (s *Server) Port() int { return s.port }

// Done returns a channel that is closed when the server exits for any reason.
func (s *Server) Done() <-chan struct{} { return s.done }

// Err returns an *ExitError if the server exited unexpectedly or did not shut down cleanly, and nil
// otherwise.
func (s *Server) Err() error {
	select {
	case <-s.done:
		return s.err
	default:
		return nil
	}
}

// Stop shuts the server down, rolling back open transactions, and waits for it to exit. It is safe
// to call more than once. If ctx is canceled first, the shutdown continues in the background.
func (s *Server) Stop(ctx context.Context) error {
	s.requestStop()
	select {
	case <-s.done:
		return s.err
	case <-ctx.Done():
		return fmt.Errorf("postgres on %s is still shutting down: %w", s.dir.path, ctx.Err())
	}
}

// maxLog is the size in bytes at which the log is rotated on startup.
const maxLog = 16 << 20

func rotateLog(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return nil // there is no log yet
	}
	if info.Size() < maxLog {
		return nil
	}
	if err := os.Rename(path, path+".1"); err != nil {
		return fmt.Errorf("rotate server log: %w", err)
	}
	return nil
}

// freePort returns a free port on 127.0.0.1.
func freePort() (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, fmt.Errorf("find a free port: %w", err)
	}
	defer func() { _ = l.Close() }()
	return l.Addr().(*net.TCPAddr).Port, nil
}
