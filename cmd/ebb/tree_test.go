package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

func subcommands(t *testing.T, n *kong.Node) string {
	t.Helper()
	var names []string
	for _, child := range n.Children {
		require.False(t, child.Hidden, child.Path())
		require.Empty(t, child.Aliases, child.Path())
		names = append(names, child.Name)
	}
	return strings.Join(names, " ")
}

// Every command is a cost to users, so adding one requires a change here.
func TestCommandTree(t *testing.T) {
	t.Parallel()
	want := map[string]string{
		"init": "", "up": "", "check": "", "test": "", "apply": "", "completion": "",
		"status": "", "why": "", "replay": "", "recover": "",
		"saga":        "list show retry record skip stop-undo send-now accept-conflict dismiss-conflict sheet answer cancel undo keep undo-held",
		"destination": "list show add pause resume conditions dismiss-webhook",
		"source":      "list show add backfill remove",
		"dlq":         "list show retry dismiss",
		"operation":   "list show wait pause resume stop",
		"run":         "all producer consumer compensator relay console monitor simulator demo",
		"admin":       "migrate connector erase retention ready idle",
	}
	root := model(t).Node
	require.Len(t, strings.Fields(subcommands(t, root)), 17)
	got := map[string]string{}
	for _, n := range root.Children {
		got[n.Name] = subcommands(t, n)
	}
	require.Equal(t, want, got)
}

// flagsOf returns the help texts of a command's own flags by name, limited to a group unless it is
// empty.
func flagsOf(t *testing.T, path, group string) map[string]string {
	t.Helper()
	flags := map[string]string{}
	for _, n := range model(t).Leaves(false) {
		for _, f := range n.Flags {
			if n.Path() == path && (group == "" || f.Group != nil && f.Group.Key == group) {
				flags[f.Name] = f.Help
			}
		}
	}
	require.NotEmpty(t, flags, path)
	return flags
}

func TestActions_HaveWaitAndFiltersOfTheirList(t *testing.T) {
	t.Parallel()
	for list, actions := range map[string][]string{
		"saga list": {"saga retry", "saga cancel", "saga skip", "saga record rejected", "saga undo-held", "replay"},
		"dlq list":  {"dlq retry", "dlq dismiss"},
	} {
		for _, action := range actions {
			require.Equal(t, flagsOf(t, list, "Filters"), flagsOf(t, action, "Filters"), action)
			require.Contains(t, flagsOf(t, action, ""), "wait", action)
		}
	}
}

func TestHelp_ShowsConnectionAndGlobalFlagsLast(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	status, stdout, stderr := ebb(t, "saga", "retry", "--help")
	require.Equal(t, exitOK, status, stderr)
	require.Regexp(t, `(?s)\nFlags:.*--wait.*\nFilters:.*--since.*\nConnection flags:.*--dsn.*\nGlobal flags:.*--json`, stdout)
	require.NotContains(t, stdout, "--brokers")
	require.NotContains(t, stdout, "--registry")
}

func TestHelp_OfEachActionFitsOnOneScreen(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const screen = 50 // lines of 80 columns
	filters := regexp.MustCompile(`(?s)\nFilters:.*?\n\n`)
	for _, n := range model(t).Leaves(false) {
		if !strings.HasPrefix(n.Path(), "saga ") || n.Name == "cancel" { // cancel also explains which aggregates it selects
			continue
		}
		status, stdout, stderr := ebb(t, append(strings.Fields(n.Path()), "--help")...)
		require.Equal(t, exitOK, status, stderr)
		limit := screen
		if n.Name == "manual" {
			limit += 8 // for how it differs from happened
		}
		require.LessOrEqual(t, strings.Count(filters.ReplaceAllString(stdout, "\n"), "\n"), limit, n.Path())
	}
}

func TestCommands_RejectOptionsThatDoNotApply(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for command, want := range map[string]string{
		"saga retry 1 --dry-run --wait":                            "can't be used together",
		"saga retry --step rejected --dry-run":                     "does not apply to steps that are rejected",
		"saga cancel --destination crm --dry-run":                  "add a step filter",
		"saga keep 1 --status needs-action --dry-run":              "unknown flag --status",
		"saga undo 1 crm --dry-run":                                "unexpected argument crm",
		"saga undo-held --dry-run":                                 "requires a destination",
		"saga undo-held --destination crm --step parked --dry-run": "only to steps that are on hold",
		"saga skip 1 crm --without-response --dry-run":             "unknown flag --without-response",
		"saga record manual 1 crm --dry-run":                       "--reference",
		"saga send-now 1 crm undo --dry-run":                       "an undo has no delay",
		"saga answer --dry-run":                                    "name the sheet",
		"replay crm --error timeout --dry-run":                     "does not support",
		"replay crm --destination mail --since 1h --dry-run":       "first argument",
		"dlq list --groups --after 7":                              "can't be used together",
		"operation list --limit 0":                                 "between 1 and 1000",
	} {
		status, _, stderr := ebb(t, append(strings.Fields(command), "--dsn", "postgres://"+unreachableAddr)...)
		require.Equal(t, exitUsage, status, "%s: %s", command, stderr)
		require.Contains(t, stderr, want, command)
	}
}
