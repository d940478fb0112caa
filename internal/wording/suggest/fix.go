package suggest

import (
	"slices"
	"strings"
)

// Fix is the action that solves a problem. The zero value means that there is none.
type Fix struct {
	// Args is an ebb command, without the program name. It is safe to run without reading the rest, and may contain placeholders.
	Args []string `json:"args,omitempty"`
	// SQL holds statements for the subject's database, one per line. They precede Args.
	SQL string `json:"sql,omitempty"`
	// Note is a manual step or a condition.
	Note string `json:"note,omitempty"`
	// Choice is set if an operator has to decide. Args then shows the evidence, or is the answer that cannot be wrong.
	Choice Choice `json:"choice,omitzero"`
}

// Run returns the fix that runs a command, or previews it if it moves or abandons money.
func Run(c Command) Fix { return c.WithChoice(Choice{}) }

// WithNote is like [Run], with a note such as "after fixing the cause".
func (c Command) WithNote(note string) Fix { return Run(c).AddNote(note) }

// AddNote returns f with another clause in its note. An empty clause changes nothing.
func (f Fix) AddNote(clause string) Fix {
	if f.Note != "" && clause != "" {
		f.Note += "; "
	}
	f.Note += clause
	return f
}

// IsZero reports whether f suggests nothing.
func (f Fix) IsZero() bool {
	return len(f.Args) == 0 && f.SQL == "" && f.Note == "" && f.Choice.IsZero()
}

// Equal reports whether f and other suggest the same.
func (f Fix) Equal(other Fix) bool { return f.String() == other.String() }

// After returns what remains of f for an operator who has just run a command.
func (f Fix) After(c Command) Fix {
	if slices.Equal(f.Args, c.Args()) {
		f.Args = nil
	}
	return f
}

// Command returns the command line of the fix, or "" if it has none.
func (f Fix) Command() string {
	if len(f.Args) == 0 {
		return ""
	}
	return Line(f.Args)
}

// String returns the fix as one line for JSON and logs, in which whatever follows a command is a comment.
// A terminal shows [Fix.Lines] instead.
func (f Fix) String() string { return f.AddNote(f.Choice.String()).firstLine() }

// firstLine returns the fix without its choice.
func (f Fix) firstLine() string {
	var steps []string
	if f.SQL != "" {
		steps = append(steps, strings.ReplaceAll(f.SQL, "\n", " "))
	}
	if len(f.Args) > 0 {
		steps = append(steps, Line(f.Args))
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

// Inline is a Fix that JSON represents as one line of text, rather than as an object.
type Inline struct{ Fix }

// MarshalText implements encoding.TextMarshaler.
func (i Inline) MarshalText() ([]byte, error) { return []byte(i.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. It does not parse the line, but keeps all of it as the note.
func (i *Inline) UnmarshalText(text []byte) error {
	i.Fix = Fix{Note: string(text)}
	return nil
}
