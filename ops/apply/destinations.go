package apply

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/destinations"
	"github.com/ebbline/ebb/internal/keyring"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

// applyDestinations registers the destinations whose source is not pending. A pass calls it again
// after each slow task.
//
// A destination is registered even if its source has failed, so that it misses no event once the
// source is applied.
func (p *pass) applyDestinations(ctx context.Context) error {
	if !p.covers(Destination) {
		return nil
	}
	plan, err := p.planDestinations(ctx)
	if err != nil {
		return err
	}
	var registerErr error
	if len(plan.Next) > 0 && !p.DryRun {
		_, registerErr = p.Store.Register(ctx, plan.Next)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	earlier := maps.Clone(p.results)
	maps.DeleteFunc(p.results, func(k key, r Result) bool { return k.kind == Destination && r.Action == Failed })
	p.addUnreadableDir(Destination, p.Destinations, p.files.destinations)
	for _, entry := range plan.Entries {
		r := p.destinationResult(entry)
		if registerErr != nil && entry.Action != sagastore.Unchanged {
			r.Version = 0
			r = r.failed(registerErr, p.fix("correct the cause"))
		}
		if was := earlier[r.key()].Action; r.Action == Unchanged && (was == Added || was == Changed) {
			continue // by an earlier call
		}
		p.add(r)
	}
	return nil
}

func (p *pass) planDestinations(ctx context.Context) (destinations.Plan, error) {
	registered, err := p.registeredSources(ctx)
	if err != nil {
		return destinations.Plan{}, err
	}
	keys, err := keyring.Load(os.LookupEnv, os.ReadFile)
	if err != nil {
		return destinations.Plan{}, err
	}
	var versions []*sagastore.Version
	if p.Store != nil {
		versions, err = p.Store.Versions(ctx)
		if err != nil {
			return destinations.Plan{}, err
		}
	}
	return destinations.NewPlan(destinations.PlanConfig{
		Files:             p.files.destinations.files,
		Registered:        versions,
		Sources:           p.expectedSources(registered),
		SourcesIncomplete: slices.ContainsFunc(p.invalid, func(f invalidFile) bool { return registeredFrom(registered, f.Path) == nil }),
		Prune:             p.Prune && !p.files.destinations.usesDefaults(),
		CanEncrypt:        !keys.IsZero(),
		Skip: func(s *config.Spec) bool {
			return p.sourcePending(s.Aggregate) || p.isSettled(key{Destination, s.Name, s.File})
		},
	}), nil
}

// expectedSources returns the active sources and those whose files are not registered yet. In a dry
// run, it reflects the changes that the pass would have made.
func (p *pass) expectedSources(registered sources.Set) sources.Set {
	byName := map[string]*sources.Spec{}
	for _, v := range registered.Active() {
		if p.results[key{kind: Source, name: v.Aggregate}].Action != Removed {
			byName[v.Aggregate] = v.Spec
		}
	}
	for _, spec := range p.specs {
		if byName[spec.Aggregate] == nil || p.DryRun {
			byName[spec.Aggregate] = spec
		}
	}
	return setOf(slices.Collect(maps.Values(byName)))
}

func (p *pass) destinationResult(e destinations.Entry) Result {
	r := Result{Kind: Destination, Name: e.Name, File: e.File, Action: Action(e.Action), Version: e.Version}
	for _, w := range e.Warnings {
		r.Warnings = append(r.Warnings, w.String())
	}
	if r.Action == Added && r.Version > 1 {
		r.Warnings = append(r.Warnings, "it was removed before, and starts again with the next event")
	}
	switch {
	case e.Err != nil && e.File != "":
		return r.failed(e.Err, p.fix("correct the file"))
	case e.Err != nil:
		return r.failed(fmt.Errorf("it has no file, but was not removed: %w", e.Err), p.fix("restore its file, or correct the cause"))
	case e.File != "" || r.Action == Removed:
		return r
	case p.watching:
		return r.failed(errNoFile, "restore its file, or run "+suggest.Prune().Code())
	}
	r.Action = Kept
	return r
}
