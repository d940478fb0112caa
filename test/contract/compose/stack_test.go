//go:build compose

package compose

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moby/moby/client"
	"github.com/stretchr/testify/require"
	"github.com/testcontainers/testcontainers-go"
	tcexec "github.com/testcontainers/testcontainers-go/exec"
)

const (
	root = "../../.."
	// imageVariable names an existing image of Ebb to use instead of building one.
	imageVariable = "EBB_TEST_IMAGE"
	// commandTimeout allows for an image build with a cold cache.
	commandTimeout = 20 * time.Minute
	// waitTimeout allows for JVM restarts and consumer group rebalances on an overloaded machine.
	waitTimeout = 5 * time.Minute
)

// stack is a compose project. Its methods take a *testing.T so that subtests can share it.
type stack struct {
	project string
	image   string
	dir     string   // working directory of commands
	files   []string // compose files, relative to dir
	labels  string   // path of the compose file that labels the project's resources
	env     []string
	docker  *testcontainers.DockerProvider
	// handles caches containers by ID, because each handle holds a connection to the reaper.
	handles map[string]testcontainers.Container
	// lastFailure holds the latest script that failed and the end of its output, as a string.
	lastFailure *atomic.Value
}

// startStack starts docker-compose.yml with the given override files and waits until it is healthy.
// The stack and its volumes are removed when the test finishes.
func startStack(t *testing.T, overrides ...string) *stack {
	t.Helper()
	s := newStack(t, overrides...)
	s.start(t)
	return s
}

// newStack is like startStack, but only prepares the project's directory.
func newStack(t *testing.T, overrides ...string) *stack {
	t.Helper()
	s := newShell(t)
	s.dir = s.copyProject(t)
	s.useFiles(t, append([]string{"docker-compose.yml"}, overrides...)...)
	return s
}

// newShell returns a stack that has no compose files yet. Its commands run in the repository, with ebb on
// the PATH.
func newShell(t *testing.T) *stack {
	t.Helper()
	docker, err := testcontainers.NewDockerProvider()
	require.NoError(t, err)
	t.Cleanup(func() { _ = docker.Close() })

	s := &stack{
		project: "ebb-test-" + strings.ToLower(rand.Text()[:8]), image: cmp.Or(os.Getenv(imageVariable), "ebb:test"),
		dir: root, labels: filepath.Join(t.TempDir(), "labels.json"),
		docker: docker, handles: map[string]testcontainers.Container{}, lastFailure: new(atomic.Value),
	}
	// The developer's settings could select another installation.
	s.env = slices.DeleteFunc(os.Environ(), func(setting string) bool { return strings.HasPrefix(setting, "EBB_") })
	s.installBinary(t)
	s.setenv("MAKEFLAGS", "") // do not inherit variables from the make that runs the tests
	s.setenv("USER", "test")  // recorded as the operator
	s.setenv("COMPOSE_PROJECT_NAME", s.project)
	s.setenv("EBB_IMAGE", s.image)
	for _, name := range strings.Fields("EBB CONSOLE SIMULATOR POSTGRES KAFKA CONNECT REGISTRY PROMETHEUS GRAFANA") {
		s.setenv(name+"_PORT", "0")
	}
	return s
}

// installBinary puts ebb on the PATH of subsequent commands.
func (s *stack) installBinary(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	s.setenv("PATH", dir+":"+os.Getenv("PATH"))
	binary := filepath.Join(dir, "ebb")
	built := os.Getenv("EBB_TEST_BINARY")
	if built == "" {
		s.run(t, "go build -buildvcs=false -o "+strconv.Quote(binary)+" ./cmd/ebb")
		return
	}
	require.NoError(t, os.Symlink(built, binary))
}

// useFiles sets the project's first compose files, and removes the stack when the test finishes.
func (s *stack) useFiles(t *testing.T, files ...string) {
	t.Helper()
	s.addFiles(t, files...)
	t.Cleanup(func() {
		if t.Failed() {
			s.logDiagnostics(t)
		}
		s.run(t, "docker compose --profile '*' down --volumes --remove-orphans --rmi local --timeout 0")
	})
}

// start builds the image if necessary, starts the stack and waits until it is healthy.
func (s *stack) start(t *testing.T) {
	t.Helper()
	up := "docker compose up --detach --wait"
	if os.Getenv(imageVariable) == "" {
		s.run(t, "docker compose build")
		up = "make compose-up"
	}
	s.run(t, "docker compose up --detach postgres")
	s.container(t, "postgres") // starts the reaper
	s.run(t, up)
}

// copyProject copies the project to a temporary directory, so that tests can add destination files
// and secrets without changing the working tree. It omits the developer's settings, which may point
// to real APIs.
func (s *stack) copyProject(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	s.run(t, "tar -cf - --exclude ./.git --exclude ./.ebb --exclude ./bin --exclude './secrets/*.env' . | tar -xf - -C "+strconv.Quote(dir))
	s.run(t, "chmod -R u+w,go+rX "+strconv.Quote(dir))
	return dir
}

// addFiles adds compose files to the project, and labels its resources for the reaper.
func (s *stack) addFiles(t *testing.T, files ...string) {
	t.Helper()
	s.files = append(s.files, files...)
	s.setenv("COMPOSE_FILE", strings.Join(s.files, ":"))
	labels := map[string]any{"labels": testcontainers.GenericLabels()}
	override := map[string]map[string]any{"services": {}, "volumes": {}, "networks": {"default": labels}}
	for _, kind := range []string{"services", "volumes"} {
		names, err := s.output(t, "docker compose --profile '*' config --"+kind)
		require.NoError(t, err)
		for name := range strings.FieldsSeq(names) {
			override[kind][name] = labels
		}
	}
	data, err := json.Marshal(override)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(s.labels, data, 0o600))
	s.setenv("COMPOSE_FILE", strings.Join(s.files, ":")+":"+s.labels)
}

// writeFile atomically writes a project file that the containers can read.
func (s *stack) writeFile(t *testing.T, name, content string) {
	t.Helper()
	temp := filepath.Join(s.dir, "file.tmp")
	require.NoError(t, os.WriteFile(temp, []byte(content), 0o644))
	require.NoError(t, os.Chmod(temp, 0o644)) // regardless of the umask
	require.NoError(t, os.Rename(temp, filepath.Join(s.dir, name)))
}

// logDiagnostics logs what is needed to explain a stuck order or an unhealthy service.
func (s *stack) logDiagnostics(t *testing.T) {
	t.Helper()
	failed := s.lastFailure.Load() // logged last, because CI systems often keep only the end
	const psql = "docker compose exec -T postgres psql -X -U postgres "
	for _, script := range []string{
		"docker compose logs --no-color --tail 15",
		"uptime; docker compose ps --all",
		checkStatus,
		psql + `-d ebb -c "SELECT s.aggregate_id, s.state, s.attention, t.destination, t.direction, t.state, t.attempt, t.doubt, t.next_attempt_at,
			t.lease_until, t.reason FROM ebb.sagas s LEFT JOIN ebb.steps t ON t.saga_id = s.id AND t.state NOT IN ` + terminalSteps + `
			WHERE s.state NOT IN ('COMPLETED', 'COMPENSATED') OR s.attention <> '' ORDER BY s.created_at LIMIT 40"`,
		psql + `-d orders -c "SELECT id, status, created_at FROM orders.orders WHERE ` + orderIsOpen + ` ORDER BY id LIMIT 10"`,
		"docker compose logs --no-color kafka | grep -E 'Fencing broker|to unfence has been granted|Exceptionally slow' | tail -n 6",
		"docker compose exec -T monitor ebb status",
	} {
		out, _ := s.try(t, script)
		t.Log(out)
	}
	t.Log("last failed command:", failed)
}

// setenv sets an environment variable for subsequent commands.
func (s *stack) setenv(name, value string) { s.env = append(s.env, name+"="+value) }

// command returns a command that runs a shell script in the project directory.
func (s *stack) command(t *testing.T, script string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout) // also used during cleanup
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir = s.dir
	cmd.Env = s.env
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

// try logs a script, runs it once and returns its combined output.
func (s *stack) try(t *testing.T, script string) (string, error) {
	t.Helper()
	t.Log(time.Now().Format(time.TimeOnly), "$", strings.TrimSpace(script))
	out, err := s.command(t, script).CombinedOutput()
	if err != nil {
		s.lastFailure.Store(fmt.Sprintf("%s\n%s", script, out[max(0, len(out)-1000):]))
	}
	return string(out), err
}

// run is like try but requires the script to succeed.
func (s *stack) run(t *testing.T, script string) string {
	t.Helper()
	out, err := s.try(t, script)
	require.NoError(t, err, out)
	return out
}

// output runs a script and returns its standard output. The error includes its standard error.
func (s *stack) output(t *testing.T, script string) (string, error) {
	out, err := s.command(t, script).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s: %w: %s", script, err, exit.Stderr)
	}
	return strings.TrimSpace(string(out)), err
}

// decode requires a script to succeed and decodes its JSON output into v.
func (s *stack) decode(t *testing.T, script string, v any) {
	t.Helper()
	out, err := s.output(t, script)
	require.NoError(t, err, out)
	require.NoError(t, json.Unmarshal([]byte(out), v), out)
}

// up runs `docker compose up` with the given arguments and waits until the services are healthy.
func (s *stack) up(t *testing.T, args ...string) {
	t.Helper()
	eventually(t, func() (bool, string) {
		out, err := s.try(t, "docker compose up --detach --wait "+strings.Join(args, " "))
		// --wait fails immediately if a container has not yet recovered from an earlier outage.
		if !strings.Contains(out, "is unhealthy") {
			require.NoError(t, err, out)
		}
		return err == nil, out
	})
}

// awaitSuccess repeats a read-only script until it succeeds.
func (s *stack) awaitSuccess(t *testing.T, script string) {
	t.Helper()
	eventually(t, func() (bool, string) {
		out, err := s.try(t, script)
		return err == nil, out
	})
}

// containers returns the running containers of a service.
func (s *stack) containers(t *testing.T, service string) []testcontainers.Container {
	t.Helper()
	list, err := s.docker.Client().ContainerList(t.Context(), client.ContainerListOptions{Filters: client.Filters{}.Add("label",
		"com.docker.compose.project="+s.project, "com.docker.compose.service="+service, "com.docker.compose.oneoff=False")})
	require.NoError(t, err)
	var out []testcontainers.Container
	for _, item := range list.Items {
		if s.handles[item.ID] == nil {
			c, err := s.docker.ContainerFromType(t.Context(), item)
			require.NoError(t, err)
			s.handles[item.ID] = c
		}
		out = append(out, s.handles[item.ID])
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

// database names a database on the stack's PostgreSQL server.
type database string

const (
	ebbDB    database = "ebb"
	ordersDB database = "orders"
)

// sql runs a query as the superuser and returns one line per row, with columns separated by "|".
func (s *stack) sql(t *testing.T, db database, query string) string {
	t.Helper()
	return s.exec(t, "postgres", "psql", "-X", "-U", "postgres", "-d", string(db), "-tAc", query)
}

// sqlInt runs a query that returns one integer.
func (s *stack) sqlInt(t *testing.T, db database, format string, args ...any) int {
	t.Helper()
	n, err := strconv.Atoi(s.sql(t, db, fmt.Sprintf(format, args...)))
	require.NoError(t, err)
	return n
}

// awaitSQL waits until a query returns want.
func (s *stack) awaitSQL(t *testing.T, db database, want, format string, args ...any) {
	t.Helper()
	query := fmt.Sprintf(format, args...)
	eventually(t, func() (bool, string) {
		got := s.sql(t, db, query)
		return got == want, fmt.Sprintf("%s: got %q, want %q", query, got, want)
	})
}

// poll reports whether cond returns true within the timeout. The interval grows to one second,
// because most conditions start a process that competes with the stack for CPU.
func poll(timeout time.Duration, cond func() bool) bool {
	deadline := time.Now().Add(timeout)
	for interval := 20 * time.Millisecond; !cond(); interval = min(interval*5/4, time.Second) {
		if time.Now().After(deadline) {
			return false
		}
		<-time.After(interval)
	}
	return true
}

// eventually is like testkit.Eventually but waits for up to waitTimeout.
func eventually(t *testing.T, cond func() (bool, string)) {
	t.Helper()
	var message string
	if !poll(waitTimeout, func() (ok bool) { ok, message = cond(); return ok }) {
		t.Fatalf("condition not met within %s: %s", waitTimeout, message)
	}
}

// readFile returns the content of a file in the repository.
func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(root, name))
	require.NoError(t, err)
	return string(data)
}

// documentedFile returns the code block of a Markdown page that starts with a comment naming the file.
func documentedFile(t *testing.T, page, name string) string {
	t.Helper()
	_, text, found := strings.Cut(readFile(t, page), "\n# "+name+"\n")
	require.True(t, found, "%s does not show %s", page, name)
	text, _, _ = strings.Cut(text, "```")
	return text
}

// documented returns the first shell block under a second-level heading of a Markdown page.
func documented(t *testing.T, page, heading string) string {
	t.Helper()
	return documentedBlocks(t, page, heading)[0]
}

// documentedBlocks returns the shell blocks under a second-level heading of a Markdown page.
func documentedBlocks(t *testing.T, page, heading string) []string {
	t.Helper()
	sections := strings.Split(readFile(t, page), "\n## ")
	i := slices.IndexFunc(sections, func(section string) bool { return strings.HasPrefix(section, heading+"\n") })
	require.NotEqual(t, -1, i, "%s has no section %q", page, heading)
	blocks := strings.Split(sections[i], "```sh\n")[1:]
	require.NotEmpty(t, blocks, "section %q of %s has no commands", heading, page)
	for i := range blocks {
		blocks[i], _, _ = strings.Cut(blocks[i], "```")
	}
	return blocks
}
