package project

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/deploy"
)

func readText(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(text)
}

// initProject does what `ebb init` does without flags.
func initProject(t *testing.T, dir string) Initialized {
	t.Helper()
	return initWith(t, dir, Layout{})
}

func initWith(t *testing.T, dir string, requested Layout) Initialized {
	t.Helper()
	layout, err := ChooseLayout(dir, requested)
	require.NoError(t, err)
	result, err := Init(dir, InitOptions{Layout: layout, Module: Module{Version: "v0.3.0"}, Image: LocalImage})
	require.NoError(t, err)
	return result
}

func TestInit_WritesOnlyMissingFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	initProject(t, dir)
	settings := readText(t, dir, ".env")
	edited := filepath.Join(dir, "docker-compose.yml")
	deleted := filepath.Join(dir, "Dockerfile")
	require.NoError(t, os.WriteFile(edited, []byte("edited"), 0o600))
	require.NoError(t, os.Remove(deleted))

	require.Equal(t, Initialized{Written: []string{deleted}, Kept: []string{edited}}, initProject(t, dir))
	require.Equal(t, "edited", readText(t, edited))
	require.Equal(t, settings, readText(t, dir, ".env"), "new passwords would lock the services out")
}

func TestInit_DeploysNoSample(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, path := range initWith(t, dir, Layout{Chart: true}).Written {
		if !strings.HasSuffix(path, ".json") {
			require.NotRegexp(t, `(?i)simulator|sample|\bdemo\b|orders_cdc`, readText(t, path), path)
		}
	}
}

func TestInit_SetsImageOfChart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, err := Init(dir, InitOptions{Layout: Layout{Chart: true}, Image: "registry.example:5000/ebb:0.3"})
	require.NoError(t, err)
	require.Contains(t, readText(t, dir, "values.production.yaml"), `image: "registry.example:5000/ebb:0.3"`)
}

// A project uses the defaults in the Compose file, and the repository's tests use its .env.
func TestInit_SetsEveryComposeVariable(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	initWith(t, dir, Layout{Separate: true})
	for _, m := range regexp.MustCompile(`\$\{(\w+)(?::-([^}]+))?\}`).FindAllStringSubmatch(readText(t, dir, deploy.ComposeFile), -1) {
		switch {
		case m[1] == "COMPOSE_PROJECT_NAME": // Compose sets it
		case strings.Contains(m[2], "${"): // the default follows another variable
		case m[2] == "":
			require.Contains(t, readText(t, dir, ".env"), "\n"+m[1]+"=")
		default:
			require.Contains(t, readText(t, "../../../.env"), "\n"+m[1]+"="+m[2]+"\n")
		}
	}
}

// Git does not keep the permissions of a directory, so a clone's secrets/ is open until Init runs in it.
func TestInit_ClosesSecretsToOtherUsers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	secrets := filepath.Join(dir, secretsDir)
	for _, project := range []string{"new", "cloned"} {
		initProject(t, dir)
		info, err := os.Stat(secrets)
		require.NoError(t, err)
		require.Zero(t, info.Mode().Perm()&0o027, "%s project: secrets/ has mode %s", project, info.Mode())
		require.NoError(t, os.Chmod(secrets, 0o777))
	}
}
