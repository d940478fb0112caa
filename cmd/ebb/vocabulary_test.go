package main

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest/suggesttest"
)

var (
	// stateCode matches the code of a state, and the words that only JSON uses.
	stateCode = regexp.MustCompile(`\b(` + strings.Join(stateCodes(), "|") + `|[Pp]arked|[Cc]ompensated|[Rr]edriven?)\b`)
	// codeAsValue matches where a code is a value, rather than a word for people.
	codeAsValue = regexp.MustCompile(strings.Join([]string{
		`--(state|step)\s+[A-Z_]+`,                                 // a flag
		`OPEN\s+\(unfinished\),[^.]*`,                              // the values of --state
		`ACTIVE\s+\(in\s+progress\),[^.]*`,                         // the values of --step
		`(?m)^.*connector.*$`,                                      // Kafka Connect's own states
		`(?m)^ *(request|response|undo|result): .*`,                // another system's data, and test files
		`\b(WAITING  +NEED ACTION|SUCCEEDED  +FAILED  +SKIPPED)\b`, // the headers of tables
		`saga\.parked`,                                             // the code of a finding
		`(?m)^HELD  `,                                              // a heading in the report of a recovery
	}, "|"))
)

// stateCodes returns the codes of the states of sagas, steps and operations, and of the outcomes of attempts.
func stateCodes() []string {
	codes := slices.Concat(inspect.FilterStates, inspect.FilterSteps, outcomeCodes(), []string{"PAUSED", "STOPPED", "RELEASED", "FAILED"})
	for state := saga.Expected; state <= saga.Abandoned; state++ {
		codes = append(codes, state.String())
	}
	return codes
}

func outcomeCodes() []string {
	var codes []string
	for outcome := saga.OutcomeSucceeded; outcome <= saga.OutcomeAbort; outcome++ {
		codes = append(codes, outcome.String())
	}
	return codes
}

// checkTextForPeople checks the vocabulary and the layout of a command's output, unless it is JSON. The
// helpers that run commands call it, so it covers whatever any test of this package makes Ebb print.
func checkTextForPeople(t testing.TB, args []string, output string) {
	t.Helper()
	if slices.Contains(args, "--json") || strings.HasPrefix(output, "{") {
		return
	}
	assert.NoError(t, suggesttest.CheckLayout(output), args)
	code := stateCode.FindString(codeAsValue.ReplaceAllString(output, ""))
	assert.Empty(t, code, "%v prints a code; use package wording:\n%s", args, output)
}

func TestHelp_UsesTheWordsForPeople(t *testing.T) {
	t.Parallel()
	for _, command := range model(t).Leaves(true) {
		text := command.Help + "\n" + command.Detail
		for _, flag := range command.Flags {
			text += "\n" + flag.Help
		}
		checkTextForPeople(t, []string{command.Path()}, text)
	}
}

func TestHelp_SaysWhereToStart(t *testing.T) {
	t.Parallel()
	_, stdout, _ := ebb(t, "--help")
	opening, _, _ := strings.Cut(stdout, "Setup")
	require.Contains(t, opening, "Ebb delivers each order")
	require.Contains(t, opening, "ebb init trial --example")
}

func TestCodes_HaveWords(t *testing.T) {
	t.Parallel()
	for _, code := range slices.Concat(inspect.FilterStates, inspect.FilterSteps, outcomeCodes()) {
		require.NotEqual(t, code, wording.ForCode(code))
	}
}

// Fix.Lines guarantees the layout of any advice, so this test covers the places that no other test reaches.
func TestAdvice_IsLaidOutOnlyByPackageSuggest(t *testing.T) {
	t.Parallel()
	label := regexp.MustCompile("^[\"`](.*\\\\n)? *next: ")
	forEachSourceFile(t, "..", func(files *token.FileSet, file *ast.File) {
		for n := range ast.Preorder(file) {
			literal, ok := n.(*ast.BasicLit)
			if ok && (literal.Value == `"next"` || label.MatchString(literal.Value)) {
				t.Errorf("%s: use printFix or printNext", files.Position(n.Pos()))
			}
		}
	})
}
