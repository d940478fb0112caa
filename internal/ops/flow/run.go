package flow

import (
	"context"
	"errors"
	"fmt"
	"runtime"

	"golang.org/x/sync/errgroup"

	"github.com/ebbline/ebb/internal/destinations/config"
)

// Config configures [Run].
type Config struct {
	// DSN leads to a PostgreSQL server on which its role may create databases. The database that it names is not changed.
	DSN     string
	Project Project
	// Flows lists the flows of the project that are played.
	Flows []*config.Flow
	// WhatIf also plays the variations of each flow that passes.
	WhatIf bool
	// Handlers, if not nil, supplies real Go handlers. Runs then take turns, because they may share a test server.
	Handlers *Handlers
}

// Run plays flows in temporary databases, and returns their results in the order of cfg.Flows. It drops the databases
// even if ctx is canceled. A flow that fails is not an error; see Result.Failure.
//
// The error is [ErrInstallation] if the database of cfg.DSN has Ebb's tables.
//
// Each flow gets a copy of a template. Emptying one database would be faster, but would need a list
// of the tables, from which a new one could silently be missing.
func Run(ctx context.Context, cfg Config) (results []Result, err error) {
	databases, err := newScratch(ctx, cfg.DSN)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, databases.drop(ctx, databases.template)) }()
	r := runner{databases: databases, project: cfg.Project, handlers: cfg.Handlers}
	results = make([]Result, len(cfg.Flows))
	err = r.forEach(ctx, len(cfg.Flows), func(ctx context.Context, e *Engine, i int) (err error) {
		results[i], err = e.Play(ctx, cfg.Flows[i])
		return inFlow(cfg.Flows[i], err)
	})
	if err != nil {
		return nil, err
	}
	for i, f := range cfg.Flows {
		if !cfg.WhatIf || results[i].Failure != nil {
			continue
		}
		if err := r.addVariations(ctx, f, &results[i]); err != nil {
			return nil, inFlow(f, err)
		}
	}
	return results, nil
}

// inFlow adds the name of a flow to an error, which may be nil.
func inFlow(f *config.Flow, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", f.File, err)
}

// runner gives each run an engine of its own.
type runner struct {
	databases *scratch
	project   Project
	handlers  *Handlers
}

// maxConcurrentRuns keeps a large machine from using up the server's connections, of which there are 100 by default.
const maxConcurrentRuns = 8

// forEach calls play for each index below n, each time with a new engine. It stops at the first error.
func (r runner) forEach(ctx context.Context, n int, play func(ctx context.Context, e *Engine, i int) error) error {
	if r.handlers != nil {
		return r.forEachWithHandlers(ctx, n, play)
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(min(runtime.GOMAXPROCS(0), maxConcurrentRuns))
	for i := range n {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return r.databases.withEngine(ctx, r.project, func(e *Engine) error { return play(ctx, e, i) })
		})
	}
	return group.Wait()
}

// forEachWithHandlers stays on the caller's goroutine, so that Handlers.New can end a test with t.Fatal.
func (r runner) forEachWithHandlers(ctx context.Context, n int, play func(ctx context.Context, e *Engine, i int) error) error {
	for i := range n {
		err := r.databases.withEngine(ctx, r.project, func(e *Engine) (err error) {
			e.beforeCall = r.handlers.BeforeCall
			e.handlers, err = r.handlers.New()
			if err != nil {
				return err
			}
			return play(ctx, e, i)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// addVariations plays the variations of a flow that has passed, and adds them to its result.
func (r runner) addVariations(ctx context.Context, f *config.Flow, result *Result) error {
	result.Cancels = r.project.cancelsFor(f)
	pl := planner{project: r.project, source: r.project.sourceOf(f), steps: f.Steps, result: *result}
	plans := pl.variations()
	played, err := r.playVariations(ctx, f, plans)
	if err != nil {
		return err
	}
	ofFlow, after := pl.sequels(plans, played)
	result.Variations, err = r.playVariations(ctx, f, ofFlow)
	if err != nil {
		return err
	}
	for i, variation := range played {
		sequels, err := r.playVariations(ctx, f, after[i])
		if err != nil {
			return err
		}
		result.Variations = append(result.Variations, variation)
		result.Variations = append(result.Variations, sequels...)
	}
	return nil
}

func (r runner) playVariations(ctx context.Context, f *config.Flow, plans []plan) ([]Variation, error) {
	variations := make([]Variation, len(plans))
	err := r.forEach(ctx, len(plans), func(ctx context.Context, e *Engine, i int) (err error) {
		variations[i], err = e.playVariation(ctx, f, plans[i])
		if err != nil {
			return fmt.Errorf("if %s: %w", plans[i].title, err)
		}
		return nil
	})
	return variations, err
}
