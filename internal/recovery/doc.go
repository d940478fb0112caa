// Package recovery repairs a database that was rewound by a restore, a failover to a lagging
// standby, or a copy. It rebuilds the lost data from Kafka and calls no external system.
//
// Numbers such as G3 refer to the guarantees in docs/guarantees.md.
//
// # Plan and apply
//
// [Recovery.Plan] and [Recovery.PlanSource] only read. A dry run prints the plan's Preview, which only reads
// too. Apply takes the operator's [Decisions] and is the only method that writes. It reads again whatever
// may have changed since the plan, so a stale plan cannot make it restore or resend the wrong events.
//
// # Model
//
//	owner     reject another installation's database, a copy of a running one, or an unknown address (read-only)
//	look      find lost events, which follow the stored offsets and have unknown IDs (read-only)
//	foreign   if another database may have written them, require Config.ImportForeign (read-only)
//	keys      require the encryption keys of the lost results, unless their loss is accepted (read-only)
//	begin     insert a row into ebb.database_identities, which prevents services from starting
//	stream    recreate a lost slot or topics, and republish missing events (package republish)
//	ids       advance the completion sequence past the numbers in Kafka
//	doubt     store the lost period of each source whose topic has lost records too
//	sagas     store the events that the lost database may have had, without claiming steps; that is all of
//	          them unless every process has reported (dbidentity.Reach)
//	decisions apply journal entries: saga checkpoints, pauses, holds and erasures
//	          (destination versions are applied before the sagas)
//	results   resolve steps from their published results; other open steps may have taken effect
//	          (saga.Aggregate.Restore), and so may the announced undos (sagastore.UndoNotice)
//	groups    reset the consumer groups to the stored offsets
//	finish    mark the row as done, unless there is a Loss that the operator has not accepted
//
// [TrackEndOffsets] records the topics' end offsets every few seconds, first in the database and
// then in Kafka. The database therefore has an offset for each topic, and a rewind is detected even
// if no consumer has read anything since.
//
// # Invariants
//
//   - Lost events are found by ID, by scanning from the stored offsets to the end offsets. Neither
//     a clock nor the latest row is relied on, because a service may have written after the loss.
//     Records that Kafka has deleted are reported as a [Loss].
//   - Every phase is idempotent, so a killed recovery can be rerun.
//   - Recovery never guesses. A step that may have taken effect is in doubt (G3), and an
//     unreadable record becomes a dead letter.
//
// # Failpoints
//
// recover.begun, recover.stream, recover.ids, recover.doubt, recover.sagas, recover.results,
// recover.groups, recover.connector (package failpoint).
package recovery
