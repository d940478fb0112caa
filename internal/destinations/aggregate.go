package destinations

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// ResolveAggregates gives each file that omits its aggregate the only active source. The error is a
// *yamlfile.Problems with the files for which that would be a guess: there is not exactly one source,
// or the destination is active for another one. registered may be nil.
func ResolveAggregates(files []*config.Spec, known sources.Set, registered []*sagastore.Version) error {
	names := known.Names()
	latest := sagastore.Latest(registered)
	var problems []yamlfile.Problem
	for _, file := range files {
		if file.Aggregate != "" {
			continue
		}
		problem := yamlfile.Problem{File: file.File, Line: 1, Column: 1}
		current := latest[file.Name]
		isActive := current != nil && !current.Removed
		switch {
		case isActive && !slices.Equal(names, []string{current.Aggregate}):
			problem.Message = "aggregate is required, because " + current.Aggregate + " is not the only source"
			problem.Suggestion = "add `aggregate: " + current.Aggregate + "` to keep receiving its events"
		case len(names) == 0:
			problem.Message = "aggregate is required, because there is no source"
			problem.Suggestion = "add a source file"
		case len(names) > 1:
			problem.Message = "aggregate is required, because there are several sources"
			problem.Suggestion = "add `aggregate: NAME` with one of " + strings.Join(names, ", ")
		default:
			file.Aggregate = names[0]
			continue
		}
		problems = append(problems, problem)
	}
	if len(problems) > 0 {
		return &yamlfile.Problems{List: problems}
	}
	return nil
}

// CheckSource returns a *yamlfile.Problems if the aggregate of s is not one of the active sources.
// Sagas would otherwise complete without the destination. Before the first source there are no
// sagas, so a project may start with its destinations.
func CheckSource(s *config.Spec, known sources.Set) error {
	names := known.Names()
	if slices.Contains(names, s.Aggregate) {
		return nil
	}
	problem := yamlfile.Problem{
		File: s.File, Line: 1, Column: 1,
		Message:    "no source declares the aggregate " + s.Aggregate,
		Suggestion: "add a source file for it, or set aggregate to the name of a source",
	}
	if nearest := yamlfile.Nearest(s.Aggregate, names); nearest != "" {
		problem.Suggestion = fmt.Sprintf("did you mean %q?", nearest)
	}
	return &yamlfile.Problems{List: []yamlfile.Problem{problem}}
}

// Warnings returns the settings of s that are valid but should be reviewed. set holds the project's destinations.
func Warnings(s *config.Spec, set []*config.Spec, known sources.Set) []yamlfile.Problem {
	warnings := slices.Concat(s.Warnings, slowNoticeWarnings(s, set))
	source := known.Get(s.Aggregate)
	warnings = append(warnings, delayWarnings(s, set, source.Spec)...)
	return append(warnings, cancelTimeWarnings(s, set, source.Spec)...)
}

// misspelledEventTypes returns a problem for each event type of s that is almost one that its source's file lists.
func misspelledEventTypes(s *config.Spec, source *sources.Spec) []yamlfile.Problem {
	listed := source.ListedTypes()
	var problems []yamlfile.Problem
	for _, eventType := range s.EventTypes {
		similar := sources.SimilarType(eventType, listed)
		if similar != "" && !slices.Contains(listed, eventType) {
			message := fmt.Sprintf("unknown event type %q", eventType)
			problems = append(problems, yamlfile.ProblemAt(s.File, s.KeyPos("on"), message, fmt.Sprintf("did you mean %q?", similar)))
		}
	}
	return problems
}
