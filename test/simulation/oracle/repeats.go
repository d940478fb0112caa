package oracle

import (
	"slices"

	"github.com/ebbline/ebb/test/simulation/story"
)

// checkRuleOnce checks which of the later creates and cancels Ebb asks about under the rule once. That none of them causes a call
// unasked is left to checkRequest.
func (o *Order) checkRuleOnce(e *Event) *Violation {
	if o.Project.Source.UniqueBy[e.Type] != "once" || o.Project.Source.NoLifecycle || !o.matchesEarlierRow(e) {
		return nil
	}
	switch e.Type {
	case story.Placed:
		return o.checkOnceCreate(e)
	case story.Canceled:
		return o.checkOnceCancel(e)
	}
	return nil
}

// checkOnceCreate checks that a later create is a Possible repeat exactly if it has a new payload, and no earlier one stands.
func (o *Order) checkOnceCreate(e *Event) *Violation {
	earlier := filter(o.Events, func(x *Event) bool { return x.Written < e.Written && x.isAttempt() })
	if len(earlier) == 0 {
		return nil
	}
	first := earlier[0]
	isCopy := slices.ContainsFunc(earlier, e.hasPayloadOf)
	if e.isAttempt() && (isCopy || first.Undoing == 0) {
		return o.Violation("L/repeat-taken-for-new", "event %d is a repeat, but is shown as a create", e.Number)
	}
	if e.Shown.Kind != "repeat" || isCopy || o.actedOn(e) {
		return nil
	}
	wasUndoneBefore := func(x *Event) bool { return x.Undoing.Before(e.Written) }
	if all(earlier, wasUndoneBefore) || o.hasFailedUnderneath(earlier, e) {
		return o.Violation("L/second-attempt-ignored", "event %d has a new payload and no create stands, but it is a repeat", e.Number)
	}
	return nil
}

// hasFailedUnderneath reports whether the only create before e has failed since e was written, and nothing shows that e was
// a mere copy or is no longer wanted.
func (o *Order) hasFailedUnderneath(earlier []*Event, e *Event) bool {
	isLastAndHighest := all(o.Events, func(x *Event) bool { return x == e || x.Version < e.Version && x.Written < e.Written })
	return len(earlier) == 1 && earlier[0].Shown.IsUndoing() && isLastAndHighest && len(o.cancels()) == 0 && len(o.Actions) == 0
}

// checkOnceCancel checks that Ebb does not ignore a later cancel once it has sent a create that follows the first one.
func (o *Order) checkOnceCancel(e *Event) *Violation {
	if !e.Read || e.DeadLetter {
		return nil
	}
	for _, r := range o.Requests {
		create := o.Event(r.Event)
		followsCancels := all(o.cancels(), func(c *Event) bool { return c.Version < create.Version })
		if create.isAttempt() && followsCancels && r.Sent.Before(e.Written) {
			return o.Violation("T8/cancel-of-second-attempt-ignored", "event %d may cancel event %d, but is a repeat", e.Number, create.Number)
		}
	}
	return nil
}

// isAttempt reports whether Ebb shows e as a create, which may be an extra one.
func (e *Event) isAttempt() bool { return e.Shown.Kind == "create" || e.Shown.Kind == "extra_create" }

func (e *Event) hasPayloadOf(other *Event) bool { return e.Payload == other.Payload }

func all[T any](items []T, holds func(T) bool) bool {
	return !slices.ContainsFunc(items, func(item T) bool { return !holds(item) })
}
