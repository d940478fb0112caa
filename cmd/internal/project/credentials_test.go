package project

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCredentials_AreGeneratedOnceForEachProject(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	other := t.TempDir()
	initProject(t, dir)
	initProject(t, other)
	for _, name := range []string{settingsFile, TokenFile} {
		require.NotEqual(t, readText(t, dir, name), readText(t, other, name))
		info, err := os.Stat(filepath.Join(dir, name))
		require.NoError(t, err)
		require.Zero(t, info.Mode().Perm()&0o077, name)
	}
	token := strings.TrimSpace(readText(t, dir, TokenFile))
	require.GreaterOrEqual(t, len(token), 32, "the console refuses a shorter token")
	require.Contains(t, readText(t, dir, usersFile), fmt.Sprintf("%x", sha256.Sum256([]byte(token))))

	// A team that has replaced the generated user must not get it back.
	require.NoError(t, os.Remove(filepath.Join(dir, TokenFile)))
	require.NoError(t, os.WriteFile(filepath.Join(dir, usersFile), []byte("users: []"), 0o600))
	require.Empty(t, initProject(t, dir).Written)
}

func TestCredentials_OnlyANewProjectGetsAnEventFormat(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	initProject(t, dir)
	require.Contains(t, readText(t, dir, settingsFile), "\nEBB_EVENT_FORMAT=json\n")

	for _, earlier := range []string{"sources/order.yaml", ".ebb/run.json"} {
		dir := t.TempDir()
		writeForeign(t, dir, earlier)
		initProject(t, dir)
		require.NotContains(t, readText(t, dir, settingsFile), "EBB_EVENT_FORMAT")
	}
}
