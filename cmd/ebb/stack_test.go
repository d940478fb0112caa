package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNeedsInstallation_SelectsCommandsWithoutAnInstallation(t *testing.T) {
	t.Chdir(t.TempDir())
	unsetenv(t, "EBB_DATA")
	for line, want := range map[string]bool{
		"status":                                true,
		"source add outbox --database-env X":    true,
		"admin connector restart --source x":    true,
		"recover --connect=":                    true,
		"saga list --ids not-read-here":         true,
		"status --dsn postgres://elsewhere":     false,
		"status --data .ebb":                    false,
		"recover --connect http://127.0.0.1:80": false,
		"status --help":                         false,
		"status --unknown":                      false,
		"check":                                 false,
		"init .":                                false,
		"up":                                    false,
		"run consumer":                          false,
	} {
		command, _ := parseQuietly(strings.Fields(line))
		require.Equal(t, want, command != nil && needsInstallation(command), line)
	}

	t.Setenv("EBB_BY", "ada")
	t.Setenv("EBB_JSON", "true")
	command, parsed := parseQuietly([]string{"status"})
	require.ElementsMatch(t, []string{"EBB_BY=ada", "EBB_JSON=true"}, stackVariables(command, parsed.By))

	t.Setenv("EBB_DSN", "postgres://elsewhere")
	command, _ = parseQuietly([]string{"status"})
	require.False(t, needsInstallation(command))
}

func unsetenv(t *testing.T, name string) {
	t.Helper()
	t.Setenv(name, "") // restores the value afterward
	require.NoError(t, os.Unsetenv(name))
}

func TestExecInStack_RejectsDefaultDirectoriesBelowTheRoot(t *testing.T) {
	unsetenv(t, "EBB_SOURCES")
	unsetenv(t, "EBB_DESTINATIONS")
	root := t.TempDir()
	status, _, stderr := ebb(t, "init", root)
	require.Zero(t, status, stderr)
	t.Chdir(filepath.Join(root, "consumers"))
	for line, rejected := range map[string]bool{
		"apply":                              true,
		"apply --dry-run --dsn x":            true,
		"source add --topic t":               true,
		"source add outbox":                  true,
		"destination add stripe":             true,
		"apply --sources ../sources --dsn x": false,
		"destination add":                    false,
		"check payments.yaml":                false,
	} {
		err := execInStack(t.Context(), strings.Fields(line))
		if rejected {
			require.ErrorContains(t, err, "run this command in "+root, line)
		} else {
			require.NoError(t, err, line)
		}
	}
}
