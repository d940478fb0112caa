package destinations

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// runnerFixture runs the destinations of an in-memory store.
type runnerFixture struct {
	t      *testing.T
	runner *Runner

	mu          sync.Mutex
	definitions definitions
	running     map[string]string // version and removed flag, by destination
	err         error             // returned by run
}

func startRunner(t *testing.T, only string) *runnerFixture {
	t.Helper()
	f := &runnerFixture{t: t, running: map[string]string{}}
	f.runner = New(Config{Env: testkit.Env(nil), Versions: f, Only: only, Run: f.run})
	var done sync.WaitGroup
	done.Go(func() { require.NoError(t, f.runner.Run(t.Context())) })
	t.Cleanup(func() { testkit.Wait(t, &done, "graceful shutdown") })
	return f
}

func (f *runnerFixture) Versions(context.Context) ([]*sagastore.Version, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.definitions.versions), nil
}

func (f *runnerFixture) register(set ...yamlfile.File) {
	f.mu.Lock()
	defer f.mu.Unlock()
	require.NoError(f.t, refusals(f.definitions.apply(PlanConfig{Files: set, Prune: true})))
}

func (f *runnerFixture) failWith(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
}

func (f *runnerFixture) run(ctx context.Context, d Destination) error {
	f.mu.Lock()
	f.running[d.File.Name] = fmt.Sprintf("version %d, removed %t", d.Version, d.Removed)
	err := f.err
	f.mu.Unlock()
	if err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

func (f *runnerFixture) awaitRunning(name, want string) {
	f.t.Helper()
	testkit.Eventually(f.t, func() (bool, string) {
		f.mu.Lock()
		defer f.mu.Unlock()
		return f.running[name] == want, fmt.Sprintf("%s: got %q, want %q", name, f.running[name], want)
	})
}

// awaitErr waits until the runner's error, or "<nil>", contains text.
func (f *runnerFixture) awaitErr(text string) {
	f.t.Helper()
	testkit.Eventually(f.t, func() (bool, string) {
		got := fmt.Sprint(f.runner.Err())
		return strings.Contains(got, text), got
	})
}

func TestRunner_FollowsRegisteredVersions(t *testing.T) {
	t.Parallel()
	f := startRunner(t, "")
	billing := destinationFile("billing", "/charges")
	f.register(billing, destinationFile("crm", "/deals"))
	f.awaitRunning("crm", "version 1, removed false")
	require.NoError(t, f.runner.Err())
	f.register(billing, destinationFile("crm", "/contacts"))
	f.awaitRunning("crm", "version 2, removed false")

	// A removed destination keeps running to finish the steps that have started.
	f.register(billing)
	f.awaitRunning("crm", "version 3, removed true")
	f.awaitRunning("billing", "version 1, removed false")
}

func TestRunner_IsReadyWithoutDestinations(t *testing.T) {
	t.Parallel()
	require.Error(t, New(Config{}).Err(), "nothing is loaded before Run")
	startRunner(t, "").awaitErr("<nil>")
}

func TestRunner_RestartsFailedDestination(t *testing.T) {
	t.Parallel()
	f := startRunner(t, "")
	f.failWith(errors.New("topic was recreated"))
	f.register(destinationFile("billing", "/charges"))
	f.awaitErr("billing: topic was recreated")
	f.failWith(nil)
	f.awaitErr("<nil>")
}

func TestRunner_WaitsForItsOnlyDestination(t *testing.T) {
	t.Parallel()
	f := startRunner(t, "biling")
	billing := destinationFile("billing", "/charges")
	f.register(billing)
	f.awaitErr("destination biling is not registered; did you mean billing?")
	f.register(billing, destinationFile("biling", "/other"))
	f.awaitErr("<nil>")
}

func TestIsStopped_UnlessAReplicaWorks(t *testing.T) {
	t.Parallel()
	working := heartbeat.Instance{Service: heartbeat.Handlers([]string{"ledger", "pay", "stock"})}
	failing := working
	miswired := &running{err: errors.New("stock: no such key")}
	runner := Runner{loaded: true, running: map[string]*running{"ledger": miswired, "pay": miswired, "stock": {}}}
	failing.Failures = []string{ReadinessCheck + ": " + runner.Err().Error()}
	dead := working
	dead.Silent = true
	instances := []heartbeat.Instance{failing, dead, {Service: heartbeat.Compensator}}
	require.True(t, IsStopped(instances, "ledger"))
	require.True(t, IsStopped(instances, "pay"))
	require.False(t, IsStopped(instances, "stock"))
	require.False(t, IsStopped(append(instances, working), "pay"))
}
