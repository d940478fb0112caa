package inspect

import (
	"time"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Code identifies a kind of problem, such as slot.inactive. The monitoring reference lists them all.
type Code string

// Codes of the findings about aggregates that cannot proceed. Package health declares the others. Those listed
// before DestinationHeld are mutually exclusive for a destination.
const (
	DestinationPaused        Code = "destination.paused"        // an operator has paused the destination
	DestinationMisconfigured Code = "destination.misconfigured" // calls fail because of a bad file, variable or credential
	DestinationFailing       Code = "destination.failing"       // calls to the destination fail
	DestinationBlocked       Code = "destination.blocked"       // events cannot be decoded without the schema registry
	SagaUnattended           Code = "saga.unattended"           // no process serves the destination
	DestinationBehind        Code = "destination.behind"        // calls are queued behind others
	DestinationHeld          Code = "destination.held"          // compensation is on hold after too many failures
	DestinationUndoBroken    Code = "destination.undo-broken"   // calls succeed, but their undos cannot be built
	SagaRetrying             Code = "saga.retrying"             // some calls keep failing, or stay in doubt
	SagaParked               Code = "saga.parked"               // an operator must decide
	CancelSkipped            Code = "cancel.skipped"            // a bulk cancel has left some of its aggregates in effect
	CancelUnmatched          Code = "cancel.unmatched"          // aggregates were canceled whose create event is unknown
	DeadLettersOpen          Code = "dlq.open"                  // records or outcomes were dead-lettered
)

// Severity tells how urgent a finding is.
type Severity string

// Severities.
const (
	// Error means that events or effects are lost, blocked or unchecked, now or at the next crash. Anything that
	// leaves an order short of its plan is an error. It ends with a repair or an operator's decision, never with time.
	Error Severity = "error"
	// Warning means that work proceeds, but something may become an error.
	Warning Severity = "warning"
)

// Group tells what a finding asks of an operator.
type Group string

// Groups.
const (
	NeedsAction Group = "needs-action"
	InProgress  Group = "in-progress"
	Retrying    Group = "retrying"
	Paused      Group = "paused"
	Warnings    Group = "warnings"
)

var groupTexts = map[Group]struct{ title, meaning string }{
	NeedsAction: {"Needs action", "Stopped until someone acts"},
	InProgress:  {"In progress", "Ends without an operator"},
	Retrying:    {"Retrying automatically", "Continues when the calls succeed"},
	Paused:      {"Paused", "Stopped on purpose"},
	Warnings:    {"Warnings", "Work continues for now"},
}

// Title returns the group's heading, such as "Needs action".
func (g Group) Title() string { return groupTexts[g].title }

// Meaning returns the phrase that follows the heading, such as "Stopped until someone acts".
func (g Group) Meaning() string { return groupTexts[g].meaning }

// Finding is a problem, with the action that solves it. Those from this package always have an Impact. Package
// health sets their Subject, Group and CheckedAt when it reports them, and their Severity unless it is Warning.
type Finding struct {
	Code Code `json:"code"`
	// Subject is what has the problem, such as "source booking". It is a metric label, so it names
	// no aggregate and no time.
	Subject  string   `json:"subject,omitempty"`
	Severity Severity `json:"severity,omitempty"`
	Group    Group    `json:"group,omitempty"`
	// Headline says in plain words what happened.
	Headline wording.Headline `json:"headline"`
	// Message has the particulars, including the errors of other systems. It is a sentence that makes sense
	// without the other fields.
	Message string      `json:"message"`
	Fix     suggest.Fix `json:"fix"`
	// Since is when the problem began, or zero if that is unknown.
	Since time.Time `json:"since,omitzero"`
	// CheckedAt is when the problem was last seen.
	CheckedAt time.Time `json:"checkedAt,omitzero"`
	// Impact is set if the problem is one of certain aggregates.
	Impact *Impact `json:"impact,omitempty"`
}

// Detail returns the particulars to show under the headline, or "" if the headline and Impact say it all.
func (f Finding) Detail() string {
	switch {
	case f.Impact == nil:
		return f.Message
	case f.Impact.delayed: // it names the orders whose outcomes wait
		return f.Message
	}
	return f.Impact.Diagnosis
}

// Impact describes the aggregates that a problem blocks.
type Impact struct {
	Source      string `json:"-"`
	Destination string `json:"destination,omitempty"`
	Aggregates  int64  `json:"aggregates"`
	// Approximate reports that too many steps are waiting to read their aggregates. Aggregates is then the number of
	// steps, and the amounts and the oldest are not set.
	Approximate bool `json:"approximate,omitempty"`
	// Amounts holds the exact sum of the order totals by currency, which is not what the blocked steps would move.
	// UnknownAmounts counts the aggregates that it omits. The function [Causes] leaves both unset.
	Amounts        map[string]string `json:"amounts,omitempty"`
	UnknownAmounts int               `json:"unknownAmounts,omitempty"`
	// HasTotal is false if the source declares no amount, so that none is unknown either. [ReadWork] sets it.
	HasTotal bool `json:"-"`
	// OldestSource and OldestID identify the longest-waiting aggregate. The function [Causes] leaves both unset.
	OldestSource string `json:"oldestSource,omitempty"`
	OldestID     string `json:"oldestAggregateId,omitempty"`
	// Hold is set for a compensation hold.
	Hold *Hold `json:"hold,omitempty"`

	// Operation is the bulk cancel that has skipped the aggregates, or zero.
	Operation int64 `json:"-"`
	// Filter selects the aggregates. It is zero if they have no saga.
	Filter Filter `json:"-"`
	// Reason is the technical detail of one of the steps. It may contain rule text.
	Reason string `json:"-"`
	// Diagnosis is Ebb's own account of a failure without a response. It has no rule text.
	Diagnosis string `json:"-"`
	// NextTry is when the first of the failed calls is due again. It is zero if that is unknown, and may have passed.
	NextTry time.Time `json:"-"`
	// Late reports whether the oldest aggregate has been due for longer than a running process should take to claim it.
	Late bool `json:"-"`
	// BulkRetry reports whether the finding's fix retries all of these aggregates.
	BulkRetry bool `json:"-"`

	stall   *explain.Stall  // set for the cause of a destination, unless that is a hold
	waiting int64           // the steps that wait for the destination, in both directions
	delayed bool            // outcomes wait for a retry of their webhook
	outage  *explain.Outage // the one whose failure the headline of a cause names
	inDoubt bool            // the steps are parked, and may have taken effect
	example saga.ID         // of a group of steps
	// members holds the aggregates that Aggregates counts, each with its affected sagas. ReadWork sets it
	// unless the impact is Approximate.
	members []member
}

// Affected returns the number of aggregates with its noun, such as "5 bookings" or "~49,000 bookings".
func (im *Impact) Affected() string {
	affected := Population{Tally: Tally{Number: im.Aggregates}, Sources: []string{im.Source}}
	if im.Approximate {
		affected.Precision = Estimated
	}
	return affected.String()
}

// describe sets Message from the headline, the number of aggregates and the time.
func (f *Finding) describe() {
	f.Message = f.Headline.String() + " " + f.countAffected() + " since " + formatTime(&f.Since)
	if f.Impact.Diagnosis != "" {
		f.Message += " (" + f.Impact.Diagnosis + ")"
	}
	if f.Impact.Hold != nil {
		f.Message += ". " + f.Impact.Hold.Reason
	}
}

func (f Finding) countAffected() string {
	if f.Impact.Aggregates == 0 {
		return explain.None([]string{f.Impact.Source}) + " affected"
	}
	return f.Impact.Affected() + " affected"
}
