package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

func readDoc(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page + ".md")
	require.NoError(t, err)
	return string(text)
}

// testOperatorGuides runs every ebb command in the shell blocks of the operator guides. Here `ebb
// recover` either finds nothing or is rejected because Ebb is running; the fault table in
// test/faults runs it after each kind of loss.
func (p *pipeline) testOperatorGuides(t *testing.T) {
	for _, page := range []string{"troubleshoot", "replay", "security", "recovery"} {
		ran := 0
		for _, line := range testkit.ShellLines(readDoc(t, "guides/"+page)) {
			command, ok := strings.CutPrefix(line, "ebb ")
			if !ok {
				continue // run by test/contract/compose
			}
			ran++
			// A redirection is for the shell.
			command, _, _ = strings.Cut(command, " >")
			command = strings.Replace(command, "--source booking", "--source order", 1) // the guide's source, and this pipeline's
			switch args := splitArgs(command); args[0] {
			case "status", "recover":
				status, _, stderr := p.ebb(append(args, "--slot", p.slot)...)
				require.Contains(t, []int{exitOK, exitFailed, exitRejected}, status, "%s: %s", line, stderr)
			default:
				p.mustRun(args...)
			}
		}
		require.Positive(t, ran, page)
	}
}

var inlineCommand = regexp.MustCompile("`ebb ([^`]+)`")

func TestOperatorGuides_MentionValidCommands(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, page := range strings.Fields(`reference/monitoring guides/troubleshoot guides/replay guides/security
		guides/recovery guides/changes guides/deploy guides/kubernetes guides/managed-services guides/one-process`) {
		for _, m := range inlineCommand.FindAllStringSubmatch(readDoc(t, page), -1) {
			// An unknown command or flag causes an error before --help is handled.
			status, _, stderr := ebb(t, append(splitArgs(m[1]), "--help")...)
			require.Equal(t, exitOK, status, "%s: %s: %s", page, m[0], stderr)
		}
	}
}

// splitArgs splits a command into words, supporting only the shell quoting that the guides use.
func splitArgs(command string) (args []string) {
	for i, part := range strings.Split(strings.TrimSpace(command), `"`) {
		if i%2 == 1 {
			args = append(args, part)
			continue
		}
		args = append(args, strings.Fields(part)...)
	}
	return args
}
