package pgserver

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// fakeInstall creates a directory with a fake postgres that prints version. The test must not be
// parallel: a process that another test forks inherits the script while it is open for writing, and
// running it then fails with ETXTBSY. See https://go.dev/issue/22315.
func fakeInstall(t *testing.T, version string) string {
	t.Helper()
	dir := t.TempDir()
	script := "#!/bin/sh\necho '" + version + "'\n"
	for _, name := range []string{"postgres", "initdb"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(script), 0o700))
	}
	return dir
}

func TestFind(t *testing.T) {
	tests := map[string]struct {
		version string
		major   int
		want    int    // expected major version, or 0 for none
		looked  string // expected substring of the rejection reason
	}{
		"Debian":            {version: "postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)", want: 15},
		"beta":              {version: "postgres (PostgreSQL) 19beta2", want: 19},
		"too old":           {version: "postgres (PostgreSQL) 13.9", looked: "older than 14"},
		"wrong version":     {version: "postgres (PostgreSQL) 16.1", major: 15, looked: "version 16"},
		"matching version":  {version: "postgres (PostgreSQL) 16.1", major: 16, want: 16},
		"unexpected output": {version: "hello", looked: `"hello"`},
		"another product":   {version: "postgres (EnterpriseThing) 15", looked: "EnterpriseThing"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			inst, missing := find(context.Background(), []string{fakeInstall(t, test.version)}, test.major)
			if test.want != 0 {
				require.Nil(t, missing)
				require.Equal(t, test.want, inst.major)
				return
			}
			require.NotNil(t, missing)
			require.Len(t, missing.Searched, 1)
			require.Contains(t, missing.Searched[0], test.looked)
			require.Contains(t, missing.Error(), "--postgres DSN")
			require.NotContains(t, missing.Error(), "\n", "the error must be a single line")
		})
	}
}

func TestDataDir_AvoidsInaccessiblePaths(t *testing.T) {
	t.Parallel()
	closed := t.TempDir()
	require.NoError(t, os.Chmod(closed, 0o700))
	other := account{dropPrivileges: true, uid: 54321, gid: 54321, name: "other"}
	requested := filepath.Join(closed, "clone", ".ebb", "postgres")
	got, leftover := other.dataDir(requested)
	require.Equal(t, systemState, filepath.Dir(got))
	require.True(t, leftover, "a nonexistent directory has no associated state")
	again, _ := other.dataDir(requested)
	require.Equal(t, got, again)
	elsewhere, _ := other.dataDir(requested + "2")
	require.NotEqual(t, got, elsewhere)
	require.NoError(t, directory{path: got}.linkFrom(requested))
	moved := filepath.Join(closed, "moved")
	require.NoError(t, os.Rename(filepath.Join(closed, "clone"), moved))
	again, leftover = other.dataDir(filepath.Join(moved, ".ebb", "postgres"))
	require.Equal(t, got, again, "the link survives a move")
	require.False(t, leftover)
	path, _ := other.dataDir("/nowhere/yet")
	require.Equal(t, "/nowhere/yet", path, "directories yet to be created are accessible")
	path, _ = account{uid: 54321}.dataDir(requested)
	require.Equal(t, requested, path, "without a user switch, the requested directory is used")
}

func TestConfigure_QuotesSettings(t *testing.T) {
	t.Parallel()
	f := directory{path: t.TempDir()}
	require.NoError(t, os.Mkdir(f.pgdata(), 0o700))
	require.NoError(t, f.configure(Config{Settings: map[string]string{"log_line_prefix": `it's \ here`}}, 5432))
	text, err := os.ReadFile(filepath.Join(f.pgdata(), "postgresql.conf"))
	require.NoError(t, err)
	require.Contains(t, string(text), `log_line_prefix = 'it''s \\ here'`)
	require.Contains(t, string(text), "wal_level = 'logical'")
}
