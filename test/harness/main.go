package harness

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/ebbline/ebb/test/testkit"
)

// Main is the body of TestMain of a package that runs the program, in this process or as a child. Its tests see neither
// the EBB_ variables of the shell, except EBB_TEST_*, nor an Ebb that runs in this folder or in a parent.
func Main(m *testing.M, opts ...goleak.Option) { os.Exit(Run(m, opts...)) }

// Run is Main for a TestMain with its own cleanup: it returns the exit code.
func Run(m *testing.M, opts ...goleak.Option) int {
	empty, err := os.MkdirTemp("", "ebb-test-none-")
	if err != nil {
		fmt.Fprintln(os.Stderr, "harness:", err)
		return 1
	}
	defer func() { _ = os.RemoveAll(empty) }()
	defer Clean()
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "EBB_") && !strings.HasPrefix(name, "EBB_TEST_") {
			_ = os.Unsetenv(name)
		}
	}
	_ = os.Setenv("EBB_DATA", empty)
	return testkit.Run(m, opts...)
}
