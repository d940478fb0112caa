package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// ebbProcess is `ebb up`, running in a temporary copy of the project.
type ebbProcess struct {
	binary string
	dir    string
	env    []string
	up     *exec.Cmd
	exited chan struct{} // closed when up has exited
}

// startEbb starts `ebb up` with the variables in env, to which the project's files refer.
func startEbb(binary, project string, env []string) (*ebbProcess, error) {
	binary, err := exec.LookPath(binary)
	if err != nil {
		return nil, err
	}
	binary, err = filepath.Abs(binary)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "ebb-checkout-")
	if err != nil {
		return nil, err
	}
	// The caller's settings could point at another installation.
	inherited := slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "EBB_") })
	e := &ebbProcess{binary: binary, dir: dir, env: slices.Concat(inherited, env)}
	if err := e.start(project); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return e, nil
}

func (e *ebbProcess) start(project string) error {
	// Under root, PostgreSQL runs as another user, who must be able to enter the directory.
	if err := os.Chmod(e.dir, 0o755); err != nil {
		return err
	}
	for _, name := range []string{"sources", "consumers"} {
		if err := os.CopyFS(filepath.Join(e.dir, name), os.DirFS(filepath.Join(project, name))); err != nil {
			return fmt.Errorf("copy %s: %w", filepath.Join(project, name), err)
		}
	}
	return e.launch()
}

// launch starts the process. It continues with the data of a previous one.
func (e *ebbProcess) launch() error {
	log, err := os.OpenFile(filepath.Join(e.dir, "ebb.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	up := exec.Command(e.binary, "up", "--http", "127.0.0.1:0")
	up.Dir = e.dir
	up.Env = e.env
	up.Stdout = log
	up.Stderr = log
	up.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // after Ctrl-C, the database must outlive the shop
	if err := up.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	go func() {
		_ = up.Wait() // the log has the reason
		close(exited)
	}()
	e.up = up
	e.exited = exited
	return nil
}

// addresses holds the fields of .ebb/run.json that the demo uses.
type addresses struct {
	PID     int    `json:"pid"`
	DSN     string `json:"dsn"`
	Console string `json:"http"`
}

func (e *ebbProcess) readAddresses() (addresses, error) {
	var a addresses
	text, err := os.ReadFile(filepath.Join(e.dir, ".ebb", "run.json"))
	if err != nil {
		return a, err
	}
	err = json.Unmarshal(text, &a)
	return a, err
}

// waitForAddresses returns the addresses of the process, once it is running.
func (e *ebbProcess) waitForAddresses(ctx context.Context) (addresses, error) {
	var a addresses
	err := e.waitFor(ctx, func() (ok bool, err error) {
		a, err = e.readAddresses()
		if errors.Is(err, fs.ErrNotExist) {
			return false, nil
		}
		return a.PID == e.up.Process.Pid, err
	})
	return a, err
}

// waitFor polls until done reports true or fails, Ebb exits, or ctx ends.
func (e *ebbProcess) waitFor(ctx context.Context, done func() (bool, error)) error {
	for {
		ok, err := done()
		if err != nil {
			return err
		}
		if ok {
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-e.exited:
			return errors.New("ebb up has exited")
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// run runs an ebb command against this instance. It returns the standard output, even if the command
// fails. The error then wraps an *exec.ExitError.
func (e *ebbProcess) run(ctx context.Context, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	command := exec.CommandContext(ctx, e.binary, args...)
	command.Dir = e.dir
	command.Env = e.env
	command.Stderr = &stderr
	output, err := command.Output()
	if err != nil {
		return output, fmt.Errorf("ebb %s: %w\n%s%s", strings.Join(args, " "), err, output, &stderr)
	}
	return output, nil
}

var pendingTimeout = regexp.MustCompile(`(?m)^pending_timeout: .*$`)

// setPendingTimeout changes how long a customer has to pay, in the copy of authorize.yaml.
func (e *ebbProcess) setPendingTimeout(ctx context.Context, timeout string) error {
	path := filepath.Join(e.dir, "consumers", "authorize.yaml")
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	// Ebb watches the directory, so the file is replaced in one step.
	draft := filepath.Join(e.dir, "authorize.yaml")
	if err := os.WriteFile(draft, pendingTimeout.ReplaceAll(text, []byte("pending_timeout: "+timeout)), 0o600); err != nil {
		return err
	}
	if err := os.Rename(draft, path); err != nil {
		return err
	}
	_, err = e.run(ctx, "apply")
	return err
}

// withLog adds Ebb's log, which stop deletes, to a failure. An interrupt is returned without it.
func (e *ebbProcess) withLog(ctx context.Context, failure error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	log, err := os.ReadFile(filepath.Join(e.dir, "ebb.log"))
	if err != nil {
		return errors.Join(failure, err)
	}
	return fmt.Errorf("%w\n\nEbb's log:\n%s", failure, log)
}

// stop waits for Ebb to shut down with its database, and deletes the directory.
func (e *ebbProcess) stop() error {
	err := e.up.Process.Signal(syscall.SIGTERM)
	if err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-e.exited
	return os.RemoveAll(e.dir)
}
