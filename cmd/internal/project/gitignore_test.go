package project

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// addToGit returns the files that `git add --all` would commit in dir.
func addToGit(t *testing.T, dir string) []string {
	t.Helper()
	git := exec.CommandContext(t.Context(), "sh", "-ec", "git init --quiet; git -c core.excludesFile= add --all; git ls-files")
	git.Dir = dir
	out, err := git.Output()
	require.NoError(t, err)
	return strings.Fields(string(out))
}

func TestGitignore_KeepsSecretsOutOfGit(t *testing.T) {
	t.Parallel()
	for name, existing := range map[string]string{
		"empty":               "",
		"no final newline":    "*.log",
		"Windows":             "\ufeff*.log\r\n.ebb/\r\n",
		"earlier release":     ".ebb/\n.env\n",
		"comment":             "# .env*\n",
		"indented":            "  .env*\n",
		"exception":           ".ebb/\n.env*\n!.env\n",
		"exception by a glob": ".ebb/\n.env*\n!/.*\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			path := filepath.Join(dir, gitignoreFile)
			require.NoError(t, os.WriteFile(path, []byte(existing), 0o600))
			require.Equal(t, []string{path}, initProject(t, dir).Extended)
			require.True(t, strings.HasPrefix(readText(t, path), existing+"\n"), "the user's patterns must stay")
			require.Empty(t, initProject(t, dir).Extended)

			writeForeign(t, dir, ".env.bak", ".env~", ".env-old", ".ebb/run.json")
			tracked := addToGit(t, dir)
			require.Contains(t, tracked, composeFile)
			require.NotRegexp(t, `\.env|\.ebb|admin-token`, tracked)
		})
	}
}

func TestGitignore_KeepsAnExceptionForAnotherFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, gitignoreFile), []byte(".ebb/\r\n.env*\r\n!.env.example\r\n"), 0o600))
	writeForeign(t, dir, ".env.example")
	require.Empty(t, initProject(t, dir).Extended)
	require.Contains(t, addToGit(t, dir), ".env.example")
}

func TestGitignore_OverridesNoExceptionAndKeepsEnvrc(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const existing = ".env\n!.env.example\n!.env.local\n*.local\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, gitignoreFile), []byte(existing), 0o600))
	writeForeign(t, dir, ".env.example", ".envrc", ".env.local", ".env.bak")
	require.NotEmpty(t, initProject(t, dir).Extended)
	require.Empty(t, initProject(t, dir).Extended)
	tracked := addToGit(t, dir)
	require.Subset(t, tracked, []string{".env.example", ".envrc"})
	require.NotContains(t, tracked, ".env.local")
	require.NotContains(t, tracked, ".env.bak")
}

func TestGitignore_CoversAnExistingSecretsDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeForeign(t, dir, "sources/order.yaml", "secrets/.gitignore", "secrets/sources.env")
	initProject(t, dir)
	require.NotRegexp(t, `\.env|admin-token|users\.yaml`, addToGit(t, dir))
}
