package suggesttest

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

// maxProse is the number of characters that a line of advice may have besides its command.
const maxProse = 120

var (
	adviceLabel = regexp.MustCompile(`^ *(next|then|note|ask): `)
	// command matches a command in backquotes, or one that follows a colon and takes the rest of the line.
	command = regexp.MustCompile("`[^` ]+ [^`]+`|: (ebb|SELECT|ALTER|CREATE|GRANT) [^`:]*")
	// keyword matches a single word in backquotes, such as a YAML key.
	keyword = regexp.MustCompile("`[^` ]+`")
	// trailingText matches what follows a command on its line, outside the quotes of its arguments.
	trailingText = regexp.MustCompile(`^ *(next|then|if .*): ebb [^']* #`)
)

// CheckLayout returns an error if terminal output has a line of advice that is hard to read or to copy:
// one with several commands, with a comment after its command, or with too much text.
func CheckLayout(output string) error {
	labelIndent := -1 // of the advice that the line may continue
	for line := range strings.SplitSeq(output, "\n") {
		if strings.Contains(line, "? If ") && quoted.MatchString(line) {
			return fmt.Errorf("a question shares its line with its answers: %s", line)
		}
		indent := len(line) - len(strings.TrimLeft(line, " "))
		switch {
		case adviceLabel.MatchString(line):
			labelIndent = indent
		case labelIndent < 0 || indent < labelIndent+len("next: "):
			labelIndent = -1
			continue
		}
		if err := checkLine(strings.TrimSpace(line)); err != nil {
			return err
		}
	}
	return nil
}

func checkLine(line string) error {
	text := keyword.ReplaceAllString(line, "key")
	switch {
	case len(command.FindAllString(text, -1)) > 1:
		return fmt.Errorf("the line has several commands: %s", line)
	case trailingText.MatchString(text):
		return fmt.Errorf("the command has a comment: %s", line)
	case !strings.HasPrefix(line, "if ") && utf8.RuneCountInString(command.ReplaceAllString(text, "")) > maxProse:
		return fmt.Errorf("the line is too long: %s", line)
	}
	return nil
}
