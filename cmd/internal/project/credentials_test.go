package project

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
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
	for _, name := range []string{SettingsFile, TokenFile} {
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

func TestCredentials_ChooseJSONUnlessADatabaseMayHaveAvro(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		existing string
		layout   Layout
		want     bool
	}{
		{existing: "README.md", want: true},
		{existing: "README.md", layout: Layout{Separate: true}, want: true},
		{existing: "sources/order.yaml", want: true}, // a clone, whose Compose file chooses JSON
		{existing: "sources/order.yaml", layout: Layout{Separate: true}},
		{existing: ".ebb/run.json"},
	} {
		dir := t.TempDir()
		writeForeign(t, dir, test.existing)
		_, err := Init(dir, InitOptions{Layout: test.layout})
		require.NoError(t, err)
		require.Equal(t, test.want, strings.Contains(readText(t, dir, SettingsFile), "\nEBB_EVENT_FORMAT=json\n"), test)
	}
}

func TestCredentials_WarnOfAnotherApplicationsSettings(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeForeign(t, dir, "sources/order.yaml")
	writeForeign(t, dir, SettingsFile)
	require.Contains(t, strings.Join(initProject(t, dir).Warnings, "\n"), "lacks the passwords")
}

// A team that deploys to a platform has no use for the Compose files.
func TestChooseLayout_RecognizesProgramByItsDockerfile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	initProject(t, dir)
	require.NoError(t, os.Remove(filepath.Join(dir, composeFile)))
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "deploy")))
	withoutComments := regexp.MustCompile(`(?m)^#.*$`).ReplaceAllString(readText(t, dir, "Dockerfile"), "")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte(withoutComments), 0o600))
	layout, err := ChooseLayout(dir, Layout{})
	require.NoError(t, err)
	require.Zero(t, layout)
}

func readStackName(t *testing.T, dir string) string {
	t.Helper()
	match := regexp.MustCompile(`(?m)^COMPOSE_PROJECT_NAME=(.*)$`).FindStringSubmatch(readText(t, dir, SettingsFile))
	require.NotNil(t, match)
	return match[1]
}

func TestSettings_GiveEachProjectItsOwnStack(t *testing.T) {
	t.Parallel()
	for name, prefix := range map[string]string{"ebb": "ebb", "магазин": "ebb", "_My Shop.v2_": "my-shop-v2", "$a#b": "a-b"} {
		first := filepath.Join(t.TempDir(), name)
		second := filepath.Join(t.TempDir(), name)
		initProject(t, first)
		initWith(t, second, Layout{Separate: true})
		require.Regexp(t, "^"+prefix+"-[a-z0-9]{8}$", readStackName(t, first))
		require.NotEqual(t, readStackName(t, first), readStackName(t, second))
	}
}

func TestSettings_GiveACloneItsOwnStack(t *testing.T) {
	t.Parallel()
	const warning = "a new, empty installation"
	dir := t.TempDir()
	require.NotRegexp(t, warning, initProject(t, dir).Warnings)
	original := readStackName(t, dir)
	require.NoError(t, os.Remove(filepath.Join(dir, SettingsFile)))
	require.Regexp(t, warning, initProject(t, dir).Warnings)
	require.NotEqual(t, original, readStackName(t, dir))
}

// The volumes of a project without a name in its settings are named after its directory.
func TestSettings_KeepTheStackOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	const settings = "EBB_DB_PASSWORD=earlier\n"
	dir := t.TempDir()
	initProject(t, dir)
	require.NoError(t, os.WriteFile(filepath.Join(dir, SettingsFile), []byte(settings), 0o600))
	initProject(t, dir)
	require.Equal(t, settings, readText(t, dir, SettingsFile))
}
