package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/cmd/internal/dev"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { harness.Main(m) }

// ebb runs a command in-process. It fails the test if the command takes over a minute, because its
// exit code could then be mistaken for an expected failure.
func ebb(t *testing.T, args ...string) (status int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	ctx := testkit.Context(t)
	status = run(ctx, args, &out, &errs)
	assert.NoError(t, ctx.Err(), "ebb %v did not return", args)
	checkTextForPeople(t, args, out.String()+errs.String())
	return status, out.String(), errs.String()
}

func TestCLI_UsageErrorHints(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	bad := filepath.Join(dir, "bad")
	require.NoError(t, os.Mkdir(bad, 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(bad, "x.yaml"), []byte("destination: x\nurll: y\n"), 0o600))
	for name, tc := range map[string]struct {
		args []string
		want string
	}{
		"unknown command":           {[]string{"upp"}, "see `ebb --help`"},
		"missing path":              {[]string{"check", filepath.Join(dir, "none")}, "no such file"},
		"server flag without watch": {[]string{"apply", "--ops", "127.0.0.1:0"}, "--ops requires --watch"},
		"unknown flag":              {[]string{"up", "--demoo", "3"}, "--demoo"},
		"exit without demo":         {[]string{"up", "--exit"}, "--exit requires --demo N"},
		"bad destination file":      {[]string{"check", bad}, "x.yaml:2:1"},
		"missing address":           {[]string{"admin", "migrate", "--data", dir}, "set EBB_DSN"},
		"unknown log level":         {[]string{"saga", "list", "--log-level", "loud"}, "log-level"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			status, _, stderr := ebb(t, tc.args...)
			require.Equal(t, exitUsage, status, stderr)
			require.Contains(t, stderr, tc.want)
		})
	}
}

func TestBundledFiles_MatchDirectory(t *testing.T) {
	t.Parallel()
	bundled := dev.BundledFiles(apply.DestinationDir)
	require.Len(t, bundled, 5)
	dir := harness.ShippedDestinations(t)
	for _, file := range bundled {
		require.Equal(t, yamlfile.Read(filepath.Join(dir, filepath.Base(file.Path))).Data, file.Data)
	}
}

func TestHelpAndVersion(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	status, stdout, _ := ebb(t, "--help")
	require.Equal(t, exitOK, status)
	require.Contains(t, stdout, "up")
	for _, args := range [][]string{nil, {"help"}} {
		status, same, stderr := ebb(t, args...)
		require.Equal(t, exitOK, status, stderr)
		require.Equal(t, stdout, same, "%v", args)
	}
	status, stdout, _ = ebb(t, "help", "saga", "list")
	require.Equal(t, exitOK, status)
	require.Contains(t, stdout, "--state")
	status, stdout, _ = ebb(t, "--version")
	require.Equal(t, exitOK, status)
	require.Contains(t, stdout, "ebb ")
}
