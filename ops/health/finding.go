package health

import (
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/ops/inspect"
)

// Code identifies a kind of problem, such as slot.inactive. The monitoring reference lists them all.
type Code string

// Severity tells how urgent a finding is.
type Severity string

// Severities.
const (
	// Error means that events or effects are lost, blocked or unchecked, now or at the next crash.
	Error Severity = "error"
	// Warning means that work proceeds, but something may become an error.
	Warning Severity = "warning"
)

// Finding is a problem, with the action that solves it.
type Finding struct {
	Code Code `json:"code"`
	// Subject is what has the problem, such as "source booking". It is a metric label, so it names
	// no aggregate and no time.
	Subject  string   `json:"subject"`
	Severity Severity `json:"severity"`
	Group    Group    `json:"group"`
	// Headline says in plain words what happened.
	Headline wording.Headline `json:"headline"`
	// Message has the particulars, including the errors of other systems. It is a sentence that makes sense
	// without the other fields.
	Message string `json:"message"`
	Fix     Fix    `json:"fix"`
	// Alternative is set if an operator has to choose. Fix is then the safer of the two, and the notes say which applies.
	Alternative *Fix `json:"alternative,omitempty"`
	// Since is when the problem began, or zero if that is unknown.
	Since time.Time `json:"since,omitzero"`
	// CheckedAt is when the problem was last seen.
	CheckedAt time.Time `json:"checkedAt,omitzero"`
	// Impact is set if the problem is one of certain aggregates.
	Impact *Impact `json:"impact,omitempty"`
}

// Impact describes the aggregates that a problem blocks.
type Impact struct {
	Destination string `json:"destination,omitempty"`
	Aggregates  int64  `json:"aggregates"`
	// Approximate reports that there are too many aggregates to count exactly. The amounts and the oldest are then not set.
	Approximate bool `json:"approximate,omitempty"`
	// Amounts holds the exact sum of the order totals by currency, which is not what the blocked steps would move.
	// UnknownAmounts counts the aggregates that it omits.
	Amounts        map[string]string `json:"amounts,omitempty"`
	UnknownAmounts int               `json:"unknownAmounts,omitempty"`
	// OldestSource and OldestID identify the longest-waiting aggregate.
	OldestSource string `json:"oldestSource,omitempty"`
	OldestID     string `json:"oldestAggregateId,omitempty"`
	// Hold is set for a compensation hold.
	Hold *inspect.Hold `json:"hold,omitempty"`
	// Cause is the wait reason that `ebb why` gives for these aggregates.
	Cause inspect.Cause `json:"-"`
}

// Fix is the action that solves a problem. At least one field is set.
type Fix struct {
	// Args is an ebb command, without the program name. It may contain the placeholders of package
	// suggest.
	Args []string `json:"args,omitempty"`
	// SQL holds statements for the subject's database, one per line. They precede Args.
	SQL string `json:"sql,omitempty"`
	// Note is a manual step or a condition.
	Note string `json:"note,omitempty"`
}

// Run returns the fix that runs a command.
func Run(c suggest.Command) Fix { return Fix{Args: c.Args()} }

// parseFix returns the fix for a stored or explained suggestion, which is either a command with an
// optional comment, or prose.
func parseFix(next string) Fix {
	line, comment := suggest.CutComment(next)
	args, ok := suggest.ParseLine(line)
	if !ok {
		return Fix{Note: next}
	}
	return Fix{Args: args, Note: comment}
}

// WithNote returns f with a note.
func (f Fix) WithNote(note string) Fix {
	f.Note = note
	return f
}

// Command returns the command line of the fix, or "" if it has none.
func (f Fix) Command() string {
	if len(f.Args) == 0 {
		return ""
	}
	return suggest.Line(f.Args)
}

// String returns the fix as one line, in which a note that follows a command is a comment.
func (f Fix) String() string {
	var steps []string
	if f.SQL != "" {
		steps = append(steps, strings.ReplaceAll(f.SQL, "\n", " "))
	}
	if len(f.Args) > 0 {
		steps = append(steps, suggest.Line(f.Args))
	}
	action := strings.Join(steps, " then run: ")
	switch {
	case action == "" || f.Note == "":
		return action + f.Note
	case len(f.Args) == 0:
		return action + " -- " + f.Note
	}
	return action + " # " + f.Note
}
