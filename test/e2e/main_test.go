// Package e2e tests the full pipeline against failures that saga and outbox systems encounter in
// production.
//
// # Model
//
// Each file covers one failure and is named after it, with one subtest per variant. A test runs the
// real binary in child processes, kills or freezes them at failpoints, and then checks what the
// simulated destinations recorded. Durations are scaled proportionally to at most a tenth of their
// real values.
//
// # Rules
//
// Tests never sleep or assert on elapsed time. To show that something does not happen, a test waits
// for a later operation to complete. Every test finishes by running the oracle.
package e2e

import (
	"flag"
	"os"
	"testing"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// parallelism is the default test parallelism. The tests mostly wait for leases to expire and
// processes to start.
const parallelism = "8"

// smokeTests matches the tests that run with -short. They cover compensation, kill -9 and replay.
const smokeTests = "^(TestUndo_OrderIgnoresClocks|TestCrash_AroundCall|TestReplay_RedoAndResend)$"

func TestMain(m *testing.M) {
	flag.Parse()
	setDefault("test.parallel", parallelism)
	if testing.Short() {
		setDefault("test.run", smokeTests)
	}
	// Use a dedicated server. These tests freeze processes mid-transaction, and creating a
	// replication slot waits for every open transaction on the server, so they would block tests in
	// other packages.
	_ = os.Unsetenv(testkit.DSNVariable)
	os.Exit(harness.Run(m))
}

// setDefault sets a flag that has its default value.
func setDefault(name, value string) {
	f := flag.Lookup(name)
	if f.Value.String() == f.DefValue {
		_ = f.Value.Set(value)
	}
}
