package oracle

import (
	"slices"
	"time"

	"github.com/ebbline/ebb/test/simulation/story"
)

// Moment is a position in the sequence of everything that happens in a run. Zero means never.
type Moment int

// Before reports whether m has happened, and did so before other.
func (m Moment) Before(other Moment) bool { return m != 0 && m < other }

// Order is what can be known about one order from outside. Its lists are in chronological order.
type Order struct {
	Number   int
	Project  *story.Project
	Events   []*Event
	Requests []Request
	Ledger   []*Record
	Actions  []Action
	// Confirmed holds when Ebb last published the success of each call.
	Confirmed map[story.Call]Moment
	// Status is the code that lists show, or "".
	Status string
	// InFlight counts the responses that are on their way to Ebb.
	InFlight int

	// checked counts the requests that Check has seen.
	checked int
}

// Event is an event that the service has written.
type Event struct {
	SagaID  string
	Number  int
	Type    string
	Version int64
	// Payload is the event's JSON. Ref, Unwanted and Lacks describe it; see story.Move.
	Payload         string
	Ref             int
	Unwanted, Lacks string
	Written         Moment
	// Time is when the event was written, and SendAt is the time in its payload, which may be invalid.
	Time   time.Time
	SendAt string
	// Delays holds the delay that each of its destinations had when Ebb stored the event.
	Delays map[string]string
	// Read reports that the reader of cancels has passed the event.
	Read bool
	// DeadLetter reports that Ebb has refused the event.
	DeadLetter bool
	// WasExtra reports that Ebb has shown the event as an extra create. It may have begun a lifecycle since.
	WasExtra bool

	// Shown is what Ebb shows now, and Published is its latest outcome on the topic.
	Shown, Published Outcome
	Steps            []Step
	// Finished is when Ebb first reported that the event's calls had ended, and Undoing that it is undone.
	Finished, Undoing Moment
}

// Outcome has the fields of docs/reference/outcomes.md. It is zero for an event that Ebb has not stored.
type Outcome struct {
	Kind, State, RejectedBy                  string
	RequiresAction, Canceled, TimedOut, Kept bool
	// TopicEvent and GivenUp are set only in a published outcome.
	TopicEvent string
	GivenUp    []string
}

// IsDone reports whether the event is Completed or Partly completed.
func (o Outcome) IsDone() bool { return o.State == "COMPLETED" || o.State == "PARTIALLY_COMPLETED" }

// IsUndone reports whether the event is Undone or Partly undone.
func (o Outcome) IsUndone() bool {
	return o.State == "COMPENSATED" || o.State == "PARTIALLY_COMPENSATED"
}

// IsUndoing reports whether the event's compensation has been decided. It may have finished.
func (o Outcome) IsUndoing() bool {
	return o.IsUndone() || o.State == "FAILING" || o.State == "COMPENSATING"
}

// Step is a step as `ebb saga show --json` has it.
type Step struct {
	story.Call
	State, Code string
}

// Request is a request of Ebb to an API.
type Request struct {
	story.Call
	// Purpose is "request", "poll", "lookup" or "abort".
	Purpose string
	Answer  string
	// Disturbed reports that the response was delayed, or lost in a crash.
	Disturbed bool
	Sent      Moment
	Time      time.Time
}

// States of a record.
const (
	Pending  = "pending"
	Done     = "done"
	Declined = "declined"
)

// Record is an entry in an API's ledger, for a call or for an undo.
type Record struct {
	story.Call
	ID, State string
	Created   time.Time
	// Parent is the record whose ID the request had read from another response, or nil.
	Parent *Record
	// Undoes lists the records that an undo applies to.
	Undoes []*Record
	// Began is when the record was added, and Ended when it got its first final state.
	Began, Ended Moment
	// Reversed reports a failure after a success, and Incomplete that responses lack the field which the undo reads.
	WasPending, Reversed, Incomplete bool
}

// Offer is an action that Ebb offers. At is empty if it applies to the whole event.
type Offer struct {
	story.Call
	Action string
}

// Action is an offer that the operator has taken.
type Action struct {
	Offer
	// Code is the reason code that the step had.
	Code    string
	Taken   Moment
	Preview []Previewed
}

// Previewed is a line of a preview.
type Previewed struct {
	story.Call
	Effect string
}

// Event returns the event with a number, or nil.
func (o *Order) Event(number int) *Event {
	for _, e := range o.Events {
		if e.Number == number {
			return e
		}
	}
	return nil
}

// Step returns the step of a call, or the zero Step.
func (o *Order) Step(c story.Call) Step {
	for _, step := range o.Event(c.Event).Steps {
		if step.Call == c {
			return step
		}
	}
	return Step{}
}

// Latest returns the call's latest record that has one of the states, or nil.
func (o *Order) Latest(c story.Call, states ...string) *Record {
	for _, r := range slices.Backward(o.Ledger) {
		if r.Call == c && slices.Contains(states, r.State) {
			return r
		}
	}
	return nil
}

// HasEnded reports whether the order's status is a final one.
func (o *Order) HasEnded() bool { return o.Status != "needs-action" && !o.IsBusy() }

// IsBusy reports whether the order is Waiting or In progress.
func (o *Order) IsBusy() bool { return o.Status == "waiting" || o.Status == "in-progress" }

func (o *Order) call(e *Event, destination string) story.Call {
	return story.Call{Order: o.Number, Event: e.Number, At: destination}
}

func (o *Order) file(c story.Call) *story.Destination { return o.Project.Destination(c.At) }

// undosOf returns the successful undos of a record.
func (o *Order) undosOf(r *Record) []*Record {
	return filter(o.Ledger, func(u *Record) bool { return u.State == Done && slices.Contains(u.Undoes, r) })
}

// effects returns the records of the calls that are in effect.
func (o *Order) effects() []*Record {
	return filter(o.Ledger, func(r *Record) bool { return !r.Undo && r.State == Done && len(o.undosOf(r)) == 0 })
}

func (o *Order) isInEffect(c story.Call) bool {
	return slices.ContainsFunc(o.effects(), func(r *Record) bool { return r.Call == c })
}

// firstSent returns when the call's first request was sent.
func (o *Order) firstSent(c story.Call) Moment {
	for _, r := range o.Requests {
		if r.Call == c {
			return r.Sent
		}
	}
	return 0
}

// wasRejected reports whether the API or the file's "otherwise" has rejected a call.
func (o *Order) wasRejected(c story.Call) bool {
	hasNoRoute := o.file(c).Unwanted == "reject" && o.Event(c.Event).Unwanted == c.At
	return hasNoRoute || o.Latest(c, Declined) != nil
}

// mayCountAsRejected is like wasRejected, but includes a call that a lookup has not found, if its file sets
// retry.max_attempts. With the default, no number of failures is a rejection (G10).
func (o *Order) mayCountAsRejected(c story.Call) bool {
	lookedUp := slices.ContainsFunc(o.Requests, func(r Request) bool { return r.Call == c && r.Purpose == "lookup" })
	return o.wasRejected(c) || o.file(c).Impatient && lookedUp && o.Latest(c, Done, Pending) == nil
}

// lastAction returns the latest of the named actions on a call or on its whole event, or the zero Action.
func (o *Order) lastAction(c story.Call, names ...string) Action {
	for _, a := range slices.Backward(o.Actions) {
		applies := a.Call == c || a.Event == c.Event && a.At == "" && !c.Undo
		if applies && slices.Contains(names, a.Action) {
			return a
		}
	}
	return Action{}
}

func (o *Order) took(c story.Call, names ...string) bool { return o.lastAction(c, names...).Taken != 0 }

// tookAny reports whether the operator has taken one of the named actions anywhere in the order.
func (o *Order) tookAny(names ...string) bool {
	return slices.ContainsFunc(o.Actions, func(a Action) bool { return slices.Contains(names, a.Action) })
}

// wasCompensatedByOperator reports whether an operator has asked to undo the event itself.
func (o *Order) wasCompensatedByOperator(e *Event) bool { return o.took(o.call(e, ""), "compensate") }

// actedOn reports whether the operator has taken any action on an event.
func (o *Order) actedOn(e *Event) bool {
	return slices.ContainsFunc(o.Actions, func(a Action) bool { return a.Event == e.Number })
}

// createOf returns the create of the event's lifecycle, or nil. Outcomes say which creates have begun one.
func (o *Order) createOf(e *Event) *Event {
	if e.Shown.Kind == "create" {
		return e
	}
	var create *Event
	for _, c := range o.Events {
		if c.Shown.Kind == "create" && c.Version <= e.Version && (create == nil || isLaterCreate(c, create)) {
			create = c
		}
	}
	return create
}

// isLaterCreate reports whether create x follows create y. At equal versions, the saga ID decides
// (docs/limits.md). An event that follows both belongs to the later one, so a pivot event protects
// only that create.
func isLaterCreate(x, y *Event) bool {
	if x.Version != y.Version {
		return x.Version > y.Version
	}
	return x.SagaID > y.SagaID
}

// earlierInLifecycle returns the events of the same lifecycle that precede e both by version and on the topic.
func (o *Order) earlierInLifecycle(e *Event) []*Event {
	return filter(o.Events, func(x *Event) bool {
		return x.Version < e.Version && x.Written < e.Written && o.createOf(x) == o.createOf(e) && o.counts(x)
	})
}

// isRepeat reports whether e is the same as an earlier event. Under once, Ebb may doubt that of a change, or of a
// create as checkRuleOnce allows. It then counts as an event of its own, but must not cause a call unless the operator says so; see
// checkRequest.
func (o *Order) isRepeat(e *Event) bool {
	isDoubted := o.Project.Source.UniqueBy[e.Type] == "once" && (e.Shown.Kind == "change" || e.isAttempt())
	return o.matchesEarlierRow(e) && !isDoubted
}

// matchesEarlierRow reports whether unique_by makes e the same as an earlier event.
func (o *Order) matchesEarlierRow(e *Event) bool {
	rule := o.Project.Source.UniqueBy[e.Type]
	return slices.ContainsFunc(o.Events, func(x *Event) bool {
		sameRef := x.Ref == e.Ref && x.Lacks != "ref" && e.Lacks != "ref"
		return x.Written < e.Written && x.Type == e.Type && !x.DeadLetter && (rule == "once" || rule == story.ByRef && sameRef)
	})
}

// isUncompared reports whether e lacks its value of unique_by.
func (o *Order) isUncompared(e *Event) bool {
	return e.Lacks == "ref" && o.Project.Source.UniqueBy[e.Type] == story.ByRef
}

// counts reports whether e is neither a dead letter nor a repeat, by the source's rule or the operator's word.
func (o *Order) counts(e *Event) bool {
	return !e.DeadLetter && !o.isRepeat(e) && e.Shown.Kind != "repeat"
}

// cancels returns the service's cancels.
func (o *Order) cancels() []*Event {
	return filter(o.Events, func(e *Event) bool { return o.isCancel(e) && !e.DeadLetter && !o.isRepeat(e) })
}

func (o *Order) isCancel(e *Event) bool {
	return e.Type == story.Canceled && !o.Project.Source.NoLifecycle
}

// wasSmoothSince reports whether every request after a moment has succeeded at once.
func (o *Order) wasSmoothSince(since Moment) bool {
	return !slices.ContainsFunc(o.Requests, func(r Request) bool { return r.Sent > since && (r.Answer != story.Succeed || r.Disturbed) })
}

func (o *Order) hasReversal() bool {
	return slices.ContainsFunc(o.Ledger, func(r *Record) bool { return r.Reversed })
}

// wasReversed reports whether the API has reversed the success of a call, or of its undo.
func (o *Order) wasReversed(c story.Call) bool {
	return slices.ContainsFunc(o.Ledger, func(r *Record) bool { return r.Reversed && (r.Call == c || r.Call == c.Opposite()) })
}

func filter[T any](all []T, keep func(T) bool) []T {
	var kept []T
	for _, item := range all {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}
