package main

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"
)

const referencePath = "../../docs/reference/cli.md"

func model(t *testing.T) *kong.Application {
	t.Helper()
	parser, err := newParser(&cli{}, io.Discard, io.Discard, func(int) {})
	require.NoError(t, err)
	return parser.Model
}

// TestReference_MatchesBinary checks that docs/reference/cli.md lists exactly the binary's commands.
func TestReference_MatchesBinary(t *testing.T) {
	t.Parallel()
	const begin, end = "<!-- commands -->\n", "<!-- end of commands -->\n"
	text, err := os.ReadFile(referencePath)
	require.NoError(t, err)
	head, rest, ok := strings.Cut(string(text), begin)
	require.True(t, ok)
	got, tail, ok := strings.Cut(rest, end)
	require.True(t, ok)
	want := commandsText(model(t))
	if *update {
		require.NoError(t, os.WriteFile(referencePath, []byte(head+begin+want+end+tail), 0o644))
		return
	}
	require.Equal(t, want, got, "run go test ./cmd/ebb -run Reference -update to regenerate it")
}

func TestReference_ListsExitCodes(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(referencePath)
	require.NoError(t, err)
	for _, code := range []int{exitOK, exitFailed, exitUsage, exitUnreachable, exitNotFound, exitRejected} {
		require.Contains(t, string(text), fmt.Sprintf("\n| %d | ", code))
	}
}

// TestCommands_HaveHelp checks that every command and flag has a description, and that operator
// commands have an example.
func TestCommands_HaveHelp(t *testing.T) {
	t.Parallel()
	for _, n := range model(t).Leaves(true) {
		require.NotEmpty(t, n.Help, n.Path())
		for _, f := range n.Flags {
			require.NotEmpty(t, f.Help, "%s --%s", n.Path(), f.Name)
		}
		for _, a := range n.Positional {
			require.NotEmpty(t, a.Help, "%s %s", n.Path(), a.Name)
		}
		switch strings.Fields(n.Path())[0] {
		case "saga", "replay", "operation", "dlq", "destination":
			require.Contains(t, n.Detail, "Example", n.Path())
		}
	}
}

// TestHelp_ShowsEveryFlagWithItsDefaultAndVariables matters because no page of the manual lists them.
func TestHelp_ShowsEveryFlagWithItsDefaultAndVariables(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	parser, err := newParser(&cli{}, &out, io.Discard, func(int) {})
	require.NoError(t, err)
	for _, n := range append(parser.Model.Leaves(true), parser.Model.Node) {
		out.Reset()
		ctx, err := kong.Trace(parser, strings.Fields(n.Path()))
		require.NoError(t, err)
		require.NoError(t, ctx.PrintUsage(false))
		for _, f := range n.Flags {
			if f.Hidden {
				continue
			}
			shown := helpOfFlag(out.String(), f.Name)
			require.NotEmpty(t, shown, "%s --%s", n.FullPath(), f.Name)
			if f.Default != "" {
				require.Regexp(t, `(="?|Defaults to ")`+regexp.QuoteMeta(f.Default), shown, n.FullPath())
			}
			for _, variable := range f.Envs {
				require.Contains(t, shown, "$"+variable, n.FullPath())
			}
		}
	}
}

// flagLine matches the start of a flag's entry in a command's help.
var flagLine = regexp.MustCompile(`\n(  -\w, | {2}| {6})--`)

// helpOfFlag returns a flag's entry in a command's help as one line, or "" if it has none.
func helpOfFlag(help, name string) string {
	for _, entry := range slices.Backward(flagLine.Split(help, -1)[1:]) {
		if strings.HasPrefix(entry, name+"=") || strings.HasPrefix(entry, name+" ") {
			return strings.Join(strings.Fields(entry), " ")
		}
	}
	return ""
}

// commandsText renders a Markdown list with one line for each command.
func commandsText(app *kong.Application) string {
	var b strings.Builder
	for _, n := range app.Leaves(true) {
		fmt.Fprintf(&b, "- `%s`: %s\n", n.FullPath(), n.Help)
	}
	return "\n" + b.String() + "\n"
}
