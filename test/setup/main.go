// Command setup runs a command with resources that all test packages share: the ebb binary
// (EBB_TEST_BINARY and its digest), a temporary directory (EBB_TEST_TMPDIR) and a PostgreSQL server
// (EBB_TEST_DSN). It exits with the command's exit code.
//
//	go run ./test/setup go test ./...
//
// Note that go run reports every failure as exit code 1.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"github.com/ebbline/ebb/internal/embedded/pgserver"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

func main() {
	pgserver.MaybeSupervise()
	os.Exit(run(os.Args[1:]))
}

func run(args []string) int {
	if len(args) == 0 {
		fmt.Fprintln(os.Stderr, "usage: setup COMMAND [ARGUMENT...]")
		return 2
	}
	harness.UnsetSettings()
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // the command also gets Ctrl-C, so wait for it and clean up
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	err := runWithEnv(ctx, exec.CommandContext(ctx, args[0], args[1:]...))
	var exit *exec.ExitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit) && exit.ExitCode() > 0:
		return exit.ExitCode()
	}
	fmt.Fprintln(os.Stderr, "setup:", err)
	return 1
}

// runWithEnv runs the command with a binary, a temporary directory and a server.
func runWithEnv(ctx context.Context, cmd *exec.Cmd) error {
	binary, err := harness.Binary()
	if err != nil {
		return err
	}
	defer harness.Clean()
	contents, err := os.ReadFile(binary)
	if err != nil {
		return err
	}
	digest := fmt.Sprintf("%x", sha256.Sum256(contents))
	cmd.Env = os.Environ() // with the caller's TMPDIR, which Go's test cache depends on
	dir, err := os.MkdirTemp(tempRoot(), "ebb-test-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // includes leftovers from interrupted tests
	err = os.Chmod(dir, 0o755)               // PostgreSQL may run as another user
	if err != nil {
		return err
	}
	err = os.Setenv("TMPDIR", dir)
	if err != nil {
		return err
	}
	server, err := testkit.StartServer(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = server.Stop(context.Background()) }()
	cmd.Env = append(cmd.Env, harness.BinaryVariable+"="+binary, harness.DigestVariable+"="+digest,
		testkit.TempDirVariable+"="+dir, testkit.DSNVariable+"="+server.DSN("postgres"))
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	return cmd.Run()
}

// tempRoot returns an in-memory file system if one has enough free space, and the default temporary
// directory otherwise. The tests create and drop hundreds of databases, each with hundreds of
// files.
func tempRoot() string {
	const memory, free, writable = "/dev/shm", 4 << 30, 2
	var fs syscall.Statfs_t
	if os.Getenv("TMPDIR") == "" && syscall.Access(memory, writable) == nil && syscall.Statfs(memory,
		&fs) == nil && fs.Bavail*uint64(fs.Bsize) >= free {
		return memory
	}
	return os.TempDir()
}
