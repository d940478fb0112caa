package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestReadme_OwnService runs the README's commands in a shell, outside the repository.
func TestReadme_OwnService(t *testing.T) {
	t.Parallel()
	readme, err := os.ReadFile("../../README.md")
	require.NoError(t, err)
	blocks := regexp.MustCompile("(?s)## Bring your own service.*?```sh\n(.*?)```.*?```sh\n(.*?)```").FindStringSubmatch(string(readme))
	require.NotNil(t, blocks)
	require.LessOrEqual(t, strings.Count(blocks[1]+blocks[2], "\n"), 5)

	server, dir, bin := startEmptyServer(t), testkit.ServerDir(t), t.TempDir()
	server.exec(`CREATE TABLE outbox (id bigserial PRIMARY KEY, aggregate_type text, aggregate_id text, event_type text, event_data jsonb,
		created_at timestamptz DEFAULT now())`)
	require.NoError(t, os.Symlink(harness.Build(t), filepath.Join(bin, "ebb")))
	shell := func(dir, script string) *exec.Cmd {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "EBB_HTTP=127.0.0.1:0")
		return cmd
	}
	script := regexp.MustCompile(`postgres://\S+`).ReplaceAllLiteralString(blocks[1], "'"+server.DSN()+"'")
	up := shell(dir, strings.Replace(script, "ebb up", "exec ebb up --simulator-http 127.0.0.1:0", 1))
	up.Stdout = t.Output()
	up.Stderr = up.Stdout
	require.NoError(t, up.Start())
	t.Cleanup(func() {
		_ = up.Process.Signal(syscall.SIGTERM)
		require.NoError(t, up.Wait())
	})
	await := func(script, pattern string) {
		testkit.Eventually(t, func() (bool, string) {
			out, _ := shell(dir, "cd shop\n"+script).CombinedOutput()
			return regexp.MustCompile(pattern).Match(out), string(out)
		})
	}
	await("ebb status", "no problems found")
	server.exec(`INSERT INTO outbox (aggregate_type, aggregate_id, event_type, event_data) VALUES ('booking', 'bk-1', 'booking.placed', '{}')`)
	await(blocks[2], `booking/bk-1 .*COMPLETED`)
}
