package apply

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/mapping"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// applyDestinations registers the destinations whose source is not pending. A pass calls it again
// after each slow task.
func (p *pass) applyDestinations(ctx context.Context) error {
	if !p.covers(Destination) {
		return nil
	}
	cfg, err := p.planConfig(ctx)
	if err != nil {
		return err
	}
	plan := destinations.NewPlan(cfg)
	var registerErr error
	if len(plan.Next) > 0 && !p.DryRun {
		p.setRefusedSince(plan)
		_, registerErr = p.Store.Registry.Register(ctx, plan.Next)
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
		if r.Action == Added || r.Action == Changed {
			r.Warnings = append(r.Warnings, p.delayWarnings(ctx, r.Name, plan.Active, cfg.Sources)...)
		}
		if r.Action == Changed && changesDelay(r.Name, cfg.Registered, plan.Active) {
			r.Warnings = append(r.Warnings, p.oldDelayWarnings(ctx, r.Name)...)
		}
		if r.Action == Removed {
			r.Warnings = append(r.Warnings, p.scheduledCallWarnings(ctx, r.Name)...)
		}
		p.add(r)
	}
	return nil
}

// setRefusedSince records when each new destination's file was first refused, so that `ebb status`
// reports the orders that ran without it.
//
// It leaves out a destination that replaces another. For example, adyen.yaml is refused until a prune
// removes stripe. Stripe has charged the orders in between, and a replay to Adyen would charge them again.
func (p *pass) setRefusedSince(plan destinations.Plan) {
	next := sagastore.Latest(plan.Next)
	for _, entry := range plan.Entries {
		isNew := entry.Action == sagastore.Added && entry.Version == 1
		if !isNew || slices.Contains(plan.Replacements, entry.Name) {
			continue
		}
		since, failedBefore := p.start.failingSince(key{Destination, entry.Name, entry.File})
		if failedBefore {
			next[entry.Name].RefusedSince = &since
		}
	}
}

// scheduledCallWarnings says for how long a removed destination is still called, so that nobody retires its API before then.
func (p *pass) scheduledCallWarnings(ctx context.Context, name string) []string {
	last, err := p.Store.Views.ScheduledUntil(ctx, name)
	if err != nil {
		return []string{"it may have scheduled calls: " + err.Error()}
	}
	if last == nil {
		return nil
	}
	return []string{"Ebb still makes its scheduled calls, the last one at " + wording.UTC(*last) + " UTC"}
}

// changesDelay reports whether the file of a registered destination has another delay than its latest version.
func changesDelay(name string, registered []*sagastore.Version, files []*config.Spec) bool {
	latest := sagastore.Latest(registered)[name]
	return slices.ContainsFunc(files, func(s *config.Spec) bool { return s.Name == name && s.Rules.Delay != latest.Rules.Delay })
}

// oldDelayWarnings says for how long the calls of a destination keep the time that its former delay gave them.
func (p *pass) oldDelayWarnings(ctx context.Context, name string) []string {
	last, err := p.Store.Views.ScheduledUntil(ctx, name)
	if err != nil {
		return []string{"it may have calls that keep their old time: " + err.Error()}
	}
	if last == nil {
		return nil
	}
	preview := suggest.SendScheduled(name, time.Now()).DryRun().Code()
	return []string{"calls that are already scheduled keep their old time, the last one at " + wording.UTC(*last) + " UTC; " +
		"to send them now, start with " + preview}
}

// delayWarnings checks the delay of the named destination against the recent rows of its source.
func (p *pass) delayWarnings(ctx context.Context, name string, active []*config.Spec, known sources.Set) []string {
	i := slices.IndexFunc(active, func(s *config.Spec) bool { return s.Name == name })
	if i < 0 {
		return nil
	}
	return mapping.DelayWarnings(ctx, mapping.Config{Env: p.Env, Decoder: p.Decoder}, known.Get(active[i].Aggregate).Spec, active[i])
}

// planConfig returns the input for a plan of the destinations, given the sources as they are now.
func (p *pass) planConfig(ctx context.Context) (destinations.PlanConfig, error) {
	registered, err := p.registeredSources(ctx)
	if err != nil {
		return destinations.PlanConfig{}, err
	}
	keys, err := keyring.Load(os.LookupEnv, os.ReadFile)
	if err != nil {
		return destinations.PlanConfig{}, err
	}
	var history destinations.History
	if p.Store != nil {
		history, err = readHistory(ctx, p.Store)
		if err != nil {
			return destinations.PlanConfig{}, err
		}
	}
	return destinations.PlanConfig{
		Files:             slices.Concat(p.files.destinations.files, p.retainedFiles(history.Versions)),
		Registered:        history.Versions,
		Succeeded:         history.Succeeded,
		Sources:           p.expectedSources(registered),
		UnappliedSources:  p.unappliedSources(registered),
		SourcesIncomplete: slices.ContainsFunc(p.invalid, func(f invalidFile) bool { return registeredFrom(registered, f.Path) == nil }),
		Prune:             p.Prune,
		CanEncrypt:        !keys.IsZero(),
		Skip: func(s *config.Spec) bool {
			return p.sourcePending(s.Aggregate) || p.isSettled(key{Destination, s.Name, s.File})
		},
	}, nil
}

func readHistory(ctx context.Context, store *sagastore.Store) (destinations.History, error) {
	versions, err := store.Registry.Versions(ctx)
	if err != nil {
		return destinations.History{}, err
	}
	succeeded, err := store.Views.SucceededDestinations(ctx)
	if err != nil {
		return destinations.History{}, err
	}
	return destinations.History{Versions: versions, Succeeded: succeeded}, nil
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

// unappliedSources returns the sources whose file is invalid, or differs from what is registered. In a
// dry run, it omits those that the pass would have applied.
func (p *pass) unappliedSources(registered sources.Set) []string {
	var names []string
	for _, file := range p.invalid {
		if v := registeredFrom(registered, file.Path); v != nil {
			names = append(names, v.Aggregate)
		}
	}
	for _, spec := range p.specs {
		hasFailed := p.results[key{Source, spec.Aggregate, spec.File}].Action == Failed
		if hasFailed && !registered.Unchanged(spec) {
			names = append(names, spec.Aggregate)
		}
	}
	return names
}

// retainedFiles returns the files of [Dir.Retained] that are in effect and that no file replaces.
func (p *pass) retainedFiles(versions []*sagastore.Version) []yamlfile.File {
	own := p.files.destinations.files
	latest := sagastore.Latest(versions)
	var retained []yamlfile.File
	for _, file := range p.Destinations.Retained {
		name := config.NameIn(file.Data)
		v := latest[name]
		inEffect := v != nil && !v.Removed && bytes.Equal(v.Source, file.Data)
		replaced := slices.ContainsFunc(own, func(f yamlfile.File) bool { return f.Stem() == file.Stem() || config.NameIn(f.Data) == name })
		if inEffect && !replaced {
			retained = append(retained, file)
		}
	}
	return retained
}

func (p *pass) destinationResult(e destinations.Entry) Result {
	r := Result{Kind: Destination, Name: e.Name, File: e.File, Action: Action(e.Action), Version: e.Version}
	for _, w := range e.Warnings {
		r.Warnings = append(r.Warnings, w.String())
	}
	if r.Action == Added && r.Version > 1 {
		r.Warnings = append(r.Warnings, "it was removed before, and starts again with the next event; `ebb status` reports those that it missed")
	}
	_, isMove := errors.AsType[*destinations.MoveError](e.Err)
	switch {
	case isMove:
		return r.failed(e.Err, p.fix("restore the file")+"; only if no order is between these events, preview the move with "+
			suggest.Prune().DryRun().Code())
	case errors.Is(e.Err, destinations.ErrUnappliedSource):
		return r.failed(e.Err, p.fix("solve the source's problem"))
	case e.Err != nil && e.File != "":
		return r.failed(e.Err, p.fix("correct or restore the file"))
	case e.Err != nil:
		return r.failed(fmt.Errorf("it has no file, but was not removed: %w", e.Err), p.fix("restore its file, or correct the cause"))
	case e.File != "" || r.Action == Removed:
		return r
	}
	return p.keptResult(r)
}
