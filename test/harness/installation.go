package harness

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/kafkaserver"
	"github.com/ebbline/ebb/test/testkit"
)

// smallPools limits each process's connection pools. The default pool of `ebb up` opens two dozen
// connections as it starts, and each one authenticates and plans its statements again. That is a
// third of the processor time of a short test.
const smallPools = "EBB_POOL_SIZE=4"

// DefaultPools is a setting that gives each service the pool size that it has in production.
const DefaultPools = "EBB_POOL_SIZE=0"

// JSONEvents is a setting that makes a new installation write JSON events, so that it needs no registry.
const JSONEvents = "EBB_EVENT_FORMAT=json"

// Installation runs the commands and services of one installation, all with the same settings.
//
// [Start] and [StartInfra] return an installation together with its servers. Use [NewInstallation]
// if the test provides the servers.
//
// Commands run in an empty directory, so the paths in their arguments must be absolute.
type Installation struct {
	// Timeout limits each command. It defaults to testkit.Timeout.
	Timeout time.Duration

	t        testing.TB
	binary   string   // empty for the one that [Build] returns
	dir      string   // where commands run; inside the checkout, they would look for its Compose stack
	settings []string // NAME=value; the last value of a name wins
	flags    []string // appended to every command line
	slot     string   // empty for the default
}

// NewInstallation returns an installation that is configured by NAME=value environment variables.
// It starts nothing.
func NewInstallation(t testing.TB, env ...string) *Installation {
	return &Installation{Timeout: testkit.Timeout, t: t, dir: t.TempDir(), settings: append([]string{smallPools}, env...)}
}

// StartKafka starts a broker and a registry, and returns the settings that locate them.
func StartKafka(t testing.TB) (env []string) { return []string{StartBroker(t), StartRegistry(t)} }

// StartBroker starts a broker, and returns the setting that locates it. With [JSONEvents], an installation needs no more.
func StartBroker(t testing.TB) (setting string) {
	broker, err := kafkaserver.StartBroker(kafkaserver.BrokerConfig{DataDir: t.TempDir(), Sync: true})
	require.NoError(t, err)
	t.Cleanup(func() { _ = broker.Close() })
	return "EBB_BROKERS=" + broker.Addr()
}

// StartRegistry starts a schema registry, and returns the setting that locates it.
func StartRegistry(t testing.TB) (setting string) {
	registry, err := kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{Path: filepath.Join(t.TempDir(), "schemas")})
	require.NoError(t, err)
	t.Cleanup(func() { _ = registry.Close() })
	return "EBB_REGISTRY_URL=" + registry.URL()
}

// Setenv adds NAME=value settings. Services that were created earlier do not get them.
func (i *Installation) Setenv(env ...string) { i.settings = slices.Concat(i.settings, env) }

// With returns a copy of the installation with additional NAME=value settings.
func (i *Installation) With(env ...string) *Installation {
	other := *i
	other.Setenv(env...)
	return &other
}

// WithBinary returns a copy of the installation that runs another version of ebb.
func (i *Installation) WithBinary(path string) *Installation {
	other := *i
	other.binary = path
	return &other
}

// Result is the outcome of a command.
type Result struct {
	Stdout, Stderr string
	// Code is the exit code, or -1 if a signal killed the command, as a failpoint does.
	Code int
}

// Output returns the standard output followed by the standard error.
func (r Result) Output() string { return r.Stdout + r.Stderr }

// Exec runs a command and returns its two output streams separately.
func (i *Installation) Exec(args ...string) Result {
	i.t.Helper()
	var stdout, stderr strings.Builder
	code := i.run(args, &stdout, &stderr)
	return Result{Stdout: stdout.String(), Stderr: stderr.String(), Code: code}
}

// CLI runs a command, such as CLI("saga", "retry", id, "--reason", "healed"). It returns the output
// as a terminal would show it, and the exit code.
func (i *Installation) CLI(args ...string) (out string, code int) {
	i.t.Helper()
	var both strings.Builder
	code = i.run(args, &both, &both)
	return both.String(), code
}

// CLIWith is like CLI but sets additional environment variables.
func (i *Installation) CLIWith(env []string, args ...string) (out string, code int) {
	i.t.Helper()
	return i.With(env...).CLI(args...)
}

// Exit codes of the ebb command, for [Installation.Run].
const (
	ExitFailed   = 1 // the command failed or found a problem
	ExitUsage    = 2 // the command line or a file is invalid
	ExitRejected = 5 // the command is not allowed in its target's current state
	ExitHeld     = 6 // a recovery has finished, but events wait for a decision
)

// Run is like CLI but requires the exit code.
func (i *Installation) Run(want int, args ...string) string {
	i.t.Helper()
	out, code := i.CLI(args...)
	require.Equal(i.t, want, code, "ebb %v: %s", args, out)
	return out
}

// AwaitCLI repeats a command until done accepts its output and exit code, and returns that output.
func (i *Installation) AwaitCLI(done func(out string, code int) bool, args ...string) (out string) {
	i.t.Helper()
	var next time.Time
	testkit.Eventually(i.t, func() (bool, string) {
		if time.Now().Before(next) {
			return false, out
		}
		began := time.Now()
		var code int
		out, code = i.CLI(args...)
		// A command competes with the services that it waits for, so it rests longer than it runs.
		next = time.Now().Add(min(3*time.Since(began), 3*time.Second))
		return done(out, code), out
	})
	return out
}

// run runs a command to its end and returns its exit code. It fails the test after i.Timeout.
func (i *Installation) run(args []string, stdout, stderr *strings.Builder) int {
	i.t.Helper()
	binary := cmp.Or(i.binary, Build(i.t)) // before the timeout starts
	ctx, cancel := context.WithTimeout(context.Background(), i.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, slices.Concat(args, i.flags)...)
	cmd.Dir = i.dir
	cmd.Env = slices.Concat(os.Environ(), i.settings)
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	err := cmd.Run()
	require.NoError(i.t, ctx.Err(), "ebb %v did not return:\n%s%s", args, stdout, stderr)
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		require.NoError(i.t, err)
	}
	return cmd.ProcessState.ExitCode()
}

// StartCommand starts a command that keeps running, such as `apply --watch`. It is killed when the
// test finishes.
func (i *Installation) StartCommand(args ...string) *Process {
	i.t.Helper()
	p := i.newProcess(strings.Join(args, " "), args)
	p.Launch()
	return p
}

// NewProgram returns an unstarted process of a program other than ebb, with the installation's settings.
func (i *Installation) NewProgram(name, program string) *Process {
	return newProcess(i.t, name, program, nil, i.settings)
}

// newProcess returns an unstarted ebb process with the installation's settings.
func (i *Installation) newProcess(name string, args []string) *Process {
	return newProcess(i.t, name, cmp.Or(i.binary, Build(i.t)), slices.Concat(args, i.flags), i.settings)
}
