//go:build containers

package contract

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/sources"
	"github.com/ebbline/ebb/test/testkit"
)

// relayVariable makes the test binary a relay process. It holds a relaySpec.
const relayVariable = "EBB_CONTRACT_RELAY"

type relaySpec struct {
	DSN, Slot, Publication, StateTopic string
	Brokers                            []string
	File                               string // source file, if any
}

// runRelay runs a relay until SIGTERM if relayVariable is set, and does nothing otherwise.
func runRelay() {
	text := os.Getenv(relayVariable)
	if text == "" {
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var spec relaySpec
	err := json.Unmarshal([]byte(text), &spec)
	var source *sources.Spec
	if err == nil && spec.File != "" {
		source, err = sources.Parse("source.yaml", []byte(spec.File))
	}
	if err == nil {
		env := testkit.Env(nil, spec.Brokers...)
		env.DSN = spec.DSN
		env.Slot = spec.Slot
		env.Logger = slog.New(slog.NewTextHandler(os.Stderr, nil))
		err = relay.Run(ctx, relay.Config{
			Env: env, Source: source, Publication: spec.Publication, StateTopic: spec.StateTopic, StatusInterval: 100 * time.Millisecond,
		})
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "relay:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// relayProcess is a relay running in a separate process.
type relayProcess struct {
	cmd  *exec.Cmd
	out  output
	done chan error
}

// output is a buffer that can be read while a process writes to it.
type output struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.String()
}

func startRelay(t *testing.T, spec relaySpec, failpoints string) *relayProcess {
	t.Helper()
	text, err := json.Marshal(spec)
	require.NoError(t, err)
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), relayVariable+"="+string(text))
	return startProcess(t, cmd, failpoints)
}

func startProcess(t *testing.T, cmd *exec.Cmd, failpoints string) *relayProcess {
	t.Helper()
	p := &relayProcess{cmd: cmd, done: make(chan error, 1)}
	p.cmd.Env = append(p.cmd.Environ(), failpoint.EnvVar+"="+failpoints)
	p.cmd.Stdout = &p.out
	p.cmd.Stderr = &p.out
	require.NoError(t, p.cmd.Start())
	go func() {
		p.done <- p.cmd.Wait()
		close(p.done)
	}()
	t.Cleanup(func() {
		_ = p.cmd.Process.Kill()
		_ = <-p.done
	})
	return p
}

// killed waits until the relay has killed itself at its failpoint.
func (p *relayProcess) killed(t *testing.T) {
	t.Helper()
	var exit *exec.ExitError
	require.ErrorAs(t, testkit.Receive(t, p.done, "the relay to reach its failpoint"), &exit, "the relay exited cleanly instead")
	status, ok := exit.Sys().(syscall.WaitStatus)
	require.True(t, ok && status.Signaled() && status.Signal() == syscall.SIGKILL, "%s", p.out.String())
}

// stop stops the relay and requires a clean exit.
func (p *relayProcess) stop(t *testing.T) {
	t.Helper()
	// Its predecessor may have produced every record, so it may not handle signals yet.
	testkit.Eventually(t, func() (bool, string) { return p.out.String() != "", "the relay has logged nothing" })
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGTERM))
	p.wait(t)
}

// wait waits for the process and requires a clean exit.
func (p *relayProcess) wait(t *testing.T) {
	t.Helper()
	require.NoError(t, testkit.Receive(t, p.done, "process exit"), "%s", &p.out)
}
