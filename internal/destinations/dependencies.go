package destinations

import (
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
)

// checkDependencies reports the names in the "after" and "from" of s that can never refer to a step, in
// the same event or an earlier one. It leaves names that are not in set to [config.CheckSet].
func checkDependencies(s *config.Spec, set []*config.Spec, known sources.Set) []yamlfile.Problem {
	var problems []yamlfile.Problem
	for _, d := range s.Dependencies() {
		other := specNamed(set, d.Name)
		if other == nil || s.Aggregate == "" || other.Aggregate == "" {
			continue
		}
		reason, suggestion := whyUnreachable(s, other, known)
		if reason != "" {
			message := fmt.Sprintf("%s refers to %q, which %s", d.Key, d.Name, reason)
			problems = append(problems, yamlfile.ProblemAt(s.File, d.Pos, message, suggestion))
		}
	}
	return problems
}

// whyUnreachable returns why no step of other can precede one of s. The reason is empty if one can.
func whyUnreachable(s, other *config.Spec, known sources.Set) (reason, suggestion string) {
	if s.Aggregate != other.Aggregate {
		return "belongs to the source " + other.Aggregate, "refer only to destinations of " + s.Aggregate
	}
	if s.SharesEventType(other) || !slices.Contains(known.Names(), s.Aggregate) {
		return "", ""
	}
	const subscribe = "subscribe both to the same event type, or remove the reference"
	source := known.Get(s.Aggregate)
	switch {
	case len(source.CreatedBy) == 0:
		return "runs on other events, in a source without created_by", "add created_by to the source file to reach earlier events"
	case runsOnlyOn(s, source.CreatedBy):
		const reason = "does not run on the create event, and no event precedes that"
		if misspelled := misspelledEventTypes(other, source.Spec); len(misspelled) > 0 {
			return reason, fmt.Sprintf("%s has the %s; %s", other.File, misspelled[0].Message, misspelled[0].Suggestion)
		}
		return reason, subscribe
	case runsOnlyOn(other, source.CanceledBy):
		return "runs only on cancel events", subscribe
	}
	return "", ""
}

func runsOnlyOn(s *config.Spec, eventTypes []string) bool {
	return !slices.ContainsFunc(s.EventTypes, func(eventType string) bool { return !slices.Contains(eventTypes, eventType) })
}
