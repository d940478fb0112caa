package main

import (
	"fmt"
	"io"
	"maps"
	"os"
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

// TestReference_MatchesBinary checks that docs/reference/cli.md lists exactly the binary's commands
// and flags.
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

// commandsText renders every command, with its arguments and flags, as Markdown.
func commandsText(app *kong.Application) string {
	var b strings.Builder
	b.WriteString("\nEvery command accepts these flags:\n\n")
	writeFlags(&b, app.Flags, nil)
	shared := sharedFlags(app)
	for _, n := range app.Leaves(true) {
		fmt.Fprintf(&b, "### `%s`\n\n%s\n\n", n.FullPath(), n.Help)
		if len(n.Positional) > 0 {
			b.WriteString("| argument | meaning |\n|---|---|\n")
			for _, a := range n.Positional {
				fmt.Fprintf(&b, "| `%s` | %s |\n", a.Summary(), escapeCell(a.Help))
			}
			b.WriteString("\n")
		}
		writeFlags(&b, n.Flags, shared)
		if n.Detail != "" {
			detail, examples, _ := strings.Cut(n.Detail, "Example")
			detail = strings.TrimSpace(detail)
			if detail != "" {
				fmt.Fprintf(&b, "%s\n\n", detail)
			}
			if examples == "" {
				continue
			}
			b.WriteString("```sh\n")
			for line := range strings.Lines(examples) {
				if command, indented := strings.CutPrefix(line, "  "); indented {
					b.WriteString(strings.TrimRight(command, "\n") + "\n")
				}
			}
			b.WriteString("```\n\n")
		}
	}
	b.WriteString("### Shared flags\n\nThese flags mean the same in every command that lists them as shared.\n\n" + flagsHeader)
	for _, name := range slices.Sorted(maps.Keys(shared)) {
		b.WriteString(shared[name])
	}
	return b.String() + "\n"
}

const flagsHeader = "| flag | default | environment | meaning |\n|---|---|---|---|\n"

// sharedFlags returns the rows that many commands would repeat, by the name of their flag. If a name has
// several meanings, only its most common one is shared.
func sharedFlags(app *kong.Application) map[string]string {
	const minCommands = 6
	uses := map[string]int{}
	shared := map[string]string{}
	for _, n := range app.Leaves(true) {
		for _, f := range n.Flags {
			if f.Hidden || f.Required {
				continue // a command's own table must show what it requires
			}
			row := flagRow(f)
			uses[row]++
			if uses[row] >= minCommands && uses[row] > uses[shared[f.Name]] {
				shared[f.Name] = row
			}
		}
	}
	return shared
}

// writeFlags writes a table of flags. It only names those whose rows are in shared.
func writeFlags(b *strings.Builder, flags []*kong.Flag, shared map[string]string) {
	var rows, sharedNames []string
	for _, f := range flags {
		switch {
		case f.Hidden:
		case shared[f.Name] == flagRow(f):
			sharedNames = append(sharedNames, "`--"+f.Name+"`")
		default:
			rows = append(rows, flagRow(f))
		}
	}
	if len(rows) > 0 {
		b.WriteString(flagsHeader + strings.Join(rows, "") + "\n")
	}
	if len(sharedNames) > 0 {
		fmt.Fprintf(b, "[Shared flags](#shared-flags): %s.\n\n", strings.Join(sharedNames, ", "))
	}
}

func flagRow(f *kong.Flag) string {
	given := ""
	switch {
	case f.Required && len(f.Xor) > 0:
		given = "one of these"
	case f.Required:
		given = "required"
	case f.Default != "":
		given = "`" + f.Default + "`"
	}
	variable := ""
	if len(f.Envs) > 0 {
		variable = "`" + strings.Join(f.Envs, "`, `") + "`"
	}
	name := "--" + f.Name
	if !f.IsBool() {
		name += "=" + placeholder(f)
	}
	return fmt.Sprintf("| `%s` | %s | %s | %s |\n", name, given, variable, escapeCell(f.Help))
}

func placeholder(f *kong.Flag) string {
	if f.PlaceHolder != "" {
		return f.PlaceHolder
	}
	return strings.ToUpper(f.Name)
}

// escapeCell escapes text for a Markdown table.
func escapeCell(s string) string { return strings.ReplaceAll(s, "|", `\|`) }
