package docs

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// sectionScript returns the first shell block under a second-level heading.
func sectionScript(t *testing.T, page, heading string) string {
	t.Helper()
	return sectionScripts(t, page, heading)[0]
}

// sectionScripts returns the shell blocks under a second-level heading, of which there must be at least one.
func sectionScripts(t *testing.T, page, heading string) (scripts []string) {
	t.Helper()
	_, section, _ := strings.Cut(read(t, page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		scripts = append(scripts, block[1])
	}
	require.NotEmpty(t, scripts, "%s has no commands under %q", page, heading)
	return scripts
}

func TestDeployGuide_PermissionsAdmitOnlyContainers(t *testing.T) {
	t.Parallel()
	script := strings.Join(sectionScripts(t, "docs/guides/deploy.md", "Set file permissions"), "")
	requireContains(t, "Dockerfile", read(t, "Dockerfile"), "\nUSER 65532:65532\n")
	require.Contains(t, script, "sudo chgrp -R 65532 secrets")

	// Start with modes that are wrong in both directions. Changing to our own group needs no sudo.
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", `umask 077; mkdir secrets consumers sources
		touch consumers/a.yaml sources/a.yaml; umask 022; touch secrets/destinations.env secrets/payments-key
		`+strings.NewReplacer("sudo ", "", "65532", strconv.Itoa(os.Getgid())).Replace(script))
	cmd.Dir = t.TempDir()
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	for name, want := range map[string]fs.FileMode{
		"secrets": 0o750, "secrets/destinations.env": 0o640, "secrets/payments-key": 0o640,
		"consumers": 0o755, "consumers/a.yaml": 0o644, "sources": 0o755, "sources/a.yaml": 0o644,
	} {
		info, err := os.Stat(filepath.Join(cmd.Dir, name))
		require.NoError(t, err)
		require.Equal(t, want, info.Mode().Perm(), name)
	}
}

// The compose tests start their stacks with COMPOSE_FILE and these commands.
func TestDeployGuide_ComposeCommandsAreTested(t *testing.T) {
	t.Parallel()
	const page, dir = "docs/guides/deploy.md", "test/contract/compose"
	var tests string
	for _, file := range []string{"stack_test.go", "compose_test.go", "deploy_test.go", "overrides_test.go"} {
		tests += read(t, dir+"/"+file)
	}
	for line := range strings.Lines(sectionScript(t, page, "Enable TLS") + sectionScript(t, page, "Add replicas")) {
		line = strings.TrimPrefix(strings.TrimSpace(line), "export COMPOSE_FILE=docker-compose.yml:")
		requireContains(t, dir, tests, strconv.Quote(line))
	}
}

func TestAccessGuide_PrintsTokenAndItsHash(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	out, err := exec.CommandContext(t.Context(), "sh", "-ec", sectionScript(t, "docs/guides/security.md", "Create a token")).Output()
	require.NoError(t, err)
	values := regexp.MustCompile(`[0-9a-f]{64}`).FindAllString(string(out), -1)
	require.Len(t, values, 2)
	require.Equal(t, fmt.Sprintf("%x", sha256.Sum256([]byte(values[0]))), values[1])
}

func TestAccessGuide_CreatesSessionKey(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	script := sectionScript(t, "docs/guides/security.md", "Use OpenID Connect")
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script+"cat session-key")
	cmd.Dir = t.TempDir()
	key, err := cmd.Output()
	require.NoError(t, err)
	require.Regexp(t, `^[0-9a-f]{64}\n$`, string(key))
}
