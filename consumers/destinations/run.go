package destinations

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/logonce"
	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/saga/sagastore"
)

// interval is how often the registered versions, and the folder, are read.
const interval = time.Second

// restartAfter is the wait before a destination's function is called again after it has failed.
const restartAfter = 5 * time.Second

// Versions returns every registered version, by name and ascending version.
type Versions interface {
	Versions(ctx context.Context) ([]*sagastore.Version, error)
}

// Destination is the newest registered version of a destination.
type Destination struct {
	File    *config.Spec
	Version int
	// Removed says that the destination gets no new orders. Steps that have begun are still finished or undone.
	Removed bool
}

// Runner runs one function per destination. Make it with New, then call Run once.
type Runner struct {
	cfg     Config
	mu      sync.Mutex
	running map[string]*running
	all     sync.WaitGroup
	reads   logonce.Failure
}

// Config of a Runner.
type Config struct {
	// Versions are the registered ones. Required.
	Versions Versions
	// Only names the one destination to run, under all names that it has had. Empty means all.
	Only string
	// Run does the work of this process for a destination until its context ends: at shutdown, or with the cause [worker.ErrReplaced] when
	// there is a newer version. It is called for the newer version at once, while the earlier call may still have calls in flight. If it
	// returns for another reason, it is called again after a while. Required.
	Run func(ctx context.Context, d Destination) error
	// Logger for what an operator should know. Nil means none.
	Logger *slog.Logger
}

// running is a destination's running function; Runner.mu guards it.
type running struct {
	version *sagastore.Version
	stop    context.CancelCauseFunc
	err     error // why it does not run now
}

// runs also compares the content, because a restored database reuses version numbers.
func (d *running) runs(v *sagastore.Version) bool {
	return d.version.Version == v.Version && d.version.Hash == v.Hash
}

// New makes a Runner.
func New(cfg Config) *Runner {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Runner{cfg: cfg, running: map[string]*running{}}
}

// Run runs all destinations until ctx ends and all of them have ended. It returns nil.
func (r *Runner) Run(ctx context.Context) error {
	for {
		versions, err := r.cfg.Versions.Versions(ctx)
		r.reads.Observe(ctx, r.cfg.Logger, err, "destinations cannot be read from the database")
		if err == nil {
			r.update(ctx, sagastore.Newest(versions))
		}
		if !sleep.For(ctx, interval) {
			break
		}
	}
	r.all.Wait()
	return nil
}

// update starts new destinations, and replaces changed ones.
func (r *Runner) update(ctx context.Context, versions map[string]*sagastore.Version) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, d := range r.running {
		if versions[name] == nil { // lost in a restore
			d.stop(worker.ErrReplaced)
			delete(r.running, name)
		}
	}
	for name, v := range versions {
		before := r.running[name]
		if !Serves(versions, r.cfg.Only, name) || before != nil && before.runs(v) {
			continue
		}
		if before != nil {
			before.stop(worker.ErrReplaced)
		}
		own, stop := context.WithCancelCause(ctx)
		now := &running{version: v, stop: stop}
		r.running[name] = now
		r.all.Go(func() {
			defer stop(nil)
			r.keepRunning(own, now, v)
		})
	}
}

// keepRunning runs a version until ctx ends.
func (r *Runner) keepRunning(ctx context.Context, d *running, v *sagastore.Version) {
	file, err := readVersion(v)
	if err != nil {
		// A newer release has registered it, and its replicas do the work.
		err = fmt.Errorf("%s version %d cannot be read by this release, and is left to others: %w", v.Name, v.Version, err)
		r.cfg.Logger.ErrorContext(ctx, "destination does not run here", "destination", v.Name, "error", err)
		r.setError(d, err)
		return
	}
	for {
		err := r.cfg.Run(ctx, Destination{File: file, Version: v.Version, Removed: v.Removed})
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			err = errors.New("ended without an error")
		}
		r.setError(d, fmt.Errorf("%s: %w", v.Name, err))
		r.cfg.Logger.ErrorContext(ctx, "destination has stopped, and starts again soon", "destination", v.Name, "error", err)
		if !sleep.For(ctx, restartAfter) {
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

// Err returns an error while there is no destination, or one that should run here does not.
func (r *Runner) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.running) == 0 {
		return errors.New("no destination is registered yet")
	}
	var stopped []error
	for _, d := range r.running {
		stopped = append(stopped, d.err)
	}
	return errors.Join(stopped...)
}
