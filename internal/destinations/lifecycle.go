package destinations

import (
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// CheckRelations reports the problems of s that involve its source or the other destinations in set: the
// dependencies that can never refer to a step, or else those of [CheckLifecycle].
func CheckRelations(s *config.Spec, set []*config.Spec, known sources.Set) []yamlfile.Problem {
	problems := brokenRelations(s, set, known)
	if len(problems) == 0 {
		return nil
	}
	source := known.Get(s.Aggregate).Spec
	if slices.Contains(missingRules(s, ofSource(set, source), source), problems[0]) {
		return problems // that one suggests the spelling itself
	}
	// A misspelled create looks like a later event, and may be the cause of the other problems.
	return append(misspelledEventTypes(s, source), problems...)
}

// brokenRelations is [CheckRelations] without the misspelled event types that it puts first as a likely cause.
func brokenRelations(s *config.Spec, set []*config.Spec, known sources.Set) []yamlfile.Problem {
	if problems := checkDependencies(s, set, known); len(problems) > 0 {
		return problems
	}
	if !slices.Contains(known.Names(), s.Aggregate) {
		return nil
	}
	return checkLifecycle(s, set, known.Get(s.Aggregate).Spec)
}

// CheckLifecycle reports what a source and its destinations in set must declare so that an event after the
// create cannot leave an aggregate wrong unnoticed. Each problem is located in a destination's file.
func CheckLifecycle(source *sources.Spec, set []*config.Spec) []yamlfile.Problem {
	var problems []yamlfile.Problem
	for _, s := range ofSource(set, source) {
		problems = append(problems, checkLifecycle(s, set, source)...)
	}
	return problems
}

// CheckChangedSource returns an error if the new file of an active source takes away what its destinations in set need,
// or declares a create event that none of them receives.
func CheckChangedSource(source *sources.Spec, set []*config.Spec) error {
	known := sources.Set{{Spec: source, Number: 1}}
	var problems []yamlfile.Problem
	for _, s := range ofSource(set, source) {
		problems = append(problems, brokenRelations(s, set, known)...)
	}
	if len(problems) > 0 {
		return yamlfile.AsError(problems)
	}
	return CheckCreates(source, set, nil)
}

// CheckCreates is [sagastore.CheckPlans] for one source and parsed files. before may be nil.
func CheckCreates(source *sources.Spec, set []*config.Spec, before map[string]*sagastore.Version) error {
	var subscribers []sagastore.Destination
	for _, s := range set {
		subscribers = append(subscribers, endpoint.Destination(s))
	}
	return sagastore.CheckPlans([]*sources.Version{{Spec: source}}, subscribers, before)
}

// checkLifecycle returns the problems of [CheckLifecycle] that are located in the file of s.
func checkLifecycle(s *config.Spec, set []*config.Spec, source *sources.Spec) []yamlfile.Problem {
	c := &lifecycleChecker{spec: s, source: source, siblings: ofSource(set, source)}
	c.checkPivotEvent()
	if len(c.problems) > 0 {
		return c.problems
	}
	c.problems = missingRules(s, c.siblings, source)
	c.checkDroppedCalls()
	c.checkParkedSiblings()
	return c.problems
}

// ofSource returns the destinations that receive the events of a source.
func ofSource(set []*config.Spec, source *sources.Spec) []*config.Spec {
	return slices.DeleteFunc(slices.Clone(set), func(s *config.Spec) bool { return s.Aggregate != source.Aggregate })
}

type lifecycleChecker struct {
	spec     *config.Spec
	source   *sources.Spec
	siblings []*config.Spec // the destinations of source
	problems []yamlfile.Problem
}

// add records a problem at a top-level key, or at the start of the file if it lacks that key.
func (c *lifecycleChecker) add(key, message, suggestion string) {
	c.problems = append(c.problems, yamlfile.ProblemAt(c.spec.File, c.spec.KeyPos(key), message, suggestion))
}

// laterEvents returns the event types of the destination that do not create an aggregate.
func (c *lifecycleChecker) laterEvents() []string {
	return slices.DeleteFunc(slices.Clone(c.spec.EventTypes), func(eventType string) bool {
		return slices.Contains(c.source.CreatedBy, eventType)
	})
}

// sibling returns the named destination if it receives the event type, and otherwise nil.
func (c *lifecycleChecker) sibling(name, eventType string) *config.Spec {
	s := specNamed(c.siblings, name)
	if s == nil || !slices.Contains(s.EventTypes, eventType) {
		return nil
	}
	return s
}

func (c *lifecycleChecker) checkPivotEvent() {
	if !c.spec.Rules.PivotEvent {
		return
	}
	if len(c.source.CreatedBy) == 0 {
		c.add("pivot", "pivot: event requires created_by in the source "+c.source.Aggregate, "add created_by to "+c.source.File)
		return
	}
	for _, eventType := range c.spec.EventTypes {
		switch {
		case slices.Contains(c.source.CreatedBy, eventType):
			c.add("pivot", "pivot: event cannot apply to the create event "+eventType+", because every cancel would come too late",
				"use pivot: true to make the success of this call the point of no return")
		case slices.Contains(c.source.CanceledBy, eventType):
			c.add("pivot", "pivot: event cannot apply to the cancel event "+eventType,
				"move it to a destination on the event that is the point of no return, such as the shipment")
		}
	}
}

// checkParkedSiblings reports a destination whose rejection would compensate a later event while the rejected
// step of another destination is parked. That would end the saga, and nobody would collect the debt.
func (c *lifecycleChecker) checkParkedSiblings() {
	if c.spec.Rules.ParkRejections || c.spec.Rules.IgnoreRejections {
		return
	}
	for _, other := range c.siblings {
		if !other.Rules.ParkRejections {
			continue
		}
		for _, eventType := range c.laterEvents() {
			if slices.Contains(other.EventTypes, eventType) && !c.precedes(other, eventType) {
				message := fmt.Sprintf("a rejection by %s would compensate %s, and erase a rejection that %s has parked",
					c.spec.Name, eventType, other.Name)
				c.add("on_rejected", message, c.suggestParkOrOrder(other, eventType))
				break
			}
		}
	}
}

func (c *lifecycleChecker) suggestParkOrOrder(parking *config.Spec, eventType string) string {
	const setRule = "set on_rejected to park or ignore"
	if slices.Contains(c.upstream(c.spec, eventType), parking.Name) { // the other order would be a cycle
		return setRule
	}
	return fmt.Sprintf("%s, or add %s to after in %s", setRule, c.spec.Name, parking.File)
}

// precedes reports whether other waits for the destination in events of the given type.
func (c *lifecycleChecker) precedes(other *config.Spec, eventType string) bool {
	return slices.Contains(c.upstream(other, eventType), c.spec.Name)
}

// upstream returns the destinations that s waits for, directly or not, within an event of the given type.
func (c *lifecycleChecker) upstream(s *config.Spec, eventType string) []string {
	var names []string
	var visit func(*config.Spec)
	visit = func(s *config.Spec) {
		for _, name := range s.Rules.After {
			next := c.sibling(name, eventType)
			if next != nil && !slices.Contains(names, name) {
				names = append(names, name)
				visit(next)
			}
		}
	}
	visit(s)
	return names
}
