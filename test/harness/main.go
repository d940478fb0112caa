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
// the settings of the shell nor an Ebb that runs in this folder or in a parent.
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
	UnsetSettings()
	_ = os.Setenv("EBB_DATA", empty)
	return testkit.Run(m, opts...)
}

// UnsetSettings unsets the environment variables that configure Ebb, its PostgreSQL client and its traces, except EBB_TEST_*.
func UnsetSettings() {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		has := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		if has("EBB_") && !has("EBB_TEST_") || has("PG") || has("OTEL_") {
			_ = os.Unsetenv(name)
		}
	}
}
