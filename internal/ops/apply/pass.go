package apply

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/sources"
)

// slowAfter is how long destinations wait for sources and connectors. After that, a destination
// waits only for its own source.
const slowAfter = 2 * time.Second

// pass applies one snapshot of the files. Each source and its connector form a task, and tasks run
// concurrently. All other work happens in the goroutine of run.
type pass struct {
	Config
	files snapshot
	// watching is set in the passes of a Watcher.
	watching bool
	// settled holds the results that a retry does not repeat. It would otherwise undo the changes of
	// another watcher for as long as one file keeps failing.
	settled map[key]Result
	// reverts is nil unless watching is set.
	reverts *reverts
	// onResult, if set, is called with each new result.
	onResult func(Result)
	// onSlow, if set, is called for each result that is still pending after slowAfter.
	onSlow func(key)

	// start is zero in a dry run.
	start passStart
	// registered and history hold the sources and the destinations at the start of the pass.
	registered sources.Set
	history    destinations.History
	specs      []*sources.Spec // the valid source files
	invalid    []invalidFile
	plan       destinations.Plan
	// unreported holds the entries of the plan that have no result yet.
	unreported []destinations.Entry
	results    map[key]Result
	// pending holds the results that tasks have yet to report.
	pending map[key]bool
	// hasReadDeclinedRows is set once keepDeclinedRows has added its results.
	hasReadDeclinedRows bool
}

// report is a task's message about one pending result. A nil result means that there was nothing to
// do.
type report struct {
	key    key
	result *Result
}

func (p *pass) run(ctx context.Context) ([]Result, error) {
	p.results = map[key]Result{}
	maps.Copy(p.results, p.settled)
	p.pending = map[key]bool{}
	err := p.applyAll(ctx)
	if err == nil && !p.DryRun {
		err = p.keepDeclinedRows(ctx)
	}
	return slices.SortedFunc(maps.Values(p.results), compareResults), err
}

func (p *pass) applyAll(ctx context.Context) error {
	var err error
	p.registered, err = p.registeredSources(ctx)
	if err != nil {
		return err
	}
	if !p.DryRun {
		p.start, err = readPassStart(ctx, p.Pool)
		if err != nil {
			return err
		}
	}
	if err := p.makePlan(ctx); err != nil {
		return err
	}
	tasks := p.tasks()
	for _, t := range tasks {
		for _, k := range t.keys() {
			p.pending[k] = true
		}
	}

	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reports := make(chan report, len(p.pending))
	for _, t := range tasks {
		running.Go(func() { p.runTask(ctx, t, reports) })
	}

	slow := time.After(slowAfter)
	for {
		if len(p.pending) > 0 {
			select {
			case r := <-reports:
				p.receive(ctx, r)
			case <-slow:
				slow = nil
				p.announcePending()
			}
		}
		if err := ctx.Err(); err != nil {
			return err // the failures of interrupted tasks are not problems
		}
		if len(p.pending) > 0 && slow != nil {
			continue
		}
		if err := p.applyDestinations(ctx); err != nil {
			return err
		}
		if err := p.storeProblems(ctx); err != nil {
			return err
		}
		if len(p.pending) == 0 {
			return nil
		}
	}
}

func (p *pass) announcePending() {
	if p.onSlow == nil {
		return
	}
	for k := range p.pending {
		p.onSlow(k)
	}
}

func (p *pass) receive(ctx context.Context, r report) {
	delete(p.pending, r.key)
	if r.result == nil || ctx.Err() != nil {
		return
	}
	p.add(*r.result)
	if p.leavesSourceUnapplied(*r.result) {
		subject := cmp.Or(r.result.File, "the removal of source "+r.result.Name)
		p.plan.Faults = append(p.plan.Faults, destinations.Fault{Source: r.result.Name, Subject: subject})
	}
}

func (p *pass) add(r Result) {
	p.results[r.key()] = r
	if p.watching {
		p.reverts.observe(r)
	}
	if p.onResult != nil {
		p.onResult(r)
	}
}

// covers reports whether the pass is responsible for a kind. A single pass leaves a kind alone if
// its directory is absent, whereas a watcher reports what is left without files. Connectors follow
// sources even without Kafka Connect, or the problems of a mistaken address could never be cleared.
func (p *pass) covers(kind Kind) bool {
	switch kind {
	case Source:
		return p.Sources.Path != "" && (p.watching || !p.files.sources.absent)
	case Destination:
		return p.Destinations.Path != "" && (p.watching || !p.files.destinations.absent)
	}
	return p.Connect != nil || p.covers(Source)
}

func (p *pass) isSettled(k key) bool {
	_, ok := p.settled[k]
	return ok
}

func (p *pass) hasResult(k key) bool {
	_, ok := p.results[k]
	return ok
}

// sourcePending reports whether the changes to a source's destinations have to await a source that is still being applied.
func (p *pass) sourcePending(source string) bool {
	for k := range p.pending {
		if k.kind == Source && p.plan.Joins(k.name, source) {
			return true
		}
	}
	return false
}

func (p *pass) registeredSources(ctx context.Context) (sources.Set, error) {
	if p.Store == nil {
		return nil, nil
	}
	return p.Store.Definitions.Sources(ctx)
}

// addUnreadableDir adds the failure of a directory that cannot be listed, if l has one.
func (p *pass) addUnreadableDir(kind Kind, dir Dir, l listing) {
	if l.err != nil {
		p.add(Result{Kind: kind, File: dir.Path}.failed(l.err, "restore the directory"))
	}
}

// ErrFileMissing is the failure of an active source or destination that has no file.
var ErrFileMissing = errors.New("it is still active, but has no file")

// keptResult returns r for a source or destination that stays active without a file. That does not fail a
// single pass, because the deployment of a deleted file must succeed before its prune.
func (p *pass) keptResult(r Result) Result {
	if p.watching {
		return p.missingResult(r)
	}
	r.Action = Kept
	return r
}

// missingResult returns r as the failure of a source or destination that has no file.
func (p *pass) missingResult(r Result) Result {
	return r.failed(ErrFileMissing, p.fix("restore its file"))
}

// fix returns the advice for a failure that the user has to resolve by doing what.
func (p *pass) fix(what string) string {
	if p.watching {
		return what + "; it is applied automatically"
	}
	return what + ", then run `ebb apply`"
}
