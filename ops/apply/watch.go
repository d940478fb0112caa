package apply

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ebbline/ebb/internal/loop"
)

const (
	// pollInterval is also how long files must stay unchanged before they are applied, so that none is
	// partly written.
	pollInterval  = 300 * time.Millisecond
	retryInterval = 3 * time.Second
	// passTimeout allows for the longest task, and for the same wait behind another process.
	passTimeout = 2 * (sourceTimeout + connectorTimeout)
)

// Watcher applies the files when it starts and whenever they change, and retries what has failed.
// While they are unchanged, it leaves the changes of other processes in effect.
type Watcher struct {
	cfg Config
	// first and results are the files and the results of ApplyFirst.
	first   *snapshot
	results []Result
	// applied is set when a pass has finished, even if files failed.
	applied atomic.Bool
	// logged holds the latest result of each subject, so that a repeated failure is logged once.
	logged map[key]Result
}

// NewWatcher returns a Watcher. cfg.DryRun must be false.
func NewWatcher(cfg Config) *Watcher {
	return &Watcher{cfg: cfg, logged: map[key]Result{}}
}

// ApplyFirst makes the first pass, for a process that must not start its services before. It is
// optional, and must precede Run.
func (w *Watcher) ApplyFirst(ctx context.Context) (err error) {
	files := w.cfg.readFiles()
	w.first = &files
	w.results, err = w.runPass(ctx, files, nil)
	return err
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
	var previous *snapshot
	current := w.first
	stop := func() {}
	if current != nil && hasFailure(w.results) {
		stop = w.start(ctx, *current, w.results)
	}
	poll := loop.Loop{Name: "watch files", Interval: pollInterval, Timeout: time.Minute, Logger: w.cfg.Logger}
	poll.Run(ctx, func(context.Context) error {
		files := w.cfg.readFiles()
		stable := previous != nil && files.equal(*previous)
		previous = &files
		if stable && (current == nil || !files.equal(*current)) {
			stop() // a slow source must not delay the change, and its setup can be repeated
			current = &files
			stop = w.start(ctx, files, nil)
		}
		return nil
	})
	stop()
	return nil
}

// start applies files in the background until nothing fails or stop is called. results holds those
// of an earlier pass over the same files, if any.
func (w *Watcher) start(ctx context.Context, files snapshot, results []Result) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		retry := loop.Loop{Name: "apply files", Interval: retryInterval, Timeout: passTimeout, WaitFirst: results != nil, Logger: w.cfg.Logger}
		finished := false
		retry.Run(ctx, func(ctx context.Context) (err error) {
			if finished {
				return nil
			}
			results, err = w.runPass(ctx, files, results)
			finished = err == nil && !hasFailure(results)
			return err
		})
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func hasFailure(results []Result) bool {
	return slices.ContainsFunc(results, func(r Result) bool { return r.Action == Failed })
}

// runPass applies the files, except those that have succeeded according to earlier.
func (w *Watcher) runPass(ctx context.Context, files snapshot, earlier []Result) ([]Result, error) {
	unlock, err := lock(ctx, w.cfg)
	if err != nil {
		return earlier, err
	}
	defer unlock()
	p := &pass{
		Config: w.cfg, files: files, watching: true, settled: map[key]Result{},
		onResult: func(r Result) { w.logResult(ctx, r) },
		onSlow:   func(k key) { w.logSlow(ctx, k) },
	}
	for _, r := range earlier {
		if r.Action != Failed {
			p.settled[r.key()] = r
		}
	}
	results, err := p.run(ctx)
	if err != nil {
		return results, err
	}
	w.applied.Store(true)
	maps.DeleteFunc(w.logged, func(k key, _ Result) bool { return p.results[k].Action == "" })
	return results, nil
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
	case r.Action == Failed && r.Reason != last.Reason:
		log.ErrorContext(ctx, string(r.Kind)+" not applied", "problem", r.Reason, "fix", r.Fix)
	case r.Action == Added || r.Action == Changed || r.Action == Removed:
		log.InfoContext(ctx, string(r.Kind)+" applied", "change", string(r.Action), "version", r.Version)
	}
	for _, warning := range r.Warnings {
		if !slices.Contains(last.Warnings, warning) {
			log.WarnContext(ctx, string(r.Kind)+" has a warning", "warning", warning)
		}
	}
}
