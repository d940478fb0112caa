package destinations

import (
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// CheckDroppedCalls returns the problems by which an order could end without a call that it needs, while nobody is
// asked. New files cannot have any, but those that an earlier release has registered can.
func CheckDroppedCalls(source *sources.Spec, set []*config.Spec) []yamlfile.Problem {
	var problems []yamlfile.Problem
	siblings := ofSource(set, source)
	for _, s := range siblings {
		c := &lifecycleChecker{spec: s, source: source, siblings: siblings}
		c.checkDroppedCalls()
		problems = append(problems, c.problems...)
	}
	return problems
}

func (c *lifecycleChecker) checkDroppedCalls() {
	c.checkOnRejected()
	c.checkSwitchedOff()
}

// FollowingEvents returns those of the event types that are known to follow a create. A source without creates has none.
func FollowingEvents(source *sources.Spec, eventTypes []string) []string {
	if len(source.CreatedBy) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(eventTypes), func(eventType string) bool { return slices.Contains(source.CreatedBy, eventType) })
}

// checkOnRejected requires on_rejected for an event that follows the create. The default undoes only that event, which
// is right for an edit, but forgets a refund or a capture. Ebb cannot tell those apart.
func (c *lifecycleChecker) checkOnRejected() {
	later := FollowingEvents(c.source, c.spec.EventTypes)
	if len(later) == 0 || c.spec.HasKey("on_rejected") {
		return
	}
	message := fmt.Sprintf("on_rejected is required, because %s runs on %s, which is not a create event", c.spec.Name, later[0])
	const suggestion = "add on_rejected: park if a rejection leaves a debt, as for a capture or refund; " +
		"compensate undoes only this event, and ignore continues without the call"
	c.add("on", message, suggestion)
}

// checkSwitchedOff refuses `when: false` on a required call, unless another one stands in for it. A skipped call is
// never sent, so a payment that is switched off during an outage would let every new order complete unpaid.
func (c *lifecycleChecker) checkSwitchedOff() {
	if isNotice(c.spec) || !isSwitchedOff(c.spec) || slices.ContainsFunc(c.siblings, c.standsIn) {
		return
	}
	key := "when"
	if !c.spec.HasKey(key) {
		key = "routes"
	}
	message := fmt.Sprintf("when: false lets every event complete without its call to %s, and no destination stands in for it", c.spec.Name)
	suggestion := "to stop the calls for a while, run " + suggest.PauseDestination(c.spec.Name).Code() + " instead; " +
		"to replace them, give another destination the condition " + expr.Guard(c.spec.Name) + "; " +
		"to end them for good, see docs/reference/destinations/events.md#skip-some-events"
	c.add(key, message, suggestion)
}

// isSwitchedOff reports whether the conditions of s skip every event.
func isSwitchedOff(s *config.Spec) bool {
	mayMatch := func(route config.Route) bool { return route.When == nil || !route.When.IsFalse() }
	return s.Rules.Conditional && !slices.ContainsFunc(s.Routes, mayMatch)
}

// standsIn reports whether other makes a required call if the checked destination has made none, as with the
// condition !has(from.old). A capture with has(from.authorize) does not, because it would be skipped too.
func (c *lifecycleChecker) standsIn(other *config.Spec) bool {
	isGuarded := func(route config.Route) bool { return route.When != nil && route.When.Negates(c.spec.Name) }
	return !isNotice(other) && slices.ContainsFunc(other.Routes, isGuarded)
}
