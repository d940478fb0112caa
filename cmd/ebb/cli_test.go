package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestExitCodes(t *testing.T) {
	t.Parallel()
	for want, errs := range map[int][]error{
		exitFailed:      {errors.New("anything")},
		exitUsage:       {cmderr.Usage(errors.New("x"))},
		exitUnreachable: {cmderr.Unreachable(errors.New("x"))},
		exitNotFound:    {sagastore.ErrNoSaga, saga.ErrNoStep, inspect.ErrNoDeadLetter},
		exitRejected:    {saga.ErrNotParked, saga.ErrUnresolved},
	} {
		for _, err := range errs {
			require.Equal(t, want, exitCode(fmt.Errorf("doing it: %w", err)), "%T %v", err, err)
		}
	}
}

// TestCLI_UnreachableAddress covers unreachable addresses from a flag and from the run file.
func TestCLI_UnreachableAddress(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	data := t.TempDir()
	stale := runfile.File{
		PID: 1 << 30, HTTP: "http://" + unreachableAddr, Simulator: "http://" + unreachableAddr,
		DSN: "postgres://postgres:secret@" + unreachableAddr + "/ebb", Registry: []string{"http://" + unreachableAddr},
	}
	require.NoError(t, stale.Write(data))
	for _, args := range [][]string{
		{"run", "simulator", "ledger", "--url", "http://" + unreachableAddr},
		{"run", "simulator", "rates"},
		{"saga", "list"},
		{"saga", "retry", "019347a0-6c5e-7c3a-9d55-0f2f4bd1a001", "--reason", "x"},
		{"dlq", "list"},
		{"status"},
	} {
		status, stdout, stderr := ebb(t, append(args, "--data", data)...)
		require.Equal(t, exitUnreachable, status, "%v: %s", args, stderr)
		require.Equal(t, args[0] == "status", stdout != "", "only the status has a result: %s", stdout)
		require.NotContains(t, stdout+stderr, "secret")
		if args[len(args)-1] != "http://"+unreachableAddr {
			require.Contains(t, stderr, runfile.Path(data)+", but process 1073741824 has exited; restart `ebb up`", args)
		}
	}
}

func TestCLI_MissingAddressHint(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	data := t.TempDir()
	for variable, args := range map[string][]string{
		"EBB_URL":           {"run", "demo"},
		"EBB_SIMULATOR_URL": {"run", "simulator", "ledger", "--check"},
		"EBB_DSN":           {"saga", "list"},
	} {
		status, _, stderr := ebb(t, append(args, "--data", data, "--json")...)
		require.Equal(t, exitUsage, status)
		var said struct {
			Error string
			Exit  int
		}
		require.NoError(t, json.Unmarshal([]byte(stderr), &said))
		require.Equal(t, exitUsage, said.Exit)
		require.Contains(t, said.Error, runfile.Path(data))
		require.Contains(t, said.Error, "set "+variable)
	}
}

// TestRunFile_FoundFromSubdirectory changes the working directory, so it cannot run in parallel.
func TestRunFile_FoundFromSubdirectory(t *testing.T) {
	root := t.TempDir()
	below := filepath.Join(root, "a", "b")
	require.NoError(t, os.MkdirAll(below, 0o755))
	require.NoError(t, os.MkdirAll(filepath.Join(root, ".ebb"), 0o755))
	require.NoError(t, runfile.File{PID: os.Getpid(), HTTP: "http://above"}.Write(filepath.Join(root, ".ebb")))
	t.Chdir(below)
	here, err := os.Getwd()
	require.NoError(t, err)
	found, err := dataDirFlag{filepath.Join(here, ".ebb")}.findRunFile()
	require.NoError(t, err)
	require.Equal(t, "http://above", found.HTTP)
	require.False(t, found.Exited())

	none, err := dataDirFlag{filepath.Join(here, "other")}.findRunFile()
	require.NoError(t, err)
	require.Empty(t, none.HTTP, "an explicit directory disables the parent search")

	require.NoError(t, os.MkdirAll(filepath.Join(here, ".ebb"), 0o755))
	require.NoError(t, runfile.File{HTTP: "http://near"}.Write(filepath.Join(here, ".ebb")))
	near, err := dataDirFlag{filepath.Join(here, ".ebb")}.findRunFile()
	require.NoError(t, err)
	require.Equal(t, "http://near", near.HTTP, "the nearest directory wins")

	require.NoError(t, os.WriteFile(runfile.Path(filepath.Join(here, ".ebb")), []byte("{"), 0o600))
	_, err = dataDirFlag{filepath.Join(here, ".ebb")}.findRunFile()
	require.ErrorContains(t, err, "remove it and restart `ebb up`")
}

func TestRunFile_NotFoundAboveTheProject(t *testing.T) {
	enterWorkspace(t)
	requireExit(t, exitOK, "init", "shop", "--clone", "my ebb")
	project, err := filepath.Abs("shop")
	require.NoError(t, err)
	publish := func(dir, address string) {
		require.NoError(t, os.Mkdir(filepath.Join(dir, ".ebb"), 0o755))
		require.NoError(t, runfile.File{HTTP: address}.Write(filepath.Join(dir, ".ebb")))
	}
	requireFound := func(address string) {
		for _, name := range []string{".", "handlers", "secrets/sources"} {
			here := filepath.Join(project, name)
			t.Chdir(here)
			found, err := runfile.Find(filepath.Join(here, ".ebb"))
			require.NoError(t, err)
			require.Equal(t, address, found.HTTP, name)
		}
	}

	publish(filepath.Dir(project), "http://another-installation")
	requireFound("")
	publish(project, "http://own")
	requireFound("http://own")
}

func TestRunFile_ChecksOwner(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("changing file ownership requires root")
	}
	path := filepath.Join(t.TempDir(), "run.json")
	require.NoError(t, os.WriteFile(path, []byte("{}"), 0o600))
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.True(t, runfile.Owned(info))
	require.NoError(t, os.Chown(path, 65534, 65534))
	info, err = os.Stat(path)
	require.NoError(t, err)
	require.False(t, runfile.Owned(info))
}

func TestOutput_EscapesControlCharacters(t *testing.T) {
	t.Parallel()
	require.Equal(t, `a\u001b[2Jb\u000ac`, escape("a\x1b[2Jb\nc"))
	require.Equal(t, "Ünïcode 漢", escape("Ünïcode 漢"))
	var out strings.Builder
	printTable(&out, "things", []string{"A", "B"}, [][]string{{"x\t1", "y"}, {"longer", ""}})
	require.Equal(t, "A         B\nx\\u00091  y\nlonger\n", out.String())
}

func TestPrintAttempts_Truncates(t *testing.T) {
	t.Parallel()
	attempts := make([]sagastore.AttemptView, maxPrintedAttempts+7)
	for i := range attempts {
		attempts[i].Attempt = i + 1
	}
	var out strings.Builder
	printAttempts(&out, attempts[0].StartedAt, attempts, false)
	require.Contains(t, out.String(), "… 7 earlier attempts omitted; use --json to show all\n      attempt 8 ")
	require.Equal(t, maxPrintedAttempts+1, strings.Count(out.String(), "\n"))
}

func TestCLI_UsageErrorAsJSON(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	status, stdout, stderr := ebb(t, "saga", "list", "--json", "--bogus")
	require.Equal(t, exitUsage, status)
	require.Empty(t, stdout)
	require.Contains(t, parseJSONLines(t, stderr)[0]["error"], "--bogus")
}

func TestCheck_JSON(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "x.yaml")
	require.NoError(t, os.WriteFile(path, []byte("destination: x\nurll: y\n"), 0o600))
	status, stdout, stderr := ebb(t, "check", dir, "--json")
	require.Equal(t, exitUsage, status)
	docs := parseJSONLines(t, stdout)
	require.Greater(t, len(docs), 1, "each problem is a separate JSON document")
	for _, d := range docs {
		require.Equal(t, path, d["file"])
		require.NotEmpty(t, d["message"])
	}
	require.Contains(t, stderr, fmt.Sprintf(`%d problems`, len(docs)))
	status, stdout, stderr = ebb(t, "check", "testdata/destinations", "--json")
	require.Equal(t, exitOK, status, stderr)
	require.Equal(t, "billing", parseJSONLines(t, stdout)[0]["destination"])
}
