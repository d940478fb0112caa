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
// No flag tells the code that it is in a dry run, because a dry run never calls the code that
// writes. An option that changes what counts as lost, such as a takeover, is an input of the plan.
// The other decisions apply afterward.
//
// A plan is not a list of writes, because services keep running while it is made. The rows to
// resend are read once the services have stopped, and only a dry run counts them in advance.
//
// `ebb recover` first applies pending migrations and registers lost schemas, because a plan needs
// both. It recovers Ebb's database, then each stream, and resumes the connectors last. Kafka
// Connect does not record who has stopped a connector, so only a paused one stays halted.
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
// # When the reach is unknown
//
// The reach says how far the processes had stored each topic. A recovery normally stops there, so
// the events of the outage are not in doubt. In these cases, it reads the sources' topics to their
// end instead, and puts every new event in doubt:
//
//   - A process has not reported in time. It may have been killed or frozen, and may have stored
//     anything.
//   - Kafka has lost records, which may include an announcement, or the record through which an
//     event was first stored.
//   - The identity topic was recreated or truncated, or has expired beyond the last fence.
//   - The database has never been used, so it cannot tell whether the identity topic is complete.
//   - Kafka has a result for an event beyond the reach, which proves the reports wrong.
//
// Even with a known reach, a later cancel has its undos in doubt if its aggregate was open in the
// restored database, or changed in the lost period. A rejection or an operator may have started the
// same undos without leaving a record.
//
// # Operator actions
//
// An action is lost if its journal entry had not reached Kafka. The undos of a cancel or a redo are
// announced before they are sent, so a recovery knows of them even then. It cancels such an aggregate
// again, with its undos in doubt, and reports a redo as a [Loss]. Nothing shows a lost replay, or the
// lost retry of a dead letter, although its calls may have been made.
//
// # Addresses of sources
//
// Each source has one stored address: the one at which the monitor last saw its stream healthy. The
// relay may use another, so after a restart or a failover it waits until the monitor has checked the
// server. `ebb apply` and `ebb recover` can store their own address too, until the monitor's next
// check. See [cdc.Assessment.MayBeCopy], and package dbidentity for the addresses of Ebb's database.
//
// # Limits
//
// docs/limits.md lists the losses and the copies that a recovery cannot detect. The reach can also
// be too short if an admitted copy shares the identity topic, or if a repair has deleted the
// offsets of a killed process. A truncated partition is reported again by every recovery from a
// loss, until it has grown back to the reach.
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
