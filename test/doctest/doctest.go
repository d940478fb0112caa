// Package doctest follows a Markdown page as a reader would: it saves the page's files, runs its
// commands and checks the output that it shows.
//
// Code blocks are handled in order:
//
//   - A block whose first line is a comment with a file name, such as "# consumers/crm.yaml", is
//     saved under that name.
//   - An "sh" block runs in bash and must succeed. Later blocks inherit its directory and exported
//     variables.
//   - An "sh background" block keeps running, as if in another terminal, until the test ends or the
//     page has the line "<!-- interrupt: COMMAND -->". It inherits only the directory.
//   - An "sh eventually" block is repeated until it prints the expected output, whatever its exit
//     status, or until it succeeds if the page shows no output. It must be safe to repeat.
//   - A "text" block after an "sh" block is its expected output. "…" stands for omitted lines or
//     the omitted part of a line. Spacing, UUIDs, times and durations may differ.
//   - A "text excerpt" block shows only some paragraphs of that output. Each must end where a
//     paragraph of the output ends, unless its last line is "…".
//
// Other blocks are ignored.
//
// This package is not a supported API, and can change in any release.
package doctest

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	// stepTimeout bounds a hung step. It allows for compiling a Go program.
	stepTimeout     = 5 * time.Minute
	pollInterval    = 200 * time.Millisecond
	maxPollInterval = 3 * time.Second
)

// Shell is a reader's terminal.
type Shell struct {
	// Dir is the working directory. It follows the page's cd commands.
	Dir string
	// Env holds NAME=VALUE pairs that are added to the environment of every command.
	Env []string
	// Replace holds old, new pairs that are replaced throughout the page, such as ports.
	Replace []string

	t       *testing.T
	state   string            // directory that carries the shell's state between blocks
	running map[string]func() // stops a background script
}

// New returns a shell in an empty directory, with the directory bin first on its PATH.
func New(t *testing.T, bin string) *Shell {
	t.Helper()
	// Unlike t.TempDir, this directory is accessible to the user that runs the embedded PostgreSQL.
	dir, err := os.MkdirTemp("", "ebb-doc-")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	require.NoError(t, os.Chmod(dir, 0o755))
	s := &Shell{Dir: dir, t: t, state: t.TempDir(), running: map[string]func(){}}
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "EBB_") && !strings.HasPrefix(v, "PG") {
			s.Env = append(s.Env, v)
		}
	}
	s.Env = append(s.Env, "PATH="+bin+":"+os.Getenv("PATH"))
	require.NoError(t, os.WriteFile(filepath.Join(s.state, "exports"), nil, 0o600))
	return s
}

// Follow runs every step of the Markdown file at path.
func (s *Shell) Follow(path string) {
	s.t.Helper()
	page, err := os.ReadFile(path)
	require.NoError(s.t, err)
	steps := parse(strings.NewReplacer(s.Replace...).Replace(string(page)))
	require.NotEmpty(s.t, steps, "%s has no commands", path)
	for _, st := range steps {
		s.t.Logf("%s:%d", path, st.line)
		s.do(st)
	}
}

// Run runs a script that the page leaves to the reader.
func (s *Shell) Run(script string) {
	s.t.Helper()
	s.do(step{text: script})
}

// Output runs a script that must succeed, and returns what it prints.
func (s *Shell) Output(script string) string {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), stepTimeout)
	defer cancel()
	output, err := s.output(ctx, script)
	require.NoError(s.t, err, "%s\n%s", script, output)
	return output
}

// Start runs a script in the background until the test ends.
func (s *Shell) Start(script string) {
	s.t.Helper()
	s.do(step{text: script, mode: "background"})
}

// Await repeats a script until it prints output.
func (s *Shell) Await(script, output string) {
	s.t.Helper()
	s.do(step{text: script, mode: "eventually", output: output})
}

func (s *Shell) do(st step) {
	s.t.Helper()
	switch {
	case st.interrupt != "":
		require.Contains(s.t, s.running, st.interrupt)
		s.running[st.interrupt]()
	case st.file != "":
		require.NoError(s.t, os.WriteFile(filepath.Join(s.Dir, st.file), []byte(st.text), 0o600))
	case st.mode == "background":
		s.start(st.text)
	default:
		require.Contains(s.t, []string{"", "eventually"}, st.mode)
		s.check(st)
	}
}

func (s *Shell) check(st step) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), stepTimeout)
	defer cancel()
	repeat := st.mode == "eventually"
	last := ""
	for {
		began := time.Now()
		got, err := s.output(ctx, st.text)
		if st.output == "" && err == nil || st.output != "" && st.shows(got) && (err == nil || repeat) {
			return
		}
		if ctx.Err() == nil || last == "" {
			last = got
		}
		if !repeat || ctx.Err() != nil {
			s.t.Fatalf("%s\nerror: %v\noutput:\n%s\nwant:\n%s", st.text, err, last, st.output)
		}
		// The script competes with the processes that it waits for, so it rests longer than it runs.
		<-time.After(min(pollInterval+2*time.Since(began), maxPollInterval))
	}
}

func (s *Shell) output(ctx context.Context, script string) (string, error) {
	cmd := s.command(ctx, `. "$1/exports"`+"\n"+script+"\n"+`export -p >"$1/exports"; printf %s "$PWD" >"$1/dir"`)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out), err
	}
	dir, err := os.ReadFile(filepath.Join(s.state, "dir"))
	s.Dir = string(dir)
	return string(out), err
}

func (s *Shell) start(script string) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	cmd := s.command(ctx, script)
	var out strings.Builder
	cmd.Stdout = &out
	cmd.Stderr = &out
	require.NoError(s.t, cmd.Start())
	stop := func() {
		cancel()
		_ = cmd.Wait() // an interrupted command may exit with any status
	}
	s.running[strings.TrimSpace(script)] = stop
	s.t.Cleanup(func() {
		stop()
		if s.t.Failed() {
			s.t.Logf("output of %s%s", script, &out)
		}
	})
}

func (s *Shell) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-eo", "pipefail", "-c", script, "bash", s.state)
	cmd.Dir = s.Dir
	cmd.Env = s.Env
	// Signal the whole process group, as a terminal does.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = time.Minute
	return cmd
}
