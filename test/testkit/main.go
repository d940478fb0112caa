package testkit

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"go.uber.org/goleak"
)

// Main implements TestMain. It runs the tests, stops this process's PostgreSQL server, and fails if
// any goroutines leaked.
//
//	func TestMain(m *testing.M) { testkit.Main(m) }
func Main(m *testing.M, opts ...goleak.Option) { os.Exit(Run(m, opts...)) }

// Run is like Main but returns the exit code, for a TestMain that has its own cleanup.
func Run(m *testing.M, opts ...goleak.Option) int {
	code := m.Run()
	if err := errors.Join(stopServer(), removeClusterTemplates()); err != nil {
		fmt.Fprintln(os.Stderr, "testkit: stop PostgreSQL:", err)
		code = max(code, 1)
	}
	if code == 0 {
		// If a handler leaves a request's body unread, net/http sleeps for half a second before it closes the connection.
		// That goroutine ends by itself, so it is not a leak.
		opts = append(opts, goleak.IgnoreAnyFunction("net/http.(*conn).closeWriteAndWait"))
		if err := goleak.Find(opts...); err != nil {
			fmt.Fprintln(os.Stderr, "testkit: leaked goroutines:", err)
			code = 1
		}
	}
	return code
}
