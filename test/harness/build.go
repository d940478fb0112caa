package harness

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/project"
)

// BinaryVariable is the environment variable that specifies a prebuilt binary to use.
const BinaryVariable = "EBB_TEST_BINARY"

// DigestVariable is the environment variable that holds a hash of the prebuilt binary. Go's test
// cache then notices a change to that binary, even if it is outside the module.
const DigestVariable = "EBB_TEST_BINARY_DIGEST"

// program is a binary that all tests of this process share.
type program struct {
	once sync.Once
	path string
	err  error
}

var built, builtHandler program

// Build returns the path of the ebb binary, building it once per test process. [Main] removes it.
func Build(t testing.TB) string {
	t.Helper()
	_ = os.Getenv(DigestVariable) // Go does not record what TestMain has read before the tests
	path, err := Binary()
	require.NoError(t, err, "build cmd/ebb (set %s to use a prebuilt binary)", BinaryVariable)
	return path
}

// Binary is like Build but can be used outside a test. [Clean] removes the binary.
func Binary() (string, error) {
	built.once.Do(func() { built.path, built.err = build() })
	return built.path, built.err
}

func build() (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	err = tieCacheToBinary(root)
	if err != nil {
		return "", err
	}
	if path := os.Getenv(BinaryVariable); path != "" {
		return filepath.Abs(path)
	}
	return compile("./cmd/ebb")
}

// sampleHandler returns the path of the sample's Go handler, building it once per test process.
func sampleHandler() (string, error) {
	builtHandler.once.Do(func() { builtHandler.path, builtHandler.err = compile("./consumers/inventory/cmd/inventory") })
	return builtHandler.path, builtHandler.err
}

// compile builds a package of the main module in a new directory, and returns the binary's path.
func compile(pkg string) (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp("", "ebb-test-bin-")
	if err != nil {
		return "", err
	}
	// The embedded PostgreSQL's user needs access to the directory because the binary is also its
	// supervisor.
	if err := os.Chmod(dir, 0o755); err != nil {
		return "", err
	}
	path := filepath.Join(dir, filepath.Base(pkg))
	cmd := exec.Command("go", "build", "-buildvcs=false", "-o", path, pkg) // git rejects a clone owned by another user
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build %s: %w\n%s", pkg, err, out)
	}
	return path, nil
}

// tieCacheToBinary keeps Go's test cache from reusing a result after the binary has changed. The cache
// watches the variables and files that a test reads, but not its child processes. So this function
// reads the binary's digest, or else the directories of all its sources.
func tieCacheToBinary(root string) error {
	if os.Getenv(DigestVariable) != "" {
		return nil
	}
	return filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist) {
			return nil // the compiler cannot read it either
		}
		if err != nil {
			return err
		}
		if entry.IsDir() && path != root && strings.HasPrefix(entry.Name(), ".") {
			return filepath.SkipDir
		}
		return nil
	})
}

// Clean removes the binaries that this process built.
func Clean() {
	if builtHandler.path != "" {
		_ = os.RemoveAll(filepath.Dir(builtHandler.path))
	}
	if built.path != "" && os.Getenv(BinaryVariable) == "" {
		_ = os.RemoveAll(filepath.Dir(built.path))
	}
}

// moduleRoot returns the root of the main module, also for the tests of a nested module.
func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	for err == nil {
		if _, err := os.Stat(filepath.Join(dir, "cmd", "ebb")); err == nil {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			err = errors.New("no cmd/ebb above the working directory: run the tests with go test")
		}
		dir = parent
	}
	return "", err
}

// ShippedDestinations returns a directory that contains only the destination files that Ebb ships.
func ShippedDestinations(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	shipped, err := fs.Sub(project.Files, "consumers")
	require.NoError(t, err)
	require.NoError(t, os.CopyFS(dir, shipped))
	return dir
}

// SampleSourceFile returns the source file of the sample order service.
func SampleSourceFile(t testing.TB) string {
	t.Helper()
	text, err := fs.ReadFile(project.Files, "sources/orders.yaml")
	require.NoError(t, err)
	return string(text)
}
