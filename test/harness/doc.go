// Package harness runs the real binary in child processes, with simulated destinations in the test
// process. A test can kill, freeze and restart any part of the pipeline and then check the effects
// at the destinations.
//
// Numbers such as G3 refer to the guarantees in docs/guarantees.md.
//
// This package is not a supported API, and can change in any release.
//
// # Model
//
//	test process                               child processes (SIGKILL, SIGSTOP, failpoints)
//	┌────────────────────────────┐             ┌──────────────────────────────────────────────┐
//	│ Sim: destinations, ledgers │◀── HTTP ────│ ebb up --no-simulator (Start)                │
//	│ Orders: API client         │─── HTTP ───▶│ or ebb up --infra + one process per service  │
//	│ Oracle, DB: SQL, Kafka     │─── SQL ────▶│ (StartInfra, StartService)                   │
//	└────────────────────────────┘             └──────────────────────────────────────────────┘
//	                                             PostgreSQL: per-test databases from testkit,
//	                                             or embedded in the child (Options.Embedded)
//
// An [Installation] holds the settings of one installation, and runs its commands and services.
// Every test that runs the binary uses one:
//
//   - [Start] runs `ebb up`, and [StartInfra] runs `ebb up --infra`. Both return an [Ebb], which is
//     an Installation with that process.
//   - [NewInstallation] starts nothing, for a test that provides the servers. [InstallSample] also
//     sets the sample up on them.
//
// A [Process] is a program that can be run repeatedly. Kill, Stop and Restart preserve its data
// directory, flags and environment. A failpoint applies to one run only. [Processes] supervises
// several: it starts them together, stops or kills them, and restarts those that exit.
//
// # The oracle
//
// [Oracle] checks an idle pipeline against the ledger, which only the simulator writes:
//
//   - I1: Charges, stock holds and shipments are never duplicated, and never undone before they are
//     made.
//   - I2: Every order has exactly one outcome, and the ledger agrees with it.
//   - I3: No offset is ahead of what is durably stored.
//
// [RequireNoLeak] checks I4 by searching for a planted credential. [Rerun] checks I5 by consuming
// every topic again. [StartSim] checks I1 at the end of every test.
//
// # Rules
//
// Tests wait for conditions (testkit.Eventually) instead of sleeping, and never assert on elapsed
// time. A child's output is shown if the test fails, and `go test -artifacts` saves all of it to
// files. Set EBB_TEST_BINARY=FILE to use an existing binary.
package harness
