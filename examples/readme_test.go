package examples

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// limit is the timeout for a hung test.
const limit = 4 * time.Minute

// TestReadme_Commands runs the script in invoices/README.md verbatim and in order, except for the build
// command on the first line. It checks the results before the last line, which stops all programs.
func TestReadme_Commands(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("invoices/README.md")
	require.NoError(t, err)
	_, block, _ := strings.Cut(string(text), "```bash\n")
	block, _, _ = strings.Cut(block, "\n```")
	build, commands, _ := strings.Cut(block, "\n")
	require.Equal(t, `make -C .. build && go build -o ../bin ./... && export PATH="$PWD/../bin:$PATH"`, build)
	end := strings.LastIndex(commands, "\n") + 1
	require.True(t, strings.HasPrefix(commands[end:], "kill "), commands[end:])

	dir := exampleDir(t)
	require.NoError(t, os.CopyFS(filepath.Join(dir, "invoices"), os.DirFS("invoices")))
	s := start(t, dir, commands[:end]+"echo finished-all-commands; read -r\n"+commands[end:]+"\nwait || true\n")
	output := s.until("finished-all-commands")
	require.Contains(t, output, "INV-1\n")

	runs, err := os.ReadFile(filepath.Join(dir, ".ebb", "run.json"))
	require.NoError(t, err)
	db, err := pgx.Connect(t.Context(), regexp.MustCompile(`postgres:[^"]*`).FindString(string(runs)))
	require.NoError(t, err)
	defer db.Close(t.Context())
	var entry string
	books := func() (n int) {
		require.NoError(t, db.QueryRow(t.Context(), `SELECT count(*), min(concat_ws(' ', document, amount, currency, canceled_at IS NOT NULL))
			FROM accounting.entries`).Scan(&n, &entry))
		return n
	}
	require.Equal(t, 1, books())
	require.Equal(t, "INV-1 99.90 EUR t", entry, "the entry must be booked and canceled")
	s.finish()
}

// script is a running shell script.
type script struct {
	t      *testing.T
	bin    string // directory of the built programs
	in     io.WriteCloser
	out    *bufio.Reader
	cmd    *exec.Cmd
	stderr *strings.Builder
}

// start runs commands in dir, with ebb and this module's programs on the PATH.
func start(t *testing.T, dir, commands string) *script {
	t.Helper()
	bin, err := programs()
	require.NoError(t, err)
	s := &script{t: t, bin: bin, cmd: exec.Command("bash", "-e", "-c", commands), stderr: &strings.Builder{}}
	s.cmd.Dir = dir
	s.cmd.Stderr = s.stderr
	s.cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "EBB_DSN=", "EBB_BROKERS=",
		"EBB_REGISTRY_URL=", "EBB_DATA="+filepath.Join(dir, ".ebb"))
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that no process outlives a failed test
	s.in, err = s.cmd.StdinPipe()
	require.NoError(t, err)
	out, err := s.cmd.StdoutPipe()
	require.NoError(t, err)
	s.out = bufio.NewReader(out)
	require.NoError(t, s.cmd.Start())
	kill := func() { _ = syscall.Kill(-s.cmd.Process.Pid, syscall.SIGKILL) }
	timer := time.AfterFunc(limit, kill)
	t.Cleanup(func() {
		timer.Stop()
		kill()
		if t.Failed() {
			t.Log(s.stderr)
		}
	})
	return s
}

// until reads and returns the output up to and including the given line.
func (s *script) until(line string) string {
	s.t.Helper()
	var output strings.Builder
	for {
		got, err := s.out.ReadString('\n')
		output.WriteString(got)
		require.NoError(s.t, err, "the commands exited or timed out after %s before printing %q:\n%s", limit, line, &output)
		if got == line+"\n" {
			return output.String()
		}
	}
}

// finish resumes the script and waits for it to exit.
func (s *script) finish() {
	s.t.Helper()
	_, err := fmt.Fprintln(s.in)
	require.NoError(s.t, err)
	_, err = io.Copy(io.Discard, s.out)
	require.NoError(s.t, err)
	require.NoError(s.t, s.cmd.Wait(), "the commands failed, or took longer than %s", limit)
}

// binDir is the directory that programs builds into. runTests creates and removes it.
var binDir string

// programs builds ebb and this module's programs once, and returns their directory.
var programs = sync.OnceValues(func() (string, error) {
	if err := build(".", binDir+"/", "./..."); err != nil {
		return "", err
	}
	if ebb := os.Getenv("EBB_TEST_BINARY"); ebb != "" {
		return binDir, os.Symlink(ebb, filepath.Join(binDir, "ebb"))
	}
	return binDir, build("..", filepath.Join(binDir, "ebb"), "./cmd/ebb")
})

func build(dir, out, what string) error {
	cmd := exec.Command("go", "build", "-o", out, what)
	cmd.Dir = dir
	text, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("go build %s: %w\n%s", what, err, text)
	}
	return nil
}

// runTests runs the tests with a temporary binDir, and returns the exit code.
func runTests(m *testing.M) int {
	var err error
	binDir, err = os.MkdirTemp("", "ebb-example-bin-")
	if err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(binDir) }()
	// The user that runs the embedded PostgreSQL also runs ebb, as its supervisor.
	if err := os.Chmod(binDir, 0o755); err != nil {
		panic(err)
	}
	return m.Run()
}

// exampleDir returns a temporary directory that, unlike t.TempDir, is accessible to the user that
// runs the embedded PostgreSQL.
func exampleDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "ebb-example-")
	require.NoError(t, err)
	require.NoError(t, os.Chmod(dir, 0o755))
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
