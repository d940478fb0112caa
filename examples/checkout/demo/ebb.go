package main

import (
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
	exited chan struct{}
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
	e := &ebbProcess{binary: binary, dir: dir, env: slices.Concat(inherited, env), exited: make(chan struct{})}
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
	log, err := os.Create(filepath.Join(e.dir, "ebb.log"))
	if err != nil {
		return err
	}
	defer log.Close()
	e.up = exec.Command(e.binary, "up", "--http", "127.0.0.1:0")
	e.up.Dir = e.dir
	e.up.Env = e.env
	e.up.Stdout = log
	e.up.Stderr = log
	e.up.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // after Ctrl-C, the database must outlive the shop
	if err := e.up.Start(); err != nil {
		return err
	}
	go func() {
		_ = e.up.Wait() // the log has the reason
		close(e.exited)
	}()
	return nil
}

// waitForDatabase returns the connection string of the development database, once Ebb is running.
func (e *ebbProcess) waitForDatabase(ctx context.Context) (string, error) {
	var addresses struct {
		DSN string `json:"dsn"`
	}
	err := e.waitFor(ctx, func() (bool, error) {
		text, err := os.ReadFile(filepath.Join(e.dir, ".ebb", "run.json"))
		if errors.Is(err, fs.ErrNotExist) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		return true, json.Unmarshal(text, &addresses)
	})
	return addresses.DSN, err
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

// run runs an ebb command against this instance.
func (e *ebbProcess) run(ctx context.Context, args ...string) error {
	command := exec.CommandContext(ctx, e.binary, args...)
	command.Dir = e.dir
	command.Env = e.env
	output, err := command.CombinedOutput()
	if err != nil {
		return fmt.Errorf("ebb %s: %w\n%s", strings.Join(args, " "), err, output)
	}
	return nil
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
	return e.run(ctx, "apply")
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
