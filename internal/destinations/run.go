package destinations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// pollInterval is the polling interval for the registered versions.
const pollInterval = time.Second

// restartDelay is the delay before a failed destination is restarted.
const restartDelay = 5 * time.Second

// ErrReplaced is the cause with which a Runner cancels a destination when a newer version takes over.
// Calls in flight then run to completion, regardless of the grace period.
var ErrReplaced = errors.New("replaced by a newer version")

// Versions lists every registered version, ordered by name and ascending version.
type Versions interface {
	Versions(ctx context.Context) ([]*sagastore.Version, error)
}

// Destination is the latest registered version of a destination.
type Destination struct {
	File    *config.Spec
	Version int
	// Removed indicates that the destination receives no new events. Steps that have already
	// started are still finished or undone.
	Removed bool
}

// Runner runs one function per destination. Create one with New, then call Run once.
type Runner struct {
	cfg     Config
	mu      sync.Mutex
	running map[string]*running
	// registered lists the names of all registered destinations.
	registered []string
	loaded     bool // set once the versions have been read
	all        sync.WaitGroup
}

// Config configures a Runner.
type Config struct {
	process.Env
	// Versions supplies the registered versions. Required.
	Versions Versions
	// Only restricts the Runner to one destination, including its other names across renames. Empty
	// means all.
	Only string
	// Run serves a destination until ctx is canceled, either at shutdown or with cause
	// [ErrReplaced] when a newer version is registered. It is invoked for the new version
	// immediately, while the previous invocation may still have calls in flight. If it returns for
	// any other reason, it is restarted after a delay. Required.
	Run func(ctx context.Context, d Destination) error
}

// running tracks a destination's goroutine. It is guarded by Runner.mu.
type running struct {
	version *sagastore.Version
	stop    context.CancelCauseFunc
	err     error // set while it is not running
}

// runs reports whether d is running v. It also compares hashes, because a restored database reuses
// version numbers.
func (d *running) runs(v *sagastore.Version) bool {
	return d.version.Version == v.Version && d.version.Hash == v.Hash
}

// New returns a Runner.
func New(cfg Config) *Runner {
	return &Runner{cfg: cfg, running: map[string]*running{}}
}

// Run runs all destinations until ctx is canceled, waits for them to exit, and returns nil.
func (r *Runner) Run(ctx context.Context) error {
	polls := loop.Loop{Name: "load destinations", Interval: pollInterval, Timeout: time.Minute, Logger: r.cfg.Logger}
	polls.Run(ctx, func(turn context.Context) error {
		versions, err := r.cfg.Versions.Versions(turn)
		if err != nil {
			return err
		}
		r.update(ctx, sagastore.Latest(versions))
		return nil
	})
	r.all.Wait()
	return nil
}

// update starts new destinations and replaces changed ones.
func (r *Runner) update(ctx context.Context, versions map[string]*sagastore.Version) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loaded = true
	r.registered = slices.Sorted(maps.Keys(versions))
	for name, d := range r.running {
		if versions[name] == nil { // lost in a restore
			d.stop(ErrReplaced)
			delete(r.running, name)
		}
	}
	for name, v := range versions {
		before := r.running[name]
		if !Serves(versions, r.cfg.Only, name) || before != nil && before.runs(v) {
			continue
		}
		if before != nil {
			before.stop(ErrReplaced)
		}
		own, stop := context.WithCancelCause(ctx)
		now := &running{version: v, stop: stop}
		r.running[name] = now
		r.all.Go(func() {
			defer stop(nil)
			r.supervise(own, now, v)
		})
	}
}

// supervise runs a version until ctx is canceled, restarting it on failure.
func (r *Runner) supervise(ctx context.Context, d *running, v *sagastore.Version) {
	file, err := endpoint.ParseVersion(v)
	if err != nil {
		// A newer release registered this version, so leave it to that release's replicas.
		r.cfg.Logger.ErrorContext(ctx, "skipping destination", "destination", v.Name, "error", err)
		r.setError(d, err)
		return
	}
	for {
		err := r.cfg.Run(ctx, Destination{File: file, Version: v.Version, Removed: v.Removed})
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			err = errors.New("exited unexpectedly")
		}
		r.setError(d, err)
		r.cfg.Logger.ErrorContext(ctx, "destination stopped; restarting", "destination", v.Name, "error", err)
		if !sleep.For(ctx, restartDelay) {
			return
		}
		r.setError(d, nil)
	}
}

func (r *Runner) setError(d *running, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d.err = err
}

// Err returns an error if a destination that should be running is not. Having none is not an error,
// so that a new installation becomes ready.
func (r *Runner) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.loaded {
		return heartbeat.ErrStarting
	}
	if len(r.running) == 0 && r.cfg.Only != "" {
		message := "destination " + r.cfg.Only + " is not registered"
		if nearest := yamlfile.Nearest(r.cfg.Only, r.registered); nearest != "" {
			message += "; did you mean " + nearest + "?"
		}
		return errors.New(message)
	}
	var names []string
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(r.running)) {
		if d := r.running[name]; d.err != nil {
			names = append(names, name)
			errs = append(errs, d.err)
		}
	}
	if len(errs) == 0 {
		return nil
	}
	return fmt.Errorf("%s: %w", strings.Join(names, ", "), errors.Join(errs...)) // see stoppedIn
}

// ReadinessCheck is the name of the check with which a consumer reports [Runner.Err].
const ReadinessCheck = "destinations"

// IsStopped reports whether all live replicas of a service say that they cannot run a destination. During a rollout,
// one replica that can is enough.
func IsStopped(instances []heartbeat.Instance, destination string) bool {
	stopped := map[string]bool{}
	working := map[string]bool{}
	for _, in := range instances {
		switch {
		case !in.Alive():
		case slices.Contains(stoppedIn(in), destination):
			stopped[in.Service] = true
		default:
			working[in.Service] = true
		}
	}
	maps.DeleteFunc(stopped, func(service string, _ bool) bool { return working[service] })
	return len(stopped) > 0
}

// stoppedIn returns the destinations that a process lists at the start of its [Runner.Err].
func stoppedIn(in heartbeat.Instance) []string {
	report, _ := in.FailureMessage(ReadinessCheck)
	names, _, found := strings.Cut(report, ": ")
	if !found {
		return nil
	}
	return strings.Split(names, ", ")
}

// IsServedBy reports whether a process makes the calls of a destination in latest.
func IsServedBy(latest map[string]*sagastore.Version, destination string, in heartbeat.Instance) bool {
	if IsHandler(latest[destination]) {
		hasHandler := func(name string) bool { return slices.Contains(in.Handlers, name) }
		return slices.ContainsFunc(HandlerNames(latest, destination), hasHandler)
	}
	if heartbeat.RunsAll(in.Service) || in.Service == heartbeat.Consumer("") {
		return true
	}
	isItsConsumer := func(name string) bool { return in.Service == heartbeat.Consumer(name) }
	return slices.ContainsFunc(sagastore.Lineage(latest, destination), isItsConsumer)
}
