package suggest

import (
	"slices"
	"strings"
)

// stake is what pasting a command without reading it can cost.
type stake int

const (
	// harmless commands read, or repair Ebb itself.
	harmless stake = iota
	// continuing commands resume calls that an order's plan asks for. At worst, those stop again.
	continuing
	// final commands move or abandon money on the strength of something that only the operator knows.
	final
)

func (c Command) withStake(s stake) Command {
	c.stake = s
	return c
}

// withEvidence returns c as a final command that has no --dry-run. evidence takes the place of its preview.
func (c Command) withEvidence(evidence Command) Command {
	c.evidence = &evidence
	return c.withStake(final)
}

// WithChoice returns the fix that runs c and then offers a choice.
//
// It is the only function that gives a Fix its command, and so it enforces the rule of the package
// documentation: c is replaced by its preview, unless it is harmless, or continues an order's plan and is one
// of the answers.
func (c Command) WithChoice(choice Choice) Fix {
	switch {
	case c.stake == harmless, c.stake == continuing && choice.Index(c) >= 0:
		return Fix{Args: c.Args(), Choice: choice}
	case c.evidence != nil:
		return Fix{Args: c.evidence.Args(), Choice: choice}
	}
	return Fix{Args: c.DryRun().Args(), Choice: choice}
}

// Choice is a question that only an operator can answer, with what to do in each case. The zero value means
// that there is nothing to decide.
type Choice struct {
	Question string   `json:"question"`
	Answers  []Answer `json:"answers"`
}

// Answer is one way to decide a [Choice]. It has a command, a note or both.
type Answer struct {
	// If is the case to which the answer applies, as a clause that follows the word "if".
	If string `json:"if"`
	// Args is an ebb command, without the program name. It may contain placeholders.
	Args []string `json:"args,omitempty"`
	// Note is what to do instead of a command, or a remark on the command.
	Note string `json:"note,omitempty"`
}

// Ask returns a choice between two or more answers, of which the likeliest comes first.
func Ask(question string, first, second Answer, more ...Answer) Choice {
	return Choice{Question: question, Answers: append([]Answer{first, second}, more...)}
}

// If returns the answer that runs c in a case, such as "the event is new".
func (c Command) If(condition string) Answer { return Answer{If: condition, Args: c.Args()} }

// WithNote returns a with a remark on its command.
func (a Answer) WithNote(note string) Answer {
	a.Note = note
	return a
}

// NoOwner is the value of --takeover if no database owns Kafka.
const NoOwner = "none"

// WithTakeover makes the answer's recovery displace the database at an address, and adds the consequence to its note. It
// returns a unchanged if the address is empty. A takeover must never be the first answer.
func (a Answer) WithTakeover(address string) Answer {
	if address == "" {
		return a
	}
	a.Args = slices.Concat(a.Args, []string{"--takeover", address})
	if address == NoOwner {
		return a
	}
	if a.Note != "" {
		a.Note += "; "
	}
	a.Note += "the takeover permanently shuts out the database at " + address + ", and its services will stop"
	return a
}

// Command returns the command line of the answer, or "" if it has none.
func (a Answer) Command() string { return Fix{Args: a.Args}.Command() }

// IsZero reports whether there is nothing to decide.
func (c Choice) IsZero() bool { return len(c.Answers) == 0 }

// Index returns the index of the answer that runs a command, or -1.
func (c Choice) Index(command Command) int {
	args := command.Args()
	return slices.IndexFunc(c.Answers, func(a Answer) bool { return len(args) > 0 && slices.Equal(a.Args, args) })
}

// String returns the question and its answers as sentences, with the commands in backquotes. It omits the last period.
func (c Choice) String() string {
	if c.IsZero() {
		return ""
	}
	sentences := make([]string, len(c.Answers))
	for i, a := range c.Answers {
		action := a.Note
		if len(a.Args) > 0 {
			action = "run `" + a.Command() + "`"
		}
		if len(a.Args) > 0 && a.Note != "" {
			action += "; " + a.Note
		}
		sentences[i] = "If " + a.If + ", " + action
	}
	return c.Question + " " + strings.Join(sentences, ". ")
}
