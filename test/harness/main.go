package harness

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/ebbline/ebb/test/testkit"
)

// Main implements TestMain for packages that run ebb, in process or as a child. It isolates the
// tests from the shell's settings and from any Ebb instance running in the current or a parent
// directory.
func Main(m *testing.M, opts ...goleak.Option) { os.Exit(Run(m, opts...)) }

// Run is like Main but returns the exit code, for a TestMain that has its own cleanup.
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

// UnsetSettings unsets the environment variables that configure Ebb, its PostgreSQL client and its
// traces, except EBB_TEST_*.
func UnsetSettings() {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		has := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		if has("EBB_") && !has("EBB_TEST_") || has("PG") || has("OTEL_") {
			_ = os.Unsetenv(name)
		}
	}
}
