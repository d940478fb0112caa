// Package faults checks that no fault loses or repeats work without Ebb saying so, and that Ebb's
// own advice repairs the damage.
//
// Each case gets an installation of its own: two PostgreSQL servers, a broker and a registry behind
// proxies, and one process per service. A booking service writes to its own database. Ebb charges
// each booking at an idempotent API with refunds, and issues a voucher at an API without
// idempotency. The test uses only the binary, the service's SQL, the servers' administration and the
// APIs' ledger.
//
// Recovery scenarios belong here. Package tests run the rules of a recovery in one process. The
// end-to-end and container suites keep only what neither can show, such as `ebb up`, Kafka Connect
// and the commands of the guides.
//
// This package is not a supported API, and can change in any release.
//
// # The check
//
// When the faults have ended:
//
//  1. The ledger agrees with the service's database, or `ebb status` names each wrong booking or
//     its period.
//  2. A scripted operator runs the commands that Ebb suggests. It answers questions from the ledger,
//     and accepts only losses that the test caused.
//  3. The ledger is then right, also for new bookings, and status is clean.
//
// No effect may be repeated at any time. A harmless fault must report no loss, and neither it nor a
// transient fault may need a repair. If the recovery guide quotes a case, Ebb must have printed those lines.
//
// The tests named TestRunAll use the same installation and the same check, with replicas of
// `ebb run all` in place of the services. In those named TestProgram, each replica is a program
// that calls ebb.Run with a Go handler, and there is no registry.
//
// # Running
//
//	make faults                                              # each fault, and a few pairs
//	make faults FAULTS_FLAGS='-run Table/source_slot'        # some faults
//	make faults FAULTS_FLAGS='-run Overlap -seed 7 -schedules 1 -overlap 3'
//	make failovers failovers-debezium                        # with PostgreSQL 17 first in PATH
//	make faults FAULTS_FLAGS='-run Healthy -healthy 10m'
//	make faults FAULTS_FLAGS='-run Outage -outage 1m'        # which calls a failover or restore leaves in doubt
//	make faults FAULTS_FLAGS='-run Table/source_slot -debezium quay.io/debezium/connect:3.7.0.Final'
//
// A seed determines the faults of a schedule and their order. It does not reproduce timing. A failure
// prints the schedule and the operator's transcript.
//
// # Adding a fault
//
// Add a row to the table in table_test.go. Schedules combine it with any other, so it must work while
// the installation is already damaged.
package faults
