package sources

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// UniqueTypes returns the event types that unique_by lists, sorted.
func (s *Spec) UniqueTypes() []string { return slices.Sorted(maps.Keys(s.UniqueBy)) }

// HasRule reports whether unique_by lists an event type.
func (s *Spec) HasRule(eventType string) bool {
	_, declared := s.UniqueBy[eventType]
	return declared
}

// CheckUniqueBy returns the problems with the rules of the creates and cancels. Parse accepts a file that has them,
// because a rule can only be proposed once the rest of the file has been applied to rows, and because a version that
// an earlier release has registered must keep working.
func (s *Spec) CheckUniqueBy() []yamlfile.Problem {
	// Another create or cancel is no misspelling.
	others := slices.DeleteFunc(s.ListedTypes(), func(eventType string) bool {
		return slices.Contains(s.CreatedBy, eventType) || slices.Contains(s.CanceledBy, eventType)
	})
	var problems []yamlfile.Problem
	for _, eventType := range s.CreatedBy {
		if !s.HasRule(eventType) {
			message := "unique_by is required for the create event " + eventType + ", so that a repeated row is not taken for a second attempt"
			problems = append(problems, yamlfile.ProblemAt(s.File, s.createdByPos, message, s.SuggestRule(eventType, others)))
		}
	}
	for _, eventType := range s.CanceledBy {
		switch {
		case !s.HasRule(eventType):
			message := "unique_by is required for the cancel event " + eventType + ", so that a repeated row is not taken for another cancel"
			problems = append(problems, yamlfile.ProblemAt(s.File, s.canceledByPos, message, s.SuggestRule(eventType, others)))
		case !s.SeparatesAttempts(s.UniqueBy[eventType]):
			problems = append(problems, s.ignoredCancelProblem(eventType))
		}
	}
	return problems
}

// SuggestRule returns the advice for an event type that lacks a rule. It starts with a similar one of the known types,
// because a rule for a misspelled type would only hide the mistake.
func (s *Spec) SuggestRule(eventType string, known []string) string {
	advice := fmt.Sprintf("add `%q: %s` under unique_by in %s, where %[2]s is %[4]s", eventType, Placeholder, s.File, s.ruleChoices(eventType))
	if similar := SimilarType(eventType, known); similar != "" {
		return fmt.Sprintf("did you mean %q? If not, %s", similar, advice)
	}
	return advice
}

// ruleChoices lists the rules that suit an event type. It offers $ only for a create, because $ would drop the second
// of two equal returns.
func (s *Spec) ruleChoices(eventType string) string {
	const (
		byPath = "the path of an ID that a repeated row keeps, such as $.requestId, or once if it happens once per aggregate, "
		byID   = "or id if the service never writes it twice"
	)
	switch {
	case slices.Contains(s.CreatedBy, eventType):
		return byPath + "$ to compare whole payloads, " + byID
	case !slices.Contains(s.CanceledBy, eventType):
		return byPath + byID
	case s.AllowsSecondAttempts():
		return "the path of the attempt's ID, such as $.attemptId, which must be the rule of each create too, " + byID
	}
	return "once, because there is only one create to cancel"
}

// SeparatesAttempts reports whether a cancel's rule tells the cancels of two attempts apart, for each type of create that
// can repeat. Only id and the create's own path do. Both cancels may have the same value at any other path, such as $.reason.
func (s *Spec) SeparatesAttempts(cancel UniqueRule) bool {
	if cancel.String() == UniqueID {
		return true
	}
	for _, create := range s.CreatedBy {
		if s.canRepeat(create) && !cancel.namesAttemptOf(s.UniqueBy[create]) {
			return false
		}
	}
	return true
}

// namesAttemptOf reports whether a cancel with the rule r names the attempt of a create with the given rule.
func (r UniqueRule) namesAttemptOf(create UniqueRule) bool {
	return r.CanNameAttempt() && r.String() == create.String()
}

// mergesCancels reports whether the rule takes two cancels with equal payloads for the same event, without reading an ID.
func (r UniqueRule) mergesCancels() bool { return r.Once || r.String() == "$" }

// canRepeat reports whether an event type has a rule other than once.
func (s *Spec) canRepeat(eventType string) bool {
	return s.HasRule(eventType) && !s.UniqueBy[eventType].Once
}

func (s *Spec) ignoredCancelProblem(cancelType string) yamlfile.Problem {
	rule := s.UniqueBy[cancelType]
	message := fmt.Sprintf("unique_by allows several creates, so under the rule %s for %s, the cancel of a second attempt would be ignored",
		rule, cancelType)
	return yamlfile.ProblemAt(s.File, rule.Pos, message, "use "+s.ruleChoices(cancelType))
}

// AllowsSecondAttempts reports whether unique_by lets more than one create of an aggregate cause calls.
func (s *Spec) AllowsSecondAttempts() bool {
	return len(s.CreatedBy) > 1 || len(s.CreatedBy) == 1 && !s.UniqueBy[s.CreatedBy[0]].Once
}

// CancelsNameAttempts reports whether some type of cancel names the create that it is meant for.
func (s *Spec) CancelsNameAttempts() bool {
	return slices.ContainsFunc(s.CanceledBy, func(eventType string) bool { return len(s.CreatesNamedBy(eventType)) > 0 })
}

// CreatesNamedBy returns the create types that have the same path in unique_by as a cancel type. Such a cancel
// is meant for the create with the same value.
func (s *Spec) CreatesNamedBy(cancelType string) []string {
	var named []string
	for _, create := range s.CreatedBy {
		if s.UniqueBy[cancelType].namesAttemptOf(s.UniqueBy[create]) {
			named = append(named, create)
		}
	}
	return named
}

// Warnings returns the settings that are valid but should be reviewed.
//
// Several types of create that each happen once are usually two names of one event, as during a rename. Only if they
// are not, a cancel needs a rule that tells their attempts apart.
func (s *Spec) Warnings() []yamlfile.Problem {
	if len(s.CreatedBy) < 2 || slices.ContainsFunc(s.CreatedBy, s.canRepeat) {
		return nil
	}
	var warnings []yamlfile.Problem
	for _, eventType := range s.CanceledBy {
		if s.UniqueBy[eventType].mergesCancels() {
			warnings = append(warnings, s.ignoredCancelProblem(eventType))
		}
	}
	return warnings
}
