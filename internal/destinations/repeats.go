package destinations

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
)

// CheckRepeats returns every problem that a source and its destinations in set have with the rules for repeats.
// New files cannot have any, but those that an earlier release has registered can.
func CheckRepeats(source *sources.Spec, set []*config.Spec) []yamlfile.Problem {
	problems := source.CheckUniqueBy()
	siblings := ofSource(set, source)
	for _, s := range siblings {
		problems = append(problems, missingRules(s, siblings, source)...)
	}
	return problems
}

// missingRules returns a problem for each later event of s that has no rule in unique_by. A row that the service writes
// twice would repeat the call. The rule also confirms the spelling of the type, which no other file need mention.
// A notice needs a rule only for that purpose.
func missingRules(s *config.Spec, siblings []*config.Spec, source *sources.Spec) []yamlfile.Problem {
	others := slices.DeleteFunc(slices.Clone(siblings), func(other *config.Spec) bool { return other.Name == s.Name })
	if isNotice(s) {
		return misspelledNoticeTypes(s, others, source)
	}
	known := slices.Concat(source.ListedTypes(), mentionedTypes(source, others), source.Ignore)
	var problems []yamlfile.Problem
	for _, eventType := range s.EventTypes {
		if source.HasRule(eventType) || slices.Contains(source.CreatedBy, eventType) { // the source's own check covers a create
			continue
		}
		message := fmt.Sprintf("the source %s needs unique_by for %s, or a row that is written twice calls %s twice",
			source.Aggregate, eventType, s.Name)
		candidates := known
		if slices.Contains(source.PlaceholderTypes(), eventType) { // the service's rows have this spelling
			candidates = nil
		}
		problems = append(problems, yamlfile.ProblemAt(s.File, s.KeyPos("on"), message, source.SuggestRule(eventType, candidates)))
	}
	return problems
}

// misspelledNoticeTypes returns a problem for each event type of a notice that its source's file does not list, but that
// is almost one that the file lists or another notice receives. The notice would never be sent, and the events would
// not show that by becoming dead letters.
func misspelledNoticeTypes(s *config.Spec, others []*config.Spec, source *sources.Spec) []yamlfile.Problem {
	listed := slices.Concat(source.ListedTypes(), source.Ignore)
	notices := slices.DeleteFunc(slices.Clone(others), func(other *config.Spec) bool { return !isNotice(other) })
	known := slices.Concat(source.ListedTypes(), mentionedTypes(source, notices))
	for _, ignored := range source.Ignore {
		if !strings.HasSuffix(ignored, "*") {
			known = append(known, ignored)
		}
	}
	var problems []yamlfile.Problem
	for _, eventType := range s.EventTypes {
		if !slices.Contains(listed, eventType) && sources.SimilarType(eventType, known) != "" {
			message := fmt.Sprintf("unknown event type %q", eventType)
			problems = append(problems, yamlfile.ProblemAt(s.File, s.KeyPos("on"), message, source.SuggestRule(eventType, known)))
		}
	}
	return problems
}

// mentionedTypes returns the creates and cancels of a source, and the event types that its destinations receive.
func mentionedTypes(source *sources.Spec, siblings []*config.Spec) []string {
	mentioned := slices.Concat(source.CreatedBy, source.CanceledBy)
	for _, s := range siblings {
		mentioned = append(mentioned, s.EventTypes...)
	}
	return mentioned
}

// UnusedUniqueRules returns a warning for each entry of a source's unique_by whose event type neither the
// source nor a destination in set mentions. That is not an error, because the entry must be applied
// before the destination that needs it.
func UnusedUniqueRules(source *sources.Spec, set []*config.Spec) []yamlfile.Problem {
	mentioned := mentionedTypes(source, ofSource(set, source))
	var warnings []yamlfile.Problem
	for _, eventType := range source.UniqueTypes() {
		if slices.Contains(mentioned, eventType) || source.Ignores(eventType) {
			continue
		}
		suggestion := "add a destination for it, or remove the entry"
		if similar := sources.SimilarType(eventType, mentioned); similar != "" {
			suggestion = fmt.Sprintf("did you mean %q?", similar)
		}
		message := "unique_by has no effect on " + eventType + ", which no destination receives"
		warnings = append(warnings, yamlfile.ProblemAt(source.File, source.UniqueBy[eventType].Pos, message, suggestion))
	}
	return warnings
}
