package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// commandPattern matches a command in a Markdown code block or table, excluding any trailing
// comment.
var commandPattern = regexp.MustCompile("(?m)(?:^ *|`)ebb ([^`#\n]+)")

// testTroubleshootingPage runs every command in the troubleshooting guide. Here `ebb recover`
// either finds nothing or is rejected because Ebb is running;
// TestRecover_SuggestedCommandFixesEachLoss runs it after each kind of loss.
func (p *pipeline) testTroubleshootingPage(t *testing.T) {
	page, err := os.ReadFile("../../docs/operations/when-something-went-wrong.md")
	require.NoError(t, err)
	commands := commandPattern.FindAllStringSubmatch(string(page), -1)
	require.Greater(t, len(commands), 10)
	for _, c := range commands {
		args := splitArgs(c[1])
		switch {
		case args[0] == "connector":
			continue // `ebb up` has no connector
		case args[0] == "doctor", args[0] == "status", args[0] == "reconcile", args[0] == "recover":
			status, _, stderr := ebb(t, append(args, "--data", p.data, "--slot", p.slot)...)
			require.Contains(t, []int{exitOK, exitFailed, exitRejected}, status, "%s: %s", c[1], stderr)
		default:
			p.mustRun(args...)
		}
	}
}

// splitArgs splits a command into words, supporting only the shell quoting that the guide uses.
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
