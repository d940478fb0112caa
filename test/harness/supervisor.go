package harness

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"
)

// Processes is the supervisor of every suite. It starts, stops and restarts a set of processes.
//
// It has no goroutine, so only the test's goroutine may use it. A test that wants exited processes
// restarted calls [Processes.RestartExited] while it waits.
type Processes []*Process

// LaunchServices launches a process for each command, such as "relay" or "consumer --destination
// billing". It does not wait until they are ready.
func (i *Installation) LaunchServices(commands ...string) (ps Processes) {
	i.t.Helper()
	for _, command := range commands {
		args := strings.Fields(command)
		ps = append(ps, i.NewService(args[0], args[1:]...))
	}
	ps.Launch()
	return ps
}

// Named returns the processes that have one of the names.
func (ps Processes) Named(names ...string) Processes {
	return slices.DeleteFunc(slices.Clone(ps), func(p *Process) bool { return !slices.Contains(names, p.name) })
}

// Launch starts a run of each process.
func (ps Processes) Launch() {
	for _, p := range ps {
		p.Launch()
	}
}

// AwaitReady waits until all processes are ready. It fails the test if one exits first.
func (ps Processes) AwaitReady() {
	for _, p := range ps {
		p.AwaitReady()
	}
}

// Signal sends a signal to the processes that are running.
func (ps Processes) Signal(sig syscall.Signal) {
	for _, p := range ps {
		p.Signal(sig)
	}
}

// Kill sends SIGKILL and waits until all processes have exited.
func (ps Processes) Kill() {
	for _, p := range ps {
		p.Kill()
	}
}

// Stop sends SIGTERM, and requires all processes to exit with code 0.
func (ps Processes) Stop() {
	ps.Signal(syscall.SIGTERM)
	ps.AwaitCleanExit()
}

// AwaitCleanExit waits until all processes have exited, and requires code 0.
func (ps Processes) AwaitCleanExit() {
	for _, p := range ps {
		require.Zero(p.t, p.Wait(), "exit code of %s", p.name)
	}
}

// StopUntilReleased stops the processes as an orchestrator does: it sends SIGTERM, and kills those
// that still run after five seconds. RestartExited then skips them. Calls may overlap, and a process
// restarts when the last one is released. Each process must have been launched.
func (ps Processes) StopUntilReleased() (release func()) {
	ps.Signal(syscall.SIGTERM)
	grace, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for _, p := range ps {
		p.stops++
		select {
		case <-p.current().Done:
		case <-grace.Done():
		}
	}
	ps.Kill()
	return func() {
		for _, p := range ps {
			p.stops--
		}
		ps.RestartExited(0)
	}
}

// RestartExited launches each process that has exited, unless it awaits a release or its last run
// began less than delay ago. Each process must have been launched before.
//
// It returns the name and the last log line of each process that exited after it began to listen. It
// omits a process that failed to start, for example because its database was down.
func (ps Processes) RestartExited(delay time.Duration) (crashes []string) {
	for _, p := range ps {
		if p.stops > 0 || p.Running() || time.Since(p.current().Started) < delay {
			continue
		}
		if p.HasLine("msg=listening") {
			crashes = append(crashes, p.name+": "+p.lastLines(1))
		}
		p.Launch()
	}
	return crashes
}
