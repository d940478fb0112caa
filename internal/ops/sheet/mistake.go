package sheet

import (
	"errors"
	"fmt"
	"strings"
)

// ErrInvalid is returned for a sheet that cannot be used.
var ErrInvalid = errors.New("cannot use the answer sheet")

// Mistake is what keeps Ebb from using a line of a sheet.
type Mistake struct {
	Line   int    `json:"line"`
	Reason string `json:"reason"`
}

func (m Mistake) String() string { return fmt.Sprintf("line %d: %s", m.Line, m.Reason) }

// MistakesError refuses a sheet because of its mistakes. Its message has one line for each. It wraps ErrInvalid.
type MistakesError struct {
	Mistakes []Mistake
}

func (e *MistakesError) Error() string {
	lines := []string{ErrInvalid.Error() + ":"}
	for _, mistake := range e.Mistakes {
		lines = append(lines, mistake.String())
	}
	return strings.Join(lines, "\n")
}

func (e *MistakesError) Unwrap() error { return ErrInvalid }
