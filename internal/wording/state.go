package wording

import (
	"cmp"
	"strings"
)

// Mark is the state of a step as an operator sees it. Its value is the words, in lowercase.
type Mark string

// The values of Mark.
const (
	MarkNotStarted  Mark = "not started"
	MarkInProgress  Mark = "in progress"
	MarkWaiting     Mark = "waiting"
	MarkNeedsAction Mark = "needs action"
	MarkDone        Mark = "done"
	MarkRejected    Mark = "rejected"
	MarkSkipped     Mark = "skipped"
	MarkGivenUp     Mark = "given up"
	MarkNotSent     Mark = "not sent"
	MarkUndone      Mark = "undone"
	MarkRemains     Mark = "effect remains"
)

// Title returns the mark as a label, such as "Needs action".
func (m Mark) Title() string { return Capitalize(string(m)) }

// NeedAction formats a number of orders or steps that need action, such as "1 needs action".
func NeedAction[T int | int64](n T) string {
	return Number(n) + Agree(n, " needs action", " need action")
}

// codeWords holds the words for the codes that JSON, flags and the database use.
var codeWords = map[string]string{
	// The states of a saga, and the groups of them that a filter accepts.
	"OPEN":                  "unfinished",
	"RUNNING":               "being sent",
	"FAILING":               "about to be undone",
	"COMPENSATING":          "being undone",
	"FINISHED":              "finished",
	"COMPLETED":             "completed",
	"PARTIALLY_COMPLETED":   "partly completed",
	"COMPENSATED":           "undone",
	"PARTIALLY_COMPENSATED": "partly undone",

	// The kinds of steps that a filter accepts.
	"ACTIVE":   "in progress",
	"PARKED":   "blocked",
	"HELD":     "on hold",
	"REJECTED": "rejected",
	"SKIPPED":  "skipped",

	// The outcomes of an attempt, other than those above.
	"SUCCEEDED":     "succeeded",
	"RETRY":         "to be retried",
	"NOT_SENT":      "not sent",
	"UNKNOWN":       "outcome unknown",
	"MISCONFIGURED": "misconfigured",
	"PENDING":       "pending",
	"NOT_FOUND":     "not found",
	"UNMATCHED":     "no rule matched",
	"ABORT":         "abort",
}

// ForCode returns the lowercase words for a code, such as "being undone" for COMPENSATING. It ignores
// the case of the code, and returns an unknown one unchanged.
//
// To describe a saga or a step that is at hand, use its [Status] or its [Mark], which also tell
// whether it needs action.
func ForCode(code string) string { return cmp.Or(codeWords[strings.ToUpper(code)], code) }
