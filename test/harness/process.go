package harness

import (
	"bufio"
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness/child"
	"github.com/ebbline/ebb/test/testkit"
)

// Process is a program that can be run repeatedly with the same flags and environment. An exit is
// not an error in itself; tests assert on it as needed.
type Process struct {
	t         testing.TB
	name      string
	program   string
	args      []string
	env       []string // NAME=value, for every run
	logs      string   // directory with one log file per run
	container string   // that the program runs, if it is Docker
	stops     int      // unreleased calls of Processes.StopUntilReleased

	mu   sync.Mutex
	runs []*child.Run
}

// newProcess returns an unstarted process. It is killed when the test finishes.
func newProcess(t testing.TB, name, program string, args, env []string) *Process {
	logs, err := os.MkdirTemp(t.ArtifactDir(), fmt.Sprintf("%.60s-", strings.NewReplacer("/", "_", " ", "_").Replace(name)))
	require.NoError(t, err)
	p := &Process{t: t, name: name, program: program, args: args, env: env, logs: logs}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("last lines of %s:\n%s", name, p.lastLines(150))
		}
	})
	return p
}

// StartProgram starts a program other than ebb. It is killed when the test finishes.
func StartProgram(t testing.TB, program string, args []string, env ...string) *Process {
	t.Helper()
	p := newProcess(t, program, program, args, env)
	p.Launch()
	return p
}

// StartContainer runs an image on the host's network. It is removed when the test finishes.
func StartContainer(t testing.TB, name, image string, env ...string) *Process {
	t.Helper()
	container := "ebb-test-" + strings.ToLower(rand.Text())
	args := []string{"run", "--rm", "--network", "host", "--name", container}
	for _, variable := range env {
		args = append(args, "--env", variable)
	}
	p := newProcess(t, name, "docker", append(args, image), nil)
	p.container = container
	p.Launch()
	return p
}

// Launch starts a run. env applies only to this run and overrides the process's environment.
func (p *Process) Launch(env ...string) {
	p.t.Helper()
	require.False(p.t, p.Running(), "%s is already running", p.name)
	cmd := exec.Command(p.program, p.args...)
	cmd.Env = slices.Concat(os.Environ(), p.env, env)
	p.mu.Lock()
	defer p.mu.Unlock()
	r, err := child.Start(cmd, p.logs)
	require.NoError(p.t, err, "start %s", p.name)
	p.runs = append(p.runs, r)
}

// current returns the latest run, or nil if the process was never started.
func (p *Process) current() *child.Run {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.runs) == 0 {
		return nil
	}
	return p.runs[len(p.runs)-1]
}

// Running reports whether the process is running.
func (p *Process) Running() bool {
	r := p.current()
	if r == nil {
		return false
	}
	select {
	case <-r.Done:
		return false
	default:
		return true
	}
}

// PID returns the process ID of the latest run, or 0 if the process was never started.
func (p *Process) PID() int {
	if r := p.current(); r != nil {
		return r.Cmd.Process.Pid
	}
	return 0
}

// HostAndPID returns the name by which Ebb refers to the latest run, as in "myhost/4242". Its worker names add a random part.
func (p *Process) HostAndPID() string {
	host, err := os.Hostname()
	require.NoError(p.t, err)
	return fmt.Sprintf("%s/%d", host, p.PID())
}

// Name returns the process name used in messages.
func (p *Process) Name() string { return p.name }

// Signal sends a signal. It does nothing if the process has exited.
func (p *Process) Signal(sig syscall.Signal) {
	if p.Running() {
		_ = p.current().Cmd.Process.Signal(sig)
	}
}

// Kill sends SIGKILL and waits for the process to exit.
func (p *Process) Kill() {
	if p.container != "" { // docker run forwards all signals but SIGKILL
		_ = exec.Command("docker", "rm", "--force", p.container).Run() // fails if the container has exited
	}
	if r := p.current(); r != nil {
		_ = r.Cmd.Process.Kill()
		<-r.Done
	}
}

// Stop sends SIGTERM and returns the exit code. It fails the test if the process does not exit.
func (p *Process) Stop() int {
	p.t.Helper()
	p.Signal(syscall.SIGTERM)
	return p.Wait()
}

// Pause freezes the process (SIGSTOP) until Resume (SIGCONT).
func (p *Process) Pause() {
	p.t.Helper()
	p.Signal(syscall.SIGSTOP)
	testkit.Eventually(p.t, func() (bool, string) {
		return !p.Running() || p.current().Frozen(), p.name + " did not stop"
	})
}

// Resume resumes a paused process.
func (p *Process) Resume() { p.Signal(syscall.SIGCONT) }

// Wait waits for the process to exit and returns its exit code, or -1 if it was killed by a signal.
func (p *Process) Wait() int {
	p.t.Helper()
	r := p.current()
	require.NotNil(p.t, r, "%s was never started", p.name)
	testkit.Receive(p.t, r.Done, "exit of "+p.name)
	return r.Cmd.ProcessState.ExitCode()
}

// State returns the state of the latest run, which must have exited.
func (p *Process) State() *os.ProcessState { return p.current().Cmd.ProcessState }

// WaitLine waits until the current run writes a line containing text, such as "failpoint NAME:
// kill", and returns the line.
func (p *Process) WaitLine(text string) (line string) {
	p.t.Helper()
	testkit.Eventually(p.t, func() (ok bool, message string) {
		running := p.Running()
		line, ok = p.find(text)
		if !ok && !running {
			p.t.Fatalf("%s exited with code %d without printing %q", p.name, p.Wait(), text)
		}
		return ok, fmt.Sprintf("%s has not printed %q", p.name, text)
	})
	return line
}

// AwaitKilled waits until the current run has killed itself at a failpoint.
func (p *Process) AwaitKilled(failpoint string) {
	p.t.Helper()
	p.WaitLine("failpoint " + failpoint + ": kill")
	require.Equal(p.t, -1, p.Wait())
}

// KillWhen kills the current run at the first hit of a failpoint at which reached returns true. The
// run must pause at every hit, as it does with EBB_FAILPOINTS=NAME=pause.
//
// Use it instead of kill@N if the number of earlier hits depends on the machine's speed. For
// example, a worker that claims a step too slowly releases it without a call, and the release passes
// the same failpoints of the store as a result does.
func (p *Process) KillWhen(failpoint string, reached func() bool) {
	p.t.Helper()
	released := 0
	p.await(func() (bool, string) {
		log, err := os.ReadFile(p.current().Log)
		require.NoError(p.t, err)
		hits := strings.Count(string(log), "failpoint "+failpoint+": pause")
		if hits == released {
			return false, "has not paused at " + failpoint
		}
		if reached() {
			return true, ""
		}
		released = hits
		p.Signal(syscall.SIGUSR1)
		return false, "has passed " + failpoint + " too early"
	})
	p.Kill()
}

// AwaitRejection waits until the current run has stopped its work to await a recovery of its
// database, and returns the log line with the reason.
func (p *Process) AwaitRejection() string {
	p.t.Helper()
	return p.WaitLine("stopped until the database is recovered")
}

// AwaitRefusalToResume waits until the current run awaits a recovery, has checked its database again and
// still rejects it. A monitor has then had its chance to recover. It returns the log line with the reason.
func (p *Process) AwaitRefusalToResume() string {
	p.t.Helper()
	return p.WaitLine("failed to resume")
}

// HasLine reports whether the current run has written a line containing text.
func (p *Process) HasLine(text string) bool {
	_, ok := p.find(text)
	return ok
}

// find returns the current run's first complete line that contains text.
func (p *Process) find(text string) (line string, ok bool) {
	r := p.current()
	if r == nil {
		return "", false
	}
	log, err := os.Open(r.Log)
	require.NoError(p.t, err)
	defer func() { _ = log.Close() }()
	for in := bufio.NewReader(log); err == nil; {
		line, err = in.ReadString('\n')
		if err == nil && strings.Contains(line, text) {
			return strings.TrimSuffix(line, "\n"), true
		}
	}
	return "", false
}

// Output returns the output of all runs.
func (p *Process) Output() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var out strings.Builder
	for _, r := range p.runs {
		text, err := os.ReadFile(r.Log)
		require.NoError(p.t, err)
		out.Write(text)
	}
	return out.String()
}

func (p *Process) lastLines(n int) string {
	lines := slices.Collect(strings.Lines(p.Output()))
	return strings.Join(lines[max(0, len(lines)-n):], "")
}

// await waits for a condition and fails the test if the process exits first.
func (p *Process) await(cond func() (bool, string)) {
	p.t.Helper()
	testkit.Eventually(p.t, func() (bool, string) {
		if !p.Running() {
			p.t.Fatalf("%s exited with code %d", p.name, p.Wait())
		}
		ok, message := cond()
		return ok, p.name + ": " + cmp.Or(message, "waiting")
	})
}
