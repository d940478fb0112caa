// Package child runs a program in the background, with its output in a file. It is the part of
// package harness that needs no testing.TB, so the benchmark can use it too.
//
// This package is not a supported API, and can change in any release.
package child

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// Run is one run of a program.
type Run struct {
	Cmd     *exec.Cmd
	Started time.Time
	// Log is the path of the file with its standard output and standard error.
	Log string
	// Done is closed once the program has exited and Cmd.ProcessState is set.
	Done chan struct{}
}

// Start starts cmd, with a new log file in dir. On Linux, the kernel kills the program if this
// process exits without stopping it, such as after a test's timeout.
func Start(cmd *exec.Cmd, dir string) (*Run, error) {
	log, err := os.CreateTemp(dir, time.Now().UTC().Format("150405.000")+"-*.log")
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }()
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = killOnParentExit()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	r := &Run{Cmd: cmd, Started: time.Now(), Log: log.Name(), Done: make(chan struct{})}
	go func() {
		_ = cmd.Wait()
		close(r.Done)
	}()
	return r, nil
}

// Stop sends SIGTERM, kills the program if it still runs after grace, and waits for it to exit.
func (r *Run) Stop(grace time.Duration) {
	_ = r.Cmd.Process.Signal(syscall.SIGTERM) // fails if it has exited
	kill := time.AfterFunc(grace, func() { _ = r.Cmd.Process.Kill() })
	defer kill.Stop()
	<-r.Done
}

// Probe requests a readiness endpoint. It returns an error unless the status is 200.
func Probe(ctx context.Context, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(resp.Body)
		return fmt.Errorf("not ready: %s: %s", resp.Status, body)
	}
	return nil
}
