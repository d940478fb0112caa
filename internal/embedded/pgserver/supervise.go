package pgserver

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
)

// superviseEnv marks the re-executed binary as a supervisor.
const superviseEnv = "EBB_POSTGRESRUN_SUPERVISE"

// hooked reports whether this program has called MaybeSupervise; see ErrNotSupervised.
var hooked atomic.Bool

// supervisorConfig is the supervisor's configuration, sent as the first line of its standard input.
// EOF on that stream requests shutdown.
type supervisorConfig struct {
	Postgres  string
	PGData    string
	Log       string
	Drop      bool
	UID, GID  int
	Remove    string // directory to delete after shutdown, if any
	Immediate bool   // skip the fast shutdown because the data is discarded
}

// startReport is the supervisor's only message, on its standard output.
type startReport struct {
	Error string
}

// MaybeSupervise must be the first call in main, or in TestMain of a test binary that calls Start.
// It normally returns immediately. In a supervisor process launched by Start, it runs the server
// and never returns.
func MaybeSupervise() {
	hooked.Store(true)
	if os.Getenv(superviseEnv) == "" {
		return
	}
	if err := supervise(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "pgserver supervisor:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func supervise(lifeline io.Reader, report io.Writer) error {
	// Only the parent may stop the supervisor. A signal to the process group must not stop the
	// server while clients are using it, and SIGPIPE after the parent exits must not kill the
	// supervisor.
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	// The parent-death signal is bound to the thread that started the server.
	runtime.LockOSThread()

	in := bufio.NewReader(lifeline)
	line, err := in.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("read supervisor config: %w", err)
	}
	var o supervisorConfig
	if err := json.Unmarshal(line, &o); err != nil {
		return fmt.Errorf("read supervisor config: %w", err)
	}
	cmd, err := startServer(o)
	if err != nil {
		_ = json.NewEncoder(report).Encode(startReport{Error: err.Error()})
		return err
	}
	_ = json.NewEncoder(report).Encode(startReport{})

	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	parentGone := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, in)
		close(parentGone)
	}()

	var result error
	select {
	case err := <-ended:
		return err // unexpected exit; keep the directory for debugging
	case <-parentGone:
		result = shutDown(cmd.Process, o, ended)
	}
	if o.Remove != "" {
		if err := os.RemoveAll(o.Remove); err != nil {
			return errors.Join(result, fmt.Errorf("remove data directory: %w", err))
		}
	}
	return result
}

func startServer(o supervisorConfig) (*exec.Cmd, error) {
	log, err := os.OpenFile(o.Log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open server log: %w", err)
	}
	defer func() { _ = log.Close() }()
	cmd := exec.Command(o.Postgres, "-D", o.PGData)
	cmd.Dir = o.PGData
	cmd.Env = serverEnv()
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = serverAttr(account{dropPrivileges: o.Drop, uid: o.UID, gid: o.GID})
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", o.Postgres, err)
	}
	return cmd, nil
}

// serverEnv returns a minimal environment, so that the server inherits no PG* variables or secrets.
func serverEnv() []string {
	return []string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C", "TZ=UTC"}
}

// shutdownSteps escalate from fast to immediate shutdown to SIGKILL. A fast shutdown rolls back open
// transactions and writes a checkpoint, while an immediate one requires crash recovery on the next
// start. Neither loses commits.
var shutdownSteps = []struct {
	signal  syscall.Signal
	timeout time.Duration
}{
	{syscall.SIGINT, fastShutdownTimeout},
	{syscall.SIGQUIT, immediateShutdownTimeout},
	{syscall.SIGKILL, immediateShutdownTimeout},
}

func shutDown(p *os.Process, o supervisorConfig, ended <-chan error) error {
	steps := shutdownSteps
	if o.Immediate {
		steps = steps[1:]
	}
	for _, s := range steps {
		_ = p.Signal(s.signal) // if it has already exited, the select below handles it
		select {
		case err := <-ended:
			var exit *exec.ExitError
			if o.Immediate && errors.As(err, &exit) {
				return nil // expected after an immediate shutdown
			}
			return err
		case <-time.After(s.timeout):
		}
	}
	return errors.New("server did not exit after SIGKILL")
}
