package harness

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// WriteDestinations writes destination files to a new directory and returns its path. The keys of
// files are file names or destination names.
func WriteDestinations(t testing.TB, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	RewriteDestinations(t, dir, files)
	return dir
}

// RewriteDestinations replaces all destination files in dir.
func RewriteDestinations(t testing.TB, dir string, files map[string]string) {
	t.Helper()
	old, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	require.NoError(t, err)
	for _, path := range old {
		require.NoError(t, os.Remove(path))
	}
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, strings.TrimSuffix(name, ".yaml")+".yaml"), []byte(text), 0o644))
	}
}

// RemoveLookup edits a destination's file in dir so that an unmatched response parks its step at
// once, instead of after the lookup's consistency delay.
func RemoveLookup(t testing.TB, dir, destination string) {
	t.Helper()
	path := filepath.Join(dir, destination+".yaml")
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	lookup := regexp.MustCompile(`(?m)^lookup:\n( .*\n)+`)
	require.NoError(t, os.WriteFile(path, lookup.ReplaceAll(text, nil), 0o644))
}
