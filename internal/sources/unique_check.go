package sources

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// UniqueTypes returns the event types that unique_by lists, sorted.
func (s *Spec) UniqueTypes() []string { return slices.Sorted(maps.Keys(s.UniqueBy)) }

// SuggestUniqueBy returns the advice for an event type that lacks a rule.
func SuggestUniqueBy(eventType string) string {
	return fmt.Sprintf("add `%q: RULE` under unique_by, where RULE is the path of an ID that a repeated row keeps, such as $.requestId, "+
		"or once if it happens once per aggregate, $ to compare whole payloads, or id if the service never writes it twice", eventType)
}

// CheckUniqueBy returns a *yamlfile.Problems if a create event has no rule in unique_by. Parse accepts such a
// file, because a rule can only be proposed once the rest of the file has been applied to rows.
func (s *Spec) CheckUniqueBy() error {
	var problems []yamlfile.Problem
	for _, eventType := range s.CreatedBy {
		if _, declared := s.UniqueBy[eventType]; !declared {
			message := "unique_by is required for the create event " + eventType + ", so that a repeated row is not taken for a second attempt"
			problems = append(problems, yamlfile.ProblemAt(s.File, s.createdByPos, message, SuggestUniqueBy(eventType)))
		}
	}
	return yamlfile.AsError(problems)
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
	rule := s.UniqueBy[cancelType]
	if !rule.CanNameAttempt() {
		return nil
	}
	var named []string
	for _, create := range s.CreatedBy {
		if s.UniqueBy[create].String() == rule.String() {
			named = append(named, create)
		}
	}
	return named
}

// Warnings returns the settings that are valid but should be reviewed.
func (s *Spec) Warnings() []yamlfile.Problem {
	if !s.AllowsSecondAttempts() {
		return nil
	}
	const suggestion = "use the path of the attempt's ID, such as $.attemptId, or id if the service never writes a cancel twice"
	var warnings []yamlfile.Problem
	for _, eventType := range s.CanceledBy {
		rule, declared := s.UniqueBy[eventType]
		switch {
		case !declared:
			message := "the cancel event " + eventType + " has no unique_by, so it is compared by event ID only, " +
				"and a repeated row would cancel the next attempt"
			warnings = append(warnings, yamlfile.ProblemAt(s.File, s.canceledByPos, message, "add it under unique_by: "+suggestion))
		case rule.Once:
			message := "unique_by allows several creates but only one " + eventType + ", so the cancel of a second attempt would be ignored"
			warnings = append(warnings, yamlfile.ProblemAt(s.File, rule.Pos, message, suggestion))
		}
	}
	return warnings
}
