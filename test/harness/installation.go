package harness

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// Installation runs services in separate processes on existing servers, which it may share with
// other installations. It calls its own simulated destinations.
type Installation struct {
	Sim *Sim
	// Sources and Destinations are the directories of its files.
	Sources, Destinations string

	t        testing.TB
	env      []string
	services []*Service
}

// NewInstallation migrates an installation and applies the sample's files. env holds its namespace
// and its addresses, including SAMPLE_DSN.
func NewInstallation(t testing.TB, env ...string) *Installation {
	t.Helper()
	i := &Installation{t: t, Sim: StartSim(t), Destinations: ShippedDestinations(t)}
	i.Sources = WriteDestinations(t, map[string]string{"orders": SampleSourceFile(t)})
	i.env = slices.Concat(env, i.Sim.URLs(), []string{
		"EBB_SOURCES=" + i.Sources, "EBB_DESTINATIONS=" + i.Destinations, "EBB_HTTP=127.0.0.1:0",
	})
	i.Run(0, "admin", "migrate", "--partitions", "1")
	i.Run(0, "run", "producer", "migrate")
	i.Run(0, "apply", "--partitions", "1")
	return i
}

// Run runs a command, requires its exit code and returns its output.
func (i *Installation) Run(want int, args ...string) string {
	i.t.Helper()
	out, code := i.CLI(args...)
	require.Equal(i.t, want, code, "ebb %v: %s", args, out)
	return out
}

// CLI runs a command and returns its output and exit code.
func (i *Installation) CLI(args ...string) (string, int) {
	i.t.Helper()
	cmd := exec.CommandContext(testkit.Context(i.t), Build(i.t), args...)
	cmd.Env = slices.Concat(os.Environ(), i.env)
	out, err := cmd.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		require.NoError(i.t, err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// Start starts the producer, the consumers, the compensator and any further services, waits until
// they are ready, and returns a client for the order API.
func (i *Installation) Start(further ...string) *Orders {
	i.t.Helper()
	for _, name := range append([]string{"producer", "consumer", "compensator"}, further...) {
		s := i.NewService(name)
		s.Launch()
		i.services = append(i.services, s)
	}
	for _, s := range i.services {
		s.AwaitReady()
	}
	return &Orders{t: i.t, base: i.services[0].API, http: client(i.t)}
}

// NewService returns an unstarted service.
func (i *Installation) NewService(name string) *Service {
	return &Service{Process: newProcess(i.t, name, []string{"run", name}, i.env), http: client(i.t)}
}

// Stop stops the services.
func (i *Installation) Stop() {
	i.t.Helper()
	for _, s := range i.services {
		require.Zero(i.t, s.Stop(), s.Name())
	}
	i.services = nil
}
