//go:build compose

package compose

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/client"
	"github.com/stretchr/testify/require"
	"github.com/testcontainers/testcontainers-go"
	tcexec "github.com/testcontainers/testcontainers-go/exec"
)

const (
	root = "../../.."
	// commandTimeout allows for an image build with a cold cache.
	commandTimeout = 15 * time.Minute
)

// stack is a compose project. Its methods take a *testing.T so that subtests can share it.
type stack struct {
	project string
	env     []string
	docker  *testcontainers.DockerProvider
}

// startStack starts docker-compose.yml with the given override files and waits until it is healthy.
// The stack and its volumes are removed when the test finishes.
func startStack(t *testing.T, overrides ...string) *stack {
	t.Helper()
	docker, err := testcontainers.NewDockerProvider()
	require.NoError(t, err)
	t.Cleanup(func() { _ = docker.Close() })

	s := &stack{project: "ebb-test-" + strings.ToLower(rand.Text()[:8]), env: os.Environ(), docker: docker}
	image := os.Getenv("EBB_TEST_IMAGE")
	files := strings.Join(append([]string{"docker-compose.yml"}, overrides...), ":")
	s.setenv("MAKEFLAGS", "") // do not inherit variables from the make that runs the tests
	s.setenv("COMPOSE_PROJECT_NAME", s.project)
	s.setenv("COMPOSE_FILE", files)
	s.setenv("EBB_IMAGE", cmp.Or(image, "ebb:test"))
	for _, name := range strings.Fields("EBB CONSOLE SIMULATOR POSTGRES KAFKA CONNECT REGISTRY PROMETHEUS GRAFANA") {
		s.setenv(name+"_PORT", "0")
	}
	s.setenv("COMPOSE_FILE", files+":"+s.writeReaperLabels(t))

	t.Cleanup(func() {
		if t.Failed() {
			out, _ := s.try(t, "docker compose ps --all; docker compose logs --no-color --tail 15")
			t.Log(out)
		}
		s.run(t, "docker compose --profile '*' down --volumes --remove-orphans --timeout 0")
	})
	if image == "" {
		s.run(t, "docker compose build")
	}
	s.run(t, "docker compose up --detach postgres")
	s.container(t, "postgres") // starts the reaper
	s.run(t, "docker compose up --detach --wait")
	return s
}

// writeReaperLabels writes an override file that labels the project's resources for the
// testcontainers reaper, and returns its path.
func (s *stack) writeReaperLabels(t *testing.T) string {
	t.Helper()
	labels := map[string]any{"labels": testcontainers.GenericLabels()}
	override := map[string]map[string]any{"services": {}, "volumes": {}, "networks": {"default": labels}}
	for _, kind := range []string{"services", "volumes"} {
		for name := range strings.FieldsSeq(s.run(t, "docker compose --profile '*' config --"+kind+" 2>/dev/null")) {
			override[kind][name] = labels
		}
	}
	data, err := json.Marshal(override)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "labels.json")
	require.NoError(t, os.WriteFile(path, data, 0o600))
	return path
}

// setenv sets an environment variable for subsequent commands.
func (s *stack) setenv(name, value string) { s.env = append(s.env, name+"="+value) }

// try runs a shell script once in the repository root and returns its combined output.
func (s *stack) try(t *testing.T, script string) (string, error) {
	t.Helper()
	t.Log("$", strings.TrimSpace(script))
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout) // also used during cleanup
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = root, s.env, 10*time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// run is like try but requires the script to succeed.
func (s *stack) run(t *testing.T, script string) string {
	t.Helper()
	out, err := s.try(t, script)
	require.NoError(t, err, out)
	return out
}

// containers returns the running containers of a service.
func (s *stack) containers(t *testing.T, service string) []testcontainers.Container {
	t.Helper()
	list, err := s.docker.Client().ContainerList(t.Context(), client.ContainerListOptions{Filters: client.Filters{}.Add("label",
		"com.docker.compose.project="+s.project, "com.docker.compose.service="+service, "com.docker.compose.oneoff=False")})
	require.NoError(t, err)
	var out []testcontainers.Container
	for _, item := range list.Items {
		c, err := s.docker.ContainerFromType(t.Context(), item)
		require.NoError(t, err)
		out = append(out, c)
	}
	return out
}

// container returns a running container of a service.
func (s *stack) container(t *testing.T, service string) testcontainers.Container {
	t.Helper()
	running := s.containers(t, service)
	require.NotEmpty(t, running, "%s is not running", service)
	return running[0]
}

// url returns the host URL of a service's port. It changes when the container restarts.
func (s *stack) url(t *testing.T, service, port string) string {
	t.Helper()
	mapped, err := s.container(t, service).MappedPort(t.Context(), port)
	require.NoError(t, err)
	return "http://127.0.0.1:" + mapped.Port()
}

// exec runs a command in a service's container, requires it to succeed and returns its output.
func (s *stack) exec(t *testing.T, service string, command ...string) string {
	t.Helper()
	code, reader, err := s.container(t, service).Exec(t.Context(), command, tcexec.Multiplexed())
	require.NoError(t, err)
	out, err := io.ReadAll(reader)
	require.NoError(t, err)
	require.Zero(t, code, "%v: %s", command, out)
	return strings.TrimSpace(string(out))
}

// sql runs a query as the superuser and returns one line per row, with columns separated by "|".
func (s *stack) sql(t *testing.T, query string) string {
	t.Helper()
	return s.exec(t, "postgres", "psql", "-X", "-U", "postgres", "-d", "ebb", "-tAc", query)
}

// documented returns the first shell block under a second-level heading of a Markdown page.
func documented(t *testing.T, page, heading string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, page))
	require.NoError(t, err)
	sections := strings.Split(string(text), "\n## ")
	i := slices.IndexFunc(sections, func(section string) bool { return strings.HasPrefix(section, heading+"\n") })
	require.NotEqual(t, -1, i, "%s has no section %q", page, heading)
	_, block, found := strings.Cut(sections[i], "```sh\n")
	require.True(t, found, "section %q of %s has no commands", heading, page)
	block, _, _ = strings.Cut(block, "```")
	return block
}
