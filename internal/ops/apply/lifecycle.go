package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
)

// checkSourcesAgainstDestinations turns the changed source files that lack what an active destination needs
// into invalid files, and collects the warnings of the others. It also sets p.Subscribers.
//
// Sources are applied first, so it judges them by the destinations that the pass would leave if all source
// files were applied. A source and its destinations can therefore change together.
func (p *pass) checkSourcesAgainstDestinations(ctx context.Context, registered sources.Set) error {
	cfg, err := p.planConfig(ctx)
	if err != nil {
		return err
	}
	withoutFile := slices.DeleteFunc(cfg.Sources, func(v *sources.Version) bool { return p.specOf(v.Aggregate) != nil })
	cfg.Sources = slices.Concat(withoutFile, setOf(p.specs))
	cfg.UnappliedSources = nil
	cfg.Skip = nil
	active := destinations.NewPlan(cfg).Active
	p.Subscribers = active

	p.sourceWarnings = map[string][]string{}
	var accepted []*sources.Spec
	for _, spec := range p.specs {
		err := yamlfile.AsError(destinations.CheckLifecycle(spec, active))
		if err != nil && !registered.Unchanged(spec) {
			reason := fmt.Errorf("an active destination would become invalid: %w", err)
			p.invalid = append(p.invalid, invalidFile{yamlfile.File{Path: spec.File}, reason})
			continue
		}
		accepted = append(accepted, spec)
		for _, warning := range sourceWarnings(spec, active) {
			p.sourceWarnings[spec.Aggregate] = append(p.sourceWarnings[spec.Aggregate], warning.String())
		}
	}
	p.specs = accepted
	return nil
}

// sourceWarnings returns the warnings of a source file. If set is empty, the destinations are taken to be
// unknown.
func sourceWarnings(source *sources.Spec, set []*config.Spec) []yamlfile.Problem {
	if len(set) == 0 {
		return source.Warnings()
	}
	return slices.Concat(source.Warnings(), destinations.UnusedUniqueRules(source, set))
}
