// Package field holds the field cases as tests: what goes wrong in systems like this one, and the right outcome of each.
//
// # Model
//
// One file per failure, named after it, with one subtest per variant. A test runs the real binary as child processes, kills and freezes them
// at failpoints, and then asks the simulated destinations what happened. Times are a tenth of the case's or less, in their ratios.
//
// # Rules
//
// Nothing sleeps and nothing asserts on elapsed time. That something does not happen is shown by something later that went through.
// Every test ends with the oracle.
package field

import (
	"flag"
	"os"
	"testing"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// atOnce is how many cases run at the same time: they mostly wait, for leases to run out and processes to start.
const atOnce = "8"

func TestMain(m *testing.M) {
	flag.Parse()
	if f := flag.Lookup("test.parallel"); f.Value.String() == f.DefValue {
		_ = f.Value.Set(atOnce)
	}
	// A server of their own: these tests stop processes in the middle of transactions, and creating a replication slot waits for every open
	// transaction of a server, so that the tests of other packages would wait for them.
	_ = os.Unsetenv(testkit.DSNVariable)
	code := harness.Run(m)
	_ = os.RemoveAll(serverTemplate.dir)
	os.Exit(code)
}
