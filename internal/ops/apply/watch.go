package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ebbline/ebb/internal/process/loop"
)

const (
	// pollInterval is also how long files must stay unchanged before they are applied, so that none is
	// partly written.
	pollInterval  = 300 * time.Millisecond
	retryInterval = 3 * time.Second
	// passTimeout allows for adding a source with a large table. Each task fails much sooner if it makes
	// no progress.
	passTimeout = 2 * time.Hour
)

// Watcher applies the files when it starts, whenever they change, and whenever another process
// changes the registered state. It also retries what has failed. It removes nothing for lack of a
// file, but it does remove the former name of a destination that declares renamed_from.
//
// While several Watchers run, none undoes the changes of other processes, or they would register
// their versions in turn without end. [Watchers] reveals that state.
//
// Watchers do not elect a leader, because that could keep the files of a new deployment waiting.
type Watcher struct {
	cfg      Config
	presence presence
	// first is the pass of ApplyFirst, if any.
	first *progress
	// applied is set when a pass has finished, even if files failed.
	applied atomic.Bool
	// logged holds the latest result of each subject, so that a repeated failure is logged once.
	logged map[key]Result
}

// progress is what a Watcher has achieved with one snapshot of the files.
type progress struct {
	files   snapshot
	results []Result
	// registered is the state before the latest pass over all files. The state after it could include
	// a concurrent change that the pass has missed.
	registered string
	// done is set if the latest pass has left nothing to retry.
	done bool
	// reverts notices when a pass undoes the change of another process.
	reverts reverts
}

// NewWatcher returns a Watcher. It fails if cfg.Prune or cfg.DryRun is set.
func NewWatcher(cfg Config) (*Watcher, error) {
	if cfg.Prune || cfg.DryRun {
		return nil, errors.New("a watcher cannot prune or make a dry run")
	}
	return &Watcher{cfg: cfg, presence: presence{dsn: cfg.DSN}, logged: map[key]Result{}}, nil
}

// ApplyFirst makes the first pass, for a process that must not start its services before. It is
// optional, and must precede Run.
func (w *Watcher) ApplyFirst(ctx context.Context) error {
	w.first = &progress{files: w.cfg.readFiles()}
	return w.runPass(ctx, w.first)
}

// Check is a readiness check that fails until the first pass has finished, even if files failed.
func (w *Watcher) Check(context.Context) error {
	if !w.applied.Load() {
		return errors.New("the files are not applied yet")
	}
	return nil
}

// Run watches the files until ctx is canceled, and returns nil. It must be called only once.
func (w *Watcher) Run(ctx context.Context) error {
	defer w.presence.close(ctx)
	var previous, current *snapshot
	stop := func() {}
	if w.first != nil {
		current = &w.first.files
		stop = w.start(ctx, w.first)
	}
	poll := loop.Loop{Name: "watch files", Interval: pollInterval, Timeout: time.Minute, Logger: w.cfg.Logger}
	poll.Run(ctx, func(context.Context) error {
		files := w.cfg.readFiles()
		stable := previous != nil && files.equal(*previous)
		previous = &files
		if stable && (current == nil || !files.equal(*current)) {
			stop() // a slow source must not delay the change, and its setup can be repeated
			current = &files
			stop = w.start(ctx, &progress{files: files})
		}
		return nil
	})
	stop()
	return nil
}

// start keeps files in effect in the background until stop is called.
func (w *Watcher) start(ctx context.Context, state *progress) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		retry := loop.Loop{Name: "apply files", Interval: retryInterval, Timeout: passTimeout, Logger: w.cfg.Logger}
		retry.Run(ctx, func(ctx context.Context) error { return w.reconcile(ctx, state) })
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// reconcile makes a pass if the registered state has changed or something is left to retry.
func (w *Watcher) reconcile(ctx context.Context, state *progress) error {
	if err := w.presence.announce(ctx); err != nil {
		return err
	}
	// This order ensures that a watcher is counted if the state includes its changes.
	registered, err := w.registeredState(ctx)
	if err != nil {
		return err
	}
	watchers, _, err := Watchers(ctx, w.cfg.Pool)
	if err != nil {
		return err
	}
	if registered != state.registered && watchers == 1 {
		state.results = nil
		state.done = false
	}
	if state.done {
		return nil
	}
	if !w.cfg.readFiles().equal(state.files) { // the old files would restore what was just deleted and pruned
		return nil
	}
	return w.runPass(ctx, state)
}

// registeredState returns a text that changes with every version of a source or destination.
func (w *Watcher) registeredState(ctx context.Context) (string, error) {
	set, err := w.cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return "", err
	}
	versions, err := w.cfg.Store.Definitions.Versions(ctx)
	if err != nil {
		return "", err
	}
	latest := map[string]int{}
	for _, v := range set {
		latest[v.Aggregate] = v.Number
	}
	return fmt.Sprint(latest, len(versions)), nil // maps are printed in key order
}

func hasProblem(results []Result) bool {
	return slices.ContainsFunc(results, func(r Result) bool { return r.Action.isProblem() })
}

// runPass applies the files, except those that have succeeded according to state, and updates state.
func (w *Watcher) runPass(ctx context.Context, state *progress) error {
	unlock, err := lock(ctx, w.cfg)
	if err != nil {
		return err
	}
	defer unlock()
	if state.results == nil {
		state.registered, err = w.registeredState(ctx)
		if err != nil {
			return err
		}
	}
	p := &pass{
		Config: w.cfg, files: state.files, watching: true, settled: map[key]Result{},
		reverts:  &state.reverts,
		onResult: func(r Result) { w.logResult(ctx, r) },
		onSlow:   func(k key) { w.logSlow(ctx, k) },
	}
	for _, r := range state.results {
		if !r.Action.isProblem() {
			p.settled[r.key()] = r
		}
	}
	state.results, err = p.run(ctx)
	if err != nil {
		return err
	}
	state.reverts.remember(state.results)
	state.done = !hasProblem(state.results)
	w.applied.Store(true)
	maps.DeleteFunc(w.logged, func(k key, _ Result) bool { return p.results[k].Action == "" })
	return nil
}

// logSlow explains a slow start. It is silent for a retry, whose failure has been logged.
func (w *Watcher) logSlow(ctx context.Context, k key) {
	if w.logged[k].Action != Failed {
		w.cfg.Logger.InfoContext(ctx, "waiting for "+string(k.kind), "name", k.name, "file", k.file)
	}
}

func (w *Watcher) logResult(ctx context.Context, r Result) {
	last := w.logged[r.key()]
	w.logged[r.key()] = r
	log := w.cfg.Logger.With("name", r.Name, "file", r.File)
	switch {
	case r.fileMissing() && !last.fileMissing():
		log.ErrorContext(ctx, string(r.Kind)+" has no file, and keeps running", "version", r.Version, "fix", r.Fix)
	case r.Action == Failed && r.Reason != last.Reason:
		log.ErrorContext(ctx, string(r.Kind)+" not applied", "problem", r.Reason, "fix", r.Fix)
	case r.Action == Waiting && r.Reason != last.Reason:
		log.WarnContext(ctx, string(r.Kind)+" waits for a faulty file", "faulty", r.Reason, "fix", WaitingFix)
	case r.Action == Added || r.Action == Changed || r.Action == Removed:
		log.InfoContext(ctx, string(r.Kind)+" applied", "change", string(r.Action), "version", r.Version)
	}
	for _, warning := range r.Warnings {
		if !slices.Contains(last.Warnings, warning) {
			log.WarnContext(ctx, string(r.Kind)+" has a warning", "warning", warning)
		}
	}
}
