// Package wording holds the vocabulary in which Ebb reports to operators: statuses, headlines, numbers
// and times. The console, the CLI and exports share it. It performs no I/O.
package wording

import (
	"cmp"
	"strings"
)

// Status is the state of an order or a step as an operator sees it.
type Status string

// An order has the first of these statuses that applies.
const (
	NeedsAction     Status = "needs-action"     // stopped until someone acts
	Waiting         Status = "waiting"          // retrying, paused or awaiting a result
	InProgress      Status = "in-progress"      // calling or undoing
	PartlyUndone    Status = "partly-undone"    // finished, but an effect remains
	PartlyCompleted Status = "partly-completed" // finished, but an operator gave up on a required call
	ChangeUndone    Status = "change-undone"    // the create is in effect, but a later event was undone
	Undone          Status = "undone"           // nothing remains in effect
	Completed       Status = "completed"        // every required step is done
)

// Statuses lists the statuses, those of unfinished orders first.
var Statuses = []Status{NeedsAction, InProgress, Waiting, Completed, PartlyCompleted, ChangeUndone, Undone, PartlyUndone}

// Title returns the status as a label, such as "Needs action".
func (s Status) Title() string { return Capitalize(strings.ReplaceAll(string(s), "-", " ")) }

// Health is the state of a destination's API. It says nothing about the orders that are blocked there.
type Health string

// The values of Health.
const (
	Up     Health = "up"     // no failure of the API is known
	Slow   Health = "slow"   // calls are rate limited or far behind
	Down   Health = "down"   // calls fail or time out
	Paused Health = "paused" // an operator has stopped the calls
)

// Title returns the health as a label, such as "Up".
func (h Health) Title() string { return Capitalize(string(h)) }

// Headline says what happened, why, and what is still in effect. Ebb's own words never contain rule text, a UUID, the
// name of an internal state or a chain of errors. No field ends with a period.
type Headline struct {
	// Title is a few words, such as "Refund blocked".
	Title string `json:"title"`
	// Detail is a clause, such as "payments returned". Error completes it.
	Detail string `json:"detail,omitempty"`
	// Error is the API's own error, such as "409 balance_insufficient". It may also be a Go handler's message, in quotation marks.
	Error string `json:"error,omitempty"`
	// Effect is a sentence, such as "612.50 EUR is still charged".
	Effect string `json:"effect,omitempty"`
}

// Clause returns Detail completed by Error.
func (h Headline) Clause() string { return strings.TrimSpace(h.Detail + " " + h.Error) }

// String returns the headline as sentences, or "" for the zero Headline.
func (h Headline) String() string {
	var sentences []string
	for _, text := range []string{h.Title, h.Clause(), h.Effect} {
		if text != "" {
			sentences = append(sentences, text+".")
		}
	}
	return strings.Join(sentences, " ")
}

// Labels are the words that a destination file declares for its calls. Each may be empty, because Ebb
// cannot know what an API does with an order's amount.
type Labels struct {
	// Do and Undo are nouns, such as "charge" and "refund".
	Do, Undo string
	// Effect is what a successful call has done to the order's amount, such as "charged".
	Effect string
}

// DoNoun returns the word for a destination's call, which is "call" unless it has a label.
func (l Labels) DoNoun() string { return cmp.Or(l.Do, "call") }

// UndoNoun returns the word for a destination's undo, which is "undo" unless it has a label.
func (l Labels) UndoNoun() string { return cmp.Or(l.Undo, "undo") }
