// Package suggesttest checks that advice is safe to follow. It judges the command lines that an operator sees,
// and not how package suggest classifies them.
package suggesttest

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/wording/suggest"
)

var (
	// continues matches the commands that resume the calls of an order's plan.
	continues = regexp.MustCompile(`^ebb (saga retry .*--destination |destination resume )`)
	// decides matches all commands that move or abandon money.
	decides = regexp.MustCompile(`^ebb saga (retry|cancel|record|answer|skip|stop-undo|send-now|keep|undo|undo-held) ` +
		`|^ebb (saga (accept|dismiss)-conflict|destination dismiss-webhook) ` +
		`|^ebb (dlq (retry|dismiss)|replay|source backfill|(destination|operation) resume) ` +
		`|^ebb apply .*--prune\b| --(accept-loss|nothing-lost|takeover|foreign-results|backfill|force)\b`)
	quoted = regexp.MustCompile("`(ebb [^`]+)`")
)

// MovesMoney reports whether a command line moves or abandons money.
func MovesMoney(line string) bool {
	return decides.MatchString(line) && !strings.Contains(line, " --dry-run")
}

// Check returns an error if a fix breaks the rule of package suggest, or fails [CheckLayout].
func Check(f suggest.Fix) error {
	if err := CheckLayout(strings.Join(f.Lines(), "\n")); err != nil {
		return err
	}
	if err := checkChoice(f.Choice); err != nil {
		return fmt.Errorf("%w: %s", err, f)
	}
	for _, match := range quoted.FindAllStringSubmatch(f.Note, -1) {
		if MovesMoney(match[1]) {
			return fmt.Errorf("the note has a command that belongs in a choice: %s", f)
		}
	}
	if !MovesMoney(f.Command()) {
		return nil
	}
	if !continues.MatchString(f.Command()) {
		return fmt.Errorf("the first command is not safe to paste: %s", f)
	}
	if !slices.ContainsFunc(f.Choice.Answers, func(a suggest.Answer) bool { return slices.Equal(a.Args, f.Args) }) {
		return fmt.Errorf("the first command has no alternative: %s", f)
	}
	return nil
}

func checkChoice(c suggest.Choice) error {
	if c.IsZero() {
		return nil
	}
	if !strings.HasSuffix(c.Question, "?") {
		return errors.New("the choice has no question")
	}
	if len(c.Answers) < 2 {
		return errors.New("the answer has no alternative")
	}
	seen := map[string]bool{}
	for _, a := range c.Answers {
		if a.If == "" || seen[a.If] {
			return errors.New("an answer has no condition of its own")
		}
		if len(a.Args) == 0 && a.Note == "" {
			return errors.New("an answer does not say what to do")
		}
		seen[a.If] = true
	}
	return nil
}
