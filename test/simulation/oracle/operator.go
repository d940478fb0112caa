package oracle

import (
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/test/simulation/story"
)

// Page is what an operator finds when looking at an order.
type Page struct {
	Offers []Offer
	// Retryable lists the parked steps whose retry Ebb would accept, although it offers none.
	Retryable []story.Call
	// UndoAdvised lists the parked steps whose advice includes undoing their event.
	UndoAdvised []story.Call
}

// CheckPage checks the offers and the advice for an order (T5 and T6).
func (o *Order) CheckPage(p Page) *Violation {
	if len(p.Retryable) > 0 {
		return o.Violation("T5/retry-not-offered", "a retry of the %s would work, but is not offered", p.Retryable[0])
	}
	for _, c := range p.UndoAdvised {
		isAboutEvent := o.Step(c).Code == "canceled_first" || o.Step(c).Code == "after_partial_undo"
		if o.file(c).IsNotice() && !isAboutEvent {
			return o.Violation("T6/undo-advised-for-notice", "the %s is a notice, but its advice is to undo the event", c)
		}
	}
	for _, e := range o.Events {
		for _, step := range e.Steps {
			if step.State == "PARKED" && !slices.Contains(p.Offers, Offer{Call: step.Call, Action: "skip"}) {
				return o.Violation("T5/cannot-give-up"+o.stakeOf(step), "the %s is parked, and cannot be given up alone", step.Call)
			}
		}
	}
	return nil
}

// stakeOf returns the end of a signature, which says what else depends on a parked step.
func (o *Order) stakeOf(step Step) string {
	waits := func(e *Event) bool { return o.Step(o.call(e, step.At)).State == "WAITING" }
	isSibling := func(r *Record) bool { return r.Event == step.Event && o.Event(r.Event).Shown.Kind == "change" }
	switch {
	case slices.ContainsFunc(o.leftovers(), isSibling):
		return "/change-has-other-calls"
	case slices.ContainsFunc(o.Events, waits):
		return "/later-event-waits"
	}
	return ""
}

// questionCodes lists the codes of the steps whose page asks whether the order wants them at all.
var questionCodes = []string{
	"canceled_first", "uncompared", "extra_create", "after_partial_undo", "create_compensated", "dependency_given_up",
	"condition_false", "condition_changed", "later_calls", "written_during_redo", "may_be_repaid",
}

// CheckSelection checks that an action whose filter names only a destination may take a step of the order. It must
// not answer what the order's page would ask, or record what Ebb knows to be untrue.
func (o *Order) CheckSelection(offer Offer) *Violation {
	code := o.Step(offer.Call).Code
	wasSent := slices.ContainsFunc(o.Requests, func(r Request) bool { return r.Call == offer.Call })
	var isWrong bool
	switch offer.Action {
	case "retry":
		isWrong = slices.Contains(questionCodes, code)
	case "skip": // a changed condition is a question about the files, and a skip gives up the call under either
		isWrong = slices.Contains(questionCodes, code) && code != "condition_changed"
	case "happened":
		isWrong = !wasSent && code != "worker_crashed" || code == "rejected" && o.Latest(offer.Call, Done) == nil
	case "not-happened":
		isWrong = code == "pending_timeout"
	}
	if isWrong {
		return o.Violation("T5/taken-by-filter/"+offer.Action, "%s by filter takes the %s, whose code is %s", offer.Action, offer.Call, code)
	}
	return nil
}

// CheckPreview checks that the latest action has done what its preview said (T5). Ebb must have been free to do all
// the work that was due.
func (o *Order) CheckPreview() *Violation {
	a := o.Actions[len(o.Actions)-1]
	if !o.wasSmoothSince(a.Taken) || o.InFlight > 0 {
		return nil
	}
	sent := filter(o.Requests, func(r Request) bool { return r.Sent > a.Taken })
	for _, line := range a.Preview {
		isPromised := line.Effect == "undo" || line.Effect == "call" && o.isStillWanted(line.Call)
		wasSent := slices.ContainsFunc(sent, func(r Request) bool { return r.Call == line.Call })
		if line.Effect == "stays in effect" && wasSent {
			return o.Violation("T5/given-up-but-sent", "the preview of %s gives up the %s, which was sent", a.Action, line.Call)
		}
		if isPromised && !wasSent && o.HasEnded() {
			return o.Violation("T5/previewed-but-not-sent", "the preview of %s has the %s, which was not sent", a.Action, line.Call)
		}
	}
	if len(o.cancels()) > 0 && a.Action != "compensate" || slices.ContainsFunc(o.Events, o.hasFailed) && a.Action != "cancel" {
		return nil // the action may only have let that take its course
	}
	mayReleaseCancel := len(o.cancels()) > 0 && o.hadUnwantedPivot(a)
	for _, r := range sent {
		if mayReleaseCancel && r.Event != a.Event {
			continue
		}
		isNew := r.Undo && o.Event(r.Event).Undoing > a.Taken && o.Confirmed[r.Opposite()].Before(a.Taken)
		if isNew && !slices.ContainsFunc(a.Preview, func(line Previewed) bool { return line.Call == r.Call }) {
			return o.Violation("T5/undo-not-previewed", "the preview of %s lacks the %s", a.Action, r.Call)
		}
	}
	return nil
}

// hadUnwantedPivot reports whether another event had an unwanted pivot when action a was taken. A pivot is unwanted if
// its condition is false, and it counts only if its event had not finished.
//
// A cancel waits for such a pivot. If the action lets Ebb reach the pivot, Ebb skips it, and the cancel undoes the order.
// The action's preview cannot list those undos, because a preview does not test conditions. See docs/limits.md.
func (o *Order) hadUnwantedPivot(a Action) bool {
	return slices.ContainsFunc(o.Events, func(e *Event) bool {
		wasOpen := !e.Finished.Before(a.Taken)
		return e.Number != a.Event && wasOpen && slices.ContainsFunc(o.pivotsOf(e), o.hasFalseCondition)
	})
}

// isStillWanted reports whether the file has a request for a call, and its event stands.
func (o *Order) isStillWanted(c story.Call) bool {
	e := o.Event(c.Event)
	return e.Undoing == 0 && e.Unwanted != c.At && !o.hasFalseCondition(c)
}

// Finding is a problem that `ebb status` reports.
type Finding struct{ Destination, Text string }

// visibleAfter is how long a call may fail before `ebb status` has to name it.
const visibleAfter = 5 * time.Minute

// brokenUndoVisibleFor is how long `ebb status` has to report a call whose undo cannot be built.
//
// The finding is about the destination, which has recovered by then. The undo still parks if it is
// needed.
const brokenUndoVisibleFor = 24 * time.Hour

// CheckFindings checks that a reading of `ebb status` names the trouble of an order (T9). all holds every order, because
// a destination that fails in several ways at once may be reported with any of those errors.
func (o *Order) CheckFindings(findings []Finding, now time.Time, all []*Order) *Violation {
	for _, f := range o.failures() {
		if now.Sub(f.since) <= visibleAfter {
			continue
		}
		isNamed := func(other failure) bool { return other.At == f.At && other.Undo == f.Undo && other.isIn(findings) }
		if !slices.ContainsFunc(all, func(other *Order) bool { return slices.ContainsFunc(other.failures(), isNamed) }) {
			return o.Violation("T9/failure-not-named/"+f.kind(), "the %s keeps getting %s, but status has %q", f.Call, f.Answer, findings)
		}
	}
	for _, r := range o.effects() {
		d := o.file(r.Call)
		isBroken := r.Incomplete && d.Undo == "" && !d.Corrected && o.Confirmed[r.Call] != 0 && o.Event(r.Event).Undoing == 0
		isNamed := slices.ContainsFunc(findings, func(f Finding) bool { return f.Destination == r.At })
		if isBroken && now.Sub(r.Created) < brokenUndoVisibleFor && !isNamed && !o.took(r.Call, "happened") {
			return o.Violation("T9/broken-undo-not-named", "the %s cannot be undone, but status does not say so", r.Call)
		}
	}
	return nil
}

// failure is the latest request of a call that Ebb is retrying.
type failure struct {
	Request
	// since is the time from which all of the call's requests have failed.
	since time.Time
}

func (f failure) kind() string {
	switch {
	case f.Purpose != "request":
		return f.Purpose
	case f.Undo:
		return "undo"
	}
	return "call"
}

// errorWords holds a part of Ebb's words for each failure that has no HTTP status.
var errorWords = map[string]string{story.Disconnect: "connection", story.Unreachable: "connect"}

func (f failure) isIn(findings []Finding) bool {
	word, ok := errorWords[f.Answer]
	if !ok {
		word = f.Answer
	}
	return slices.ContainsFunc(findings, func(x Finding) bool {
		return x.Destination == f.At && (strings.Contains(x.Text, word) || strings.Contains(x.Text, f.Answer))
	})
}

func (o *Order) failures() []failure {
	var failures []failure
	for _, e := range o.Events {
		for _, step := range e.Steps {
			f := o.failureOf(step.Call)
			if !f.since.IsZero() && (step.State == "READY" || step.State == "RESOLVING") {
				failures = append(failures, f)
			}
		}
	}
	return failures
}

// failureOf returns the zero failure unless the call's latest request has failed. An operator's action starts afresh.
func (o *Order) failureOf(c story.Call) failure {
	restarted := o.lastAction(c, "retry", "not-happened", "accept-conflict").Taken
	var f failure
	for _, r := range o.Requests {
		switch {
		case r.Call != c || r.Sent < restarted:
		case r.Disturbed || !slices.Contains(story.Failures, r.Answer):
			f = failure{}
		case f.since.IsZero():
			f = failure{Request: r, since: r.Time}
		default:
			f.Request = r
		}
	}
	return f
}

// HasLastingFailure reports whether `ebb status` has to name a failure of the order.
func (o *Order) HasLastingFailure(now time.Time) bool {
	return slices.ContainsFunc(o.failures(), func(f failure) bool { return now.Sub(f.since) > visibleAfter })
}
