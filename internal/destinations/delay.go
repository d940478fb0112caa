package destinations

import (
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/wording"
)

// maxGracePeriod is the longest delay for which the calls of later events are presumably meant to wait.
const maxGracePeriod = time.Hour

// delayWarnings returns a warning for each call of a later event that would wait for the delay of s, although its file
// does not say so. For example, a survey a week after the create would hold up the capture of an order that has shipped.
func delayWarnings(s *config.Spec, set []*config.Spec, source *sources.Spec) []yamlfile.Problem {
	if s.Rules.Delay.IsZero() {
		return nil
	}
	siblings := ofSource(set, source)
	checker := delayChecker{spec: s, source: source, siblings: siblings, dependents: withDependents(s, siblings)}
	var warnings []yamlfile.Problem
	for _, other := range siblings {
		i := slices.IndexFunc(other.EventTypes, checker.mayFollow)
		if i < 0 {
			continue
		}
		message, suggestion := checker.describeWait(other, other.EventTypes[i])
		if message != "" {
			warnings = append(warnings, yamlfile.ProblemAt(s.File, s.KeyPos("delay"), message, suggestion))
		}
	}
	return warnings
}

// cancelTimeWarnings returns a warning if the delay of s holds back a pivot, and the source would keep a cancel that was
// written in time but read too late. Only the cancel's own time tells it from one that was written too late.
func cancelTimeWarnings(s *config.Spec, set []*config.Spec, source *sources.Spec) []yamlfile.Problem {
	hasEventTimes := !source.Fields.Time.IsZero() || source.Format == sources.CloudEvents
	if s.Rules.Delay.IsZero() || !source.KeepsAfterPivot() || hasEventTimes {
		return nil
	}
	// A pivot of another event that waits without saying so has a warning from delayWarnings.
	for _, other := range withDependents(s, ofSource(set, source)) {
		if other.Rules.Pivot && !other.Rules.PivotEvent {
			message := "the pivot " + other.Name + " waits for this delay, but the source " + source.Aggregate + " has no fields.time, " +
				"so cancel_after_pivot: keep also keeps an order that was canceled in time during an outage"
			return []yamlfile.Problem{yamlfile.ProblemAt(s.File, s.KeyPos("delay"), message, "map fields.time in "+source.File)}
		}
	}
	return nil
}

// delayChecker finds the calls that wait for the delay of spec.
type delayChecker struct {
	spec       *config.Spec
	source     *sources.Spec
	siblings   []*config.Spec // the destinations of source
	dependents []*config.Spec // spec and the destinations that run after it
}

// describeWait returns the warning about the call to other for a later event. message is "" if that call does not
// wait, or is presumably meant to.
func (c delayChecker) describeWait(other *config.Spec, eventType string) (message, suggestion string) {
	isDependent := slices.Contains(c.dependents, other)
	required := c.requiredFiles()
	waitsImplicitly := !isDependent && len(required) > 0 && (other.Rules.Pivot || c.dependsOnEarlierEvent(other, eventType))
	isLong := c.spec.Rules.Delay.Path != "" || c.spec.Rules.Delay.Duration > maxGracePeriod
	followsCancel := slices.ContainsFunc(c.spec.EventTypes, c.isCancel) // the order was placed again under its ID
	isUnprotected := other.Rules.Pivot && !other.Rules.PivotEvent && !followsCancel

	waits := fmt.Sprintf("the call to %s for a later %s can wait for this whole delay", other.Name, eventType)
	unprotected := waits + ", and until then a cancel undoes everything"
	ignore := "if the delayed work is optional, set on_rejected: ignore in " + wording.List(required)
	declare := "add " + c.spec.Name + " to after in " + other.File
	switch {
	case isUnprotected && isDependent:
		return unprotected, "set pivot: event in " + other.File
	case isUnprotected && waitsImplicitly:
		return unprotected, ignore + "; otherwise set pivot: event and " + declare
	case !waitsImplicitly || !isLong:
		return "", ""
	case followsCancel:
		return waits, ignore
	}
	return waits, ignore + "; if the call should wait, " + declare
}

// dependsOnEarlierEvent reports whether s runs after a destination that does not receive the event type.
func (c delayChecker) dependsOnEarlierEvent(s *config.Spec, eventType string) bool {
	return slices.ContainsFunc(s.Rules.After, func(name string) bool {
		earlier := specNamed(c.siblings, name)
		return earlier != nil && !slices.Contains(earlier.EventTypes, eventType)
	})
}

// requiredFiles returns the files of the delayed calls that every later pivot and follow-up waits for.
func (c delayChecker) requiredFiles() []string {
	var files []string
	for _, d := range c.dependents {
		if !d.Rules.IgnoreRejections && d.SharesEventType(c.spec) {
			files = append(files, d.File)
		}
	}
	return files
}

// mayFollow reports whether another event of the given type can run while the step sleeps. A cancel ends the sleep
// of earlier events, and a new create follows only a cancel.
func (c delayChecker) mayFollow(eventType string) bool {
	if slices.Contains(c.source.CreatedBy, eventType) {
		return slices.ContainsFunc(c.spec.EventTypes, c.isCancel)
	}
	return !c.isCancel(eventType) && !slices.Contains(c.spec.EventTypes, eventType)
}

func (c delayChecker) isCancel(eventType string) bool {
	return slices.Contains(c.source.CanceledBy, eventType)
}

// withDependents returns s and the destinations that run after it, directly or through others.
func withDependents(s *config.Spec, siblings []*config.Spec) []*config.Spec {
	found := []*config.Spec{s}
	for i := 0; i < len(found); i++ {
		for _, other := range siblings {
			if slices.Contains(other.Rules.After, found[i].Name) && !slices.Contains(found, other) {
				found = append(found, other)
			}
		}
	}
	return found
}
