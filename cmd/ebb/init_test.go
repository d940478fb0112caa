package main

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/deploy"
)

func TestInit_UpgradesTheDeploymentFiles(t *testing.T) {
	const script = "deploy/compose/deploy"
	t.Chdir(t.TempDir())
	requireExit(t, exitOK, "init", ".", "--separate")
	require.NoError(t, os.Remove(script))
	require.NoError(t, os.WriteFile(deploy.ComposeFile, []byte("services: { apply: { command: [apply, --watch] } }\n"), 0o600))
	require.NoError(t, os.WriteFile("docker-compose.yml", []byte("# edited\ninclude: ["+deploy.ComposeFile+"]\n"), 0o600))

	stdout, _ := requireExit(t, exitOK, "init", ".")
	require.Contains(t, stdout, "kept "+deploy.ComposeFile)
	require.Contains(t, stdout, "next: to upgrade, delete the kept files in deploy/")
	info, err := os.Stat(script)
	require.NoError(t, err)
	require.EqualValues(t, 0o755, info.Mode().Perm())

	require.NoError(t, os.Remove(deploy.ComposeFile))
	stdout, _ = requireExit(t, exitOK, "init", ".")
	require.NotContains(t, stdout, "to upgrade")
	requireFileContains(t, "docker-compose.yml", "# edited")
	stack, err := os.ReadFile(deploy.ComposeFile)
	require.NoError(t, err)
	require.NotContains(t, string(stack), "--watch")
}

func TestInit_AsksForTheCloneThatTheImageNeeds(t *testing.T) {
	enterWorkspace(t)
	stdout, _ := requireExit(t, exitOK, "init", "shop")
	require.Contains(t, stdout, "first run `ebb init . --clone DIR`")
	require.NoFileExists(t, "shop/handlers/go.mod")

	requireExit(t, exitOK, "init", "shop", "--clone", "my ebb")
	requireFileContains(t, "shop/handlers/go.mod", `=> "../../my ebb"`)
	stdout, _ = requireExit(t, exitOK, "init", "shop")
	require.NotContains(t, stdout, "--clone")
}

func TestInit_ScriptExplainsAMissingClone(t *testing.T) {
	enterWorkspace(t)
	requireExit(t, exitOK, "init", "shop", "--clone", "my ebb")
	require.NoError(t, os.Mkdir("deeper", 0o755))
	require.NoError(t, os.Rename("shop", "deeper/shop"))

	out, err := exec.CommandContext(t.Context(), "deeper/shop/"+deploy.Script).CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "handlers/go.mod expects a clone of Ebb at ../../my ebb,")
	require.Contains(t, string(out), `correct the path in the "replace" line`)
}
