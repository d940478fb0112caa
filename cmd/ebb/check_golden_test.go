package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// caseDir returns a directory that contains only the test case at path. A single-file case is
// copied to a temporary directory.
func caseDir(t *testing.T, path string) string {
	t.Helper()
	if filepath.Ext(path) != ".yaml" {
		return path
	}
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, filepath.Base(path)), text, 0o600))
	return dir
}

// TestCheck_GoldenFiles runs the test cases of package config. An invalid file must produce a
// position, a message, a suggestion and a nonzero exit code.
func TestCheck_GoldenFiles(t *testing.T) {
	testkit.Slow(t)
	t.Setenv("EBB_ENCRYPTION_KEY", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=")
	const cases = "../../internal/destinations/config/testdata/"
	golden, err := filepath.Glob(cases + "broken/*.golden")
	require.NoError(t, err)
	require.GreaterOrEqual(t, len(golden), 30)
	for _, path := range golden {
		name := strings.TrimSuffix(filepath.Base(path), ".golden")
		if _, err := os.Stat(cases + "broken/" + name); err != nil {
			name += ".yaml"
		}
		want, err := os.ReadFile(path)
		require.NoError(t, err)
		status, _, stderr := ebb(t, "check", caseDir(t, cases+"broken/"+name))
		require.Equal(t, exitUsage, status, name)
		require.Contains(t, strings.ReplaceAll(stderr, "../../internal/destinations/config/", ""), strings.TrimSpace(string(want)), name)

		status, stdout, stderr := ebb(t, "check", caseDir(t, cases+"fixed/"+name))
		require.Equal(t, exitOK, status, "%s: %s", name, stderr)
		require.Contains(t, stdout, ": ok, on ", name)
	}
}

func TestCheck_WarnsOfRedactWithoutKey(t *testing.T) {
	testkit.Slow(t)
	t.Setenv("EBB_ENCRYPTION_KEY", "")
	dir := caseDir(t, "../../internal/destinations/config/testdata/fixed/62-empty-redact.yaml")
	status, stdout, _ := ebb(t, "check", dir)
	require.Equal(t, exitOK, status, "`ebb apply` refuses the file, but a check needs no secrets")
	require.Contains(t, stdout, ".yaml:5:1: redact requires an encryption key")
	t.Setenv("EBB_ENCRYPTION_KEY", "canary")
	status, _, stderr := ebb(t, "check", dir)
	require.Equal(t, exitUsage, status)
	require.Contains(t, stderr, "key 1 must be 32 bytes in base64")
	require.NotContains(t, stderr, "canary")
}

// A destination that subscribes to an event type that is never published would never be called.
func TestCheck_WarnsOnUnknownEventType(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	const result = "result: [{ succeeded: status == 200 }]\n"
	misspelled := "destination: x\non: OrderCreate\nbase_url: http://h\nidempotent: true\nrequest: { url: /a }\nundo: none\n" + result
	require.NoError(t, os.WriteFile(filepath.Join(dir, "x.yaml"), []byte(misspelled), 0o600))
	status, _, stderr := ebb(t, "check", dir)
	require.Equal(t, exitUsage, status, "`ebb up` rejects it")
	require.Contains(t, stderr, "no destination subscribes to a create event: OrderCreated")
	text := "destination: y\non: OrderCreated\nbase_url: http://h\nidempotent: true\nrequest: { url: /a }\nundo: none\n" + result
	require.NoError(t, os.WriteFile(filepath.Join(dir, "y.yaml"), []byte(text), 0o600))
	status, _, stderr = ebb(t, "check", dir)
	require.Equal(t, exitUsage, status)
	require.Regexp(t, `x.yaml:2:1: .* needs unique_by for OrderCreate, .*did you mean "OrderCreated"`, stderr)

	require.NoError(t, os.WriteFile(filepath.Join(dir, "x.yaml"), []byte(misspelled+"on_rejected: ignore\n"), 0o600))
	status, _, stderr = ebb(t, "check", dir)
	require.Equal(t, exitUsage, status, "the notice would never be sent")
	require.Contains(t, stderr, `x.yaml:2:1: unknown event type "OrderCreate" (did you mean "OrderCreated"?`)
}
