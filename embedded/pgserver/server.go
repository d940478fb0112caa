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
)

const (
	// Timeout of a fast shutdown. It writes a checkpoint and waits until the relay has confirmed the WAL, which it cannot without Kafka.
	fastFor = 10 * time.Second
	quitFor = 10 * time.Second // timeout of an immediate shutdown, and of SIGKILL
)

// Server is a running PostgreSQL server. Its methods are safe for concurrent use.
type Server struct {
	folder   folder
	port     int
	password string
	major    int

	lifeline *os.File // closing it is the request to shut down
	stopOnce sync.Once

	stopping chan struct{} // closed by Stop
	ended    chan struct{} // closed when server and supervisor have ended
	err      error         // set before that
	done     chan struct{} // closed when the data folder is free for another server
}

// startTimeout bounds initdb, recovery after a crash and the wait for a previous server.
const startTimeout = 2 * time.Minute

// Start starts a server on cfg.DataDir and returns when it accepts connections. The first start creates the cluster.
// Start waits for a previous server on the same folder that is still shutting down. Cancelling ctx ends the start, not
// a started server; use Stop for that.
func Start(ctx context.Context, cfg Config) (*Server, error) {
	if !hooked.Load() {
		return nil, ErrNotHooked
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
	f := folder{path: path, who: who}
	s, err := start(ctx, cfg, f)
	if err != nil {
		return nil, fmt.Errorf("start PostgreSQL: %w", err)
	}
	cfg.Logger.InfoContext(ctx, "pgserver: PostgreSQL is ready", "major", s.major, "port", s.port, "data_dir", f.path)
	return s, nil
}

func start(ctx context.Context, cfg Config, f folder) (*Server, error) {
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
		_, ended := errors.AsType[*ExitError](err)
		if lost := s != nil && cfg.Port == 0 && !portIsFree(s.port); !ended || attempt == 50 || !unclean && !lost {
			break
		}
		// Another process took the port meanwhile, or processes of a killed server still hold its shared memory.
		_, err = waitUntil(ctx, 200*time.Millisecond, func() bool { return false })
	}
	_ = owner.Close()
	return nil, err
}

// initialize creates the cluster, unless there is one.
func (f folder) initialize(ctx context.Context, cfg Config, inst installation) error {
	if cfg.Fresh {
		if err := os.RemoveAll(f.pgdata()); err != nil {
			return fmt.Errorf("remove the previous cluster: %w", err)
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

// run runs the server on a cluster. With an error of the server it returns the server too, which has ended.
func run(ctx context.Context, cfg Config, f folder, inst installation) (*Server, error) {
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
	s := &Server{folder: f, port: port, password: password, major: inst.major, stopping: make(chan struct{}),
		ended: make(chan struct{}), done: make(chan struct{})}
	if err := s.launch(cfg, inst); err != nil {
		return nil, err
	}
	if err := s.awaitReady(ctx); err != nil {
		s.abandon()
		return s, err
	}
	return s, nil
}

// release closes the owner lock when the server has ended.
func (s *Server) release(owner *os.File) {
	go func() {
		<-s.ended
		_ = owner.Close()
		close(s.done)
	}()
}

// install finds the server to run, or downloads it.
func install(ctx context.Context, cfg Config, f folder) (installation, error) {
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
	cfg.Logger.DebugContext(ctx, "pgserver: no usable PostgreSQL is installed", "searched", missing.Looked)
	if inst, err = fetch(ctx, cfg, f.who, major); err != nil {
		missing.Fetch = err
		return installation{}, missing
	}
	return inst, nil
}

// choosePort returns the configured port, else the stored one if it is free, else any free one.
func choosePort(cfg Config, f folder) (int, error) {
	if cfg.Port != 0 {
		if !portIsFree(cfg.Port) {
			return 0, fmt.Errorf("port %d of 127.0.0.1 is taken: stop what listens there, or choose another port", cfg.Port)
		}
		return cfg.Port, nil
	}
	text, _ := os.ReadFile(f.file("port")) // without it, or with nonsense in it, any port will do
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
		return fmt.Errorf("find our own executable: %w", err)
	}
	log, err := os.OpenFile(s.folder.log(), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("open the server's log: %w", err)
	}
	defer func() { _ = log.Close() }()
	orders, lifeline, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("make the lifeline: %w", err)
	}
	defer func() { _ = orders.Close() }()
	report, reporting, err := os.Pipe()
	if err != nil {
		_ = lifeline.Close()
		return fmt.Errorf("make the report pipe: %w", err)
	}
	defer func() { _ = report.Close() }()

	cmd := exec.Command(exe)
	cmd.Args = []string{"ebb-postgres-supervisor"}
	cmd.Env = append(serverEnv(), superviseEnv+"=1")
	// Inherit no descriptors: otherwise a reader of our output would see its end only when the server ends.
	cmd.Stdin, cmd.Stdout, cmd.Stderr = orders, reporting, log
	cmd.SysProcAttr = detached()
	err = cmd.Start()
	_ = reporting.Close()
	if err != nil {
		_ = lifeline.Close()
		return fmt.Errorf("start the supervisor: %w", err)
	}
	s.lifeline = lifeline
	go s.watch(cmd)

	o := order{
		Postgres: inst.tool("postgres"), PGData: s.folder.realPGData(), Log: s.folder.log(),
		Drop: s.folder.who.drop, UID: s.folder.who.uid, GID: s.folder.who.gid,
		FastFor: fastFor, QuitFor: quitFor, Immediate: cfg.Ephemeral,
	}
	if cfg.Ephemeral {
		o.Remove = s.folder.path
	}
	var st started
	err = json.NewEncoder(lifeline).Encode(o)
	if err == nil {
		err = json.NewDecoder(report).Decode(&st)
	}
	if err == nil && st.Error != "" {
		err = errors.New(st.Error)
	}
	if err != nil {
		s.abandon()
		return fmt.Errorf("start the server under its supervisor: %w", err)
	}
	return nil
}

// watch waits for the supervisor. If that was killed, the server may still run, and watch shuts it down.
func (s *Server) watch(cmd *exec.Cmd) {
	waitErr := cmd.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), fastFor+2*quitFor)
	defer cancel()
	if pid, _ := s.folder.postmasterState(); s.folder.runs(ctx, pid) {
		_ = s.folder.endOrphan(ctx, pid)
	}
	select {
	case <-s.stopping:
		if waitErr != nil {
			s.err = s.exitError("stop", cmd)
		}
	default:
		s.err = s.exitError("run", cmd)
	}
	close(s.ended)
}

func (s *Server) exitError(op string, cmd *exec.Cmd) error {
	text, _ := os.ReadFile(s.folder.log())
	return &ExitError{Op: op, Status: cmd.ProcessState.String(), Log: s.folder.log(), Tail: tail(string(text), 15)}
}

// awaitReady waits until the server accepts a connection, which includes recovery after a crash.
func (s *Server) awaitReady(ctx context.Context) error {
	for {
		ready, err := waitUntil(ctx, time.Second, func() bool {
			select {
			case <-s.ended:
				return true
			default:
				_, status := s.folder.postmasterState()
				return status == "ready"
			}
		})
		if err != nil {
			return fmt.Errorf("server on port %d is not ready: %w (see %s)", s.port, err, s.folder.log())
		}
		if ready {
			break
		}
	}
	select {
	case <-s.ended:
		var exit *ExitError
		if errors.As(s.err, &exit) {
			exit.Op = "start"
		}
		return s.err
	default:
	}
	conn, err := pgx.Connect(ctx, s.DSN("postgres"))
	if err != nil {
		return fmt.Errorf("connect to the started server: %w", err)
	}
	return conn.Close(ctx)
}

// abandon stops a server that did not start.
func (s *Server) abandon() {
	s.requestStop()
	<-s.ended
}

func (s *Server) requestStop() {
	s.stopOnce.Do(func() {
		close(s.stopping)
		_ = s.lifeline.Close()
	})
}

// DSN returns the connection string of a database on this server, over TCP and with the password.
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

// DataDir returns the folder of the server's files: the requested one, or the system folder that replaces it.
func (s *Server) DataDir() string { return s.folder.path }

// Port returns the TCP port on 127.0.0.1.
func (s *Server) Port() int { return s.port }

// Major returns the release of the server.
func (s *Server) Major() int { return s.major }

// Done returns a channel that is closed when the server has ended for any reason.
func (s *Server) Done() <-chan struct{} { return s.done }

// Err returns an *ExitError if the server has ended without Stop, and otherwise nil.
func (s *Server) Err() error {
	select {
	case <-s.done:
		return s.err
	default:
		return nil
	}
}

// Stop shuts the server down, which rolls back open transactions, and waits for its end. It may be called more than
// once. If ctx ends first, the shutdown continues.
func (s *Server) Stop(ctx context.Context) error {
	s.requestStop()
	select {
	case <-s.done:
		return s.err
	case <-ctx.Done():
		return fmt.Errorf("postgres on %s is still shutting down: %w", s.folder.path, ctx.Err())
	}
}

// maxLog is the size at which the log of earlier starts is rotated.
const maxLog = 16 << 20

func rotateLog(path string) error {
	info, err := os.Stat(path)
	if err != nil || info.Size() < maxLog {
		return nil // none yet, or small
	}
	if err := os.Rename(path, path+".1"); err != nil {
		return fmt.Errorf("rotate the server's log: %w", err)
	}
	return nil
}
