package destinations

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/internal/yamlfile"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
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
			problem.Suggestion = "add a source file, or add `aggregate: NAME`"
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

// Warnings returns the parser's warnings for s, plus one if no source declares its aggregate. That
// is not an error, because records that follow the event contract need no source file.
func Warnings(s *config.Spec, known sources.Set) []yamlfile.Problem {
	names := known.Names()
	if slices.Contains(names, s.Aggregate) {
		return s.Warnings
	}
	warning := yamlfile.Problem{
		File: s.File, Line: 1, Column: 1,
		Message:    "no source declares the aggregate " + s.Aggregate + ", so this destination may receive no events",
		Suggestion: "add a source file for it, or set aggregate to the name of a source",
	}
	if nearest := yamlfile.Nearest(s.Aggregate, names); nearest != "" {
		warning.Suggestion = fmt.Sprintf("did you mean %q?", nearest)
	}
	return append(slices.Clone(s.Warnings), warning)
}
