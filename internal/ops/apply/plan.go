package apply

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// makePlan checks all files together, before any is applied. It adds the results of the source files that fail or wait.
func (p *pass) makePlan(ctx context.Context) error {
	keys, err := keyring.Load(os.LookupEnv)
	if err != nil {
		return err
	}
	if p.Store != nil {
		p.history, err = readHistory(ctx, p.Store)
		if err != nil {
			return err
		}
	}
	p.specs, p.invalid = parseSources(p.files.sources.files, p.registered)
	p.refuseReplacedSources()
	p.plan = destinations.NewPlan(destinations.PlanConfig{
		Files:          slices.Concat(p.files.destinations.files, p.retainedFiles()),
		Registered:     p.history.Versions,
		Succeeded:      p.history.Succeeded,
		Sources:        p.expectedSources(),
		ChangedSources: p.changedActiveSources(),
		SourceFaults:   p.sourceFaults(),
		Prune:          p.Prune && p.covers(Destination),
		CanEncrypt:     !keys.IsZero(),
		NeedsNoFile:    p.needsNoFile,
		Skip:           func(s *config.Spec) bool { return p.isSettled(key{Destination, s.Name, s.File}) },
	})
	p.unreported = slices.Clone(p.plan.Entries)
	p.Subscribers = p.plan.Active

	p.addInvalidSources()
	p.refuseSourcesThatBreakDestinations()
	p.addWaitingSources()
	p.addSourcesWithoutFile()
	return nil
}

func readHistory(ctx context.Context, store *sagastore.Store) (destinations.History, error) {
	versions, err := store.Definitions.Versions(ctx)
	if err != nil {
		return destinations.History{}, err
	}
	succeeded, err := store.Views.SucceededDestinations(ctx)
	if err != nil {
		return destinations.History{}, err
	}
	return destinations.History{Versions: versions, Succeeded: succeeded}, nil
}

// expectedSources returns the sources that are active once all source files are applied.
func (p *pass) expectedSources() sources.Set {
	byName := map[string]*sources.Spec{}
	for _, v := range p.registered.Active() {
		byName[v.Aggregate] = v.Spec
	}
	for _, v := range p.prunedSources() {
		delete(byName, v.Aggregate)
	}
	for _, spec := range p.specs {
		byName[spec.Aggregate] = spec
	}
	return setOf(slices.Collect(maps.Values(byName)))
}

// sourceFaults returns a fault for each source file whose source is unknown. Each holds back every source.
func (p *pass) sourceFaults() []destinations.Fault {
	var faults []destinations.Fault
	if err := p.files.sources.err; err != nil && !errors.Is(err, fs.ErrNotExist) {
		faults = append(faults, destinations.Fault{Subject: p.Sources.Path})
	}
	for _, file := range p.invalid {
		isInEffect := slices.ContainsFunc(p.registered.Active(), func(v *sources.Version) bool { return bytes.Equal(v.Text, file.Data) })
		if !isInEffect || file.IsStray { // a prune would take the source of a stray for one without a file
			faults = append(faults, destinations.Fault{Subject: file.Path})
		}
	}
	return faults
}

// retainedFiles returns the files of [Dir.Retained] that are in effect and that no file replaces.
func (p *pass) retainedFiles() []yamlfile.File {
	own := p.files.destinations.files
	latest := sagastore.Latest(p.history.Versions)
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

// needsNoFile reports whether the project cannot be expected to have the file of an active destination.
func (p *pass) needsNoFile(s *config.Spec) bool {
	if !p.covers(Destination) {
		return true
	}
	hasOwnSource := p.specOf(s.Aggregate) != nil && !p.files.sources.defaults
	return !hasOwnSource && p.MayLackFile != nil && p.MayLackFile(s)
}

// refuseSourcesThatBreakDestinations makes a fault of each new or changed source file that lacks what its destinations need.
func (p *pass) refuseSourcesThatBreakDestinations() {
	for _, spec := range p.changedSources() {
		if err := p.checkAgainstDestinations(spec); err != nil {
			err = fmt.Errorf("it does not match its destinations: %w", err)
			p.add(p.sourceResult(spec.Aggregate).failed(err, p.fix("correct the file")))
			p.plan.Faults = append(p.plan.Faults, destinations.Fault{Source: spec.Aggregate, Subject: spec.File})
		}
	}
}

// checkAgainstDestinations checks a new or changed source file against the destinations that would run with it.
func (p *pass) checkAgainstDestinations(spec *sources.Spec) error {
	isHeldBack := len(p.plan.FaultsOf(spec.Aggregate)) > 0
	isNew := !p.isActive(spec.Aggregate)
	switch {
	case isNew && isHeldBack: // it is registered without the changes to its destinations
		return yamlfile.AsError(destinations.CheckLifecycle(spec, destinations.ActiveSpecs(p.history.Versions)))
	case isNew:
		return yamlfile.AsError(destinations.CheckLifecycle(spec, p.plan.Active))
	case isHeldBack:
		return nil
	}
	return destinations.CheckChangedSource(spec, p.plan.Active)
}

// addWaitingSources adds the results of the changes to active sources that a fault holds back. A new source never
// waits, because the rows that its service writes before it is registered need an operator's decision.
func (p *pass) addWaitingSources() {
	for _, name := range p.changedActiveSources() {
		r := p.sourceResult(name)
		faults := p.plan.FaultsOf(name)
		if len(faults) > 0 && !p.hasResult(r.key()) {
			p.add(r.waiting(faults))
		}
	}
}

// changedSources returns the valid source files that are new or changed, and not settled.
func (p *pass) changedSources() []*sources.Spec {
	return slices.DeleteFunc(slices.Clone(p.specs), func(spec *sources.Spec) bool {
		return p.registered.Unchanged(spec) || p.isSettled(key{Source, spec.Aggregate, spec.File})
	})
}

// changedActiveSources returns the names of the active sources that the files change or remove.
func (p *pass) changedActiveSources() []string {
	var names []string
	for _, spec := range p.changedSources() {
		if p.isActive(spec.Aggregate) {
			names = append(names, spec.Aggregate)
		}
	}
	for _, v := range p.prunedSources() {
		names = append(names, v.Aggregate)
	}
	return names
}

// holdsBackChanges reports whether a fault of a source has any change waiting for it. source may be empty, as in a fault.
func (p *pass) holdsBackChanges(source string) bool {
	changed := p.changedActiveSources()
	for _, entry := range p.plan.Entries {
		if entry.Next != nil {
			changed = append(changed, entry.Source)
		}
	}
	return slices.ContainsFunc(changed, func(other string) bool { return p.plan.Joins(source, other) })
}

// sourceWarnings returns the warnings of a source file. If set is empty, the destinations are taken to be
// unknown.
func sourceWarnings(source *sources.Spec, set []*config.Spec) []yamlfile.Problem {
	warnings := slices.Concat(source.CheckUniqueBy(), source.Warnings()) // see parseSource
	if len(set) == 0 {
		return warnings
	}
	return slices.Concat(warnings, destinations.UnusedUniqueRules(source, set))
}
