// Package e2e tests the full pipeline against failures that saga and outbox systems encounter in
// production.
//
// # Model
//
// Each file covers one failure and is named after it. A test runs the real binary in child processes,
// kills or freezes them at failpoints, and then checks what the simulated destinations recorded.
// Durations are scaled proportionally to at most a tenth of their real values.
//
// Starting a stack costs more than most tests, so variants share one unless they would disturb each
// other.
//
// # Rules
//
// Tests never sleep or require that something is fast. To show that something does not happen, a test
// waits for a later operation to complete. A test of the simulated destinations finishes by running the
// oracle. A test that needs other behavior starts its own API with startFakeAPI, and checks that API's
// records instead.
package e2e

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// stacksPerCore sets the default test parallelism. Fewer stacks would leave a core idle while they
// wait for leases to expire. More would only add load, because each stack polls while it waits.
const stacksPerCore = 3

// maxStacks keeps the tests within the connections and replication slots of their server.
const maxStacks = 8

// smokeTests names the cases that run with -short. They cover compensation, kill -9 and replay.
var smokeTests = []string{
	"TestUndo_OrderIgnoresClocks",
	"TestCrash_AroundCall/response_received,_not_recorded",
	"TestReplay_RedoAndResend",
}

// finishedSmokeTests holds the names of the smoke tests that have run to their end.
var finishedSmokeTests sync.Map

// smoke records that a case has run. Each of smokeTests must call it.
func smoke(t *testing.T) {
	t.Cleanup(func() {
		if !t.Skipped() {
			finishedSmokeTests.Store(t.Name(), true)
		}
	})
}

func TestMain(m *testing.M) {
	flag.Parse()
	setDefault("test.parallel", strconv.Itoa(min(stacksPerCore*runtime.NumCPU(), maxStacks)))
	smokePattern := strings.Join(smokeTests, "|")
	if testing.Short() {
		setDefault("test.run", smokePattern)
	}
	// Use a dedicated server. These tests freeze processes mid-transaction, and creating a
	// replication slot waits for every open transaction on the server, so they would block tests in
	// other packages.
	testkit.UseOwnServer()
	code := harness.Run(m)
	isSmokeRun := flag.Lookup("test.run").Value.String() == smokePattern && flag.Lookup("test.list").Value.String() == ""
	if code == 0 && isSmokeRun {
		code = reportMissingSmokeTests()
	}
	os.Exit(code)
}

// reportMissingSmokeTests prints the smoke tests that were skipped or no longer exist, and returns an exit code.
func reportMissingSmokeTests() (code int) {
	for _, name := range smokeTests {
		if _, finished := finishedSmokeTests.Load(name); !finished {
			fmt.Printf("FAIL: smoke test %s did not run\n", name)
			code = 1
		}
	}
	return code
}

// setDefault sets a flag that has its default value.
func setDefault(name, value string) {
	f := flag.Lookup(name)
	if f.Value.String() == f.DefValue {
		_ = f.Value.Set(value)
	}
}
