package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSagaHelp_SaysWhatBecomesOfTheMoney(t *testing.T) {
	t.Parallel()
	for command, statements := range map[string][]string{
		"record happened":     {"If the saga is being undone, or is undone later", `use "ebb saga record manual"`},
		"record not-happened": {"Ebb also sends an undo again, such as a refund", "charge or refund a customer twice"},
		"record rejected":     {"on_rejected: park, past a pivot", "A declined undo leaves its call in effect"},
		"record manual":       {`use "ebb saga record happened" instead`, "the order needs action until you have checked it"},
		"record not-needed":   {"first record whether it happened"},
		"skip":                {"If you skip a refund, the customer stays charged", "including undos"},
		"retry":               {"only if Ebb can look it up or resend it safely"},
		"accept-conflict":     {"A call failed after all", "An undo failed after all"},
		"undo":                {"This cannot be reversed", "A call that has no undo stays in effect"},
		"keep":                {"Nothing is undone or refunded"},
		"sheet":               {"stays in doubt"},
		"answer":              {"each call or undo", "stays in doubt"},
	} {
		status, stdout, stderr := ebb(t, strings.Fields("saga "+command+" --help")...)
		require.Equal(t, exitOK, status, stderr)
		help := strings.Join(strings.Fields(stdout), " ")
		for _, statement := range statements {
			assert.Contains(t, help, statement, command)
		}
	}
}
