package deploy_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// runScript runs the deployment script with a docker command that fails if its arguments contain failOn. It returns
// the script's output, and the arguments of each docker command on a line.
func runScript(t *testing.T, failOn string, env ...string) (output, commands string) {
	t.Helper()
	const docker = `#!/usr/bin/env bash
echo "$*" >>"$COMMANDS"
[[ $* != *"$FAIL_ON"* ]]
`
	dir := t.TempDir()
	log := filepath.Join(dir, "commands")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "docker"), []byte(docker), 0o700)) //nolint:gosec // it must be executable
	script := exec.CommandContext(t.Context(), "bash", "compose/deploy")
	script.Env = append([]string{"PATH=" + dir + ":" + os.Getenv("PATH"), "COMMANDS=" + log, "FAIL_ON=" + failOn}, env...)
	out, err := script.CombinedOutput()
	require.Error(t, err, string(out))
	logged, err := os.ReadFile(log)
	require.NoError(t, err)
	return string(out), string(logged)
}

func TestDeploy_RetryKeepsTheComposeFiles(t *testing.T) {
	output, _ := runScript(t, "build", "COMPOSE_FILE=docker-compose.yml:my files.yml")
	require.Contains(t, output, `then run: COMPOSE_FILE=docker-compose.yml:my\ files.yml deploy/compose/deploy`)
	output, _ = runScript(t, "build")
	require.Contains(t, output, "then run: deploy/compose/deploy")
}

func TestDeploy_StopsAWatcherBetweenTheCheckAndTheJob(t *testing.T) {
	_, commands := runScript(t, "apply apply")
	require.Regexp(t, `(?s)check --deployment=sources.* stop apply.* apply apply `, commands)
}
