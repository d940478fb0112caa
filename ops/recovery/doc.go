// Package recovery restores a database that was set back: restored, failed over to a standby that lagged, or copied. What it has forgotten
// is in Kafka. No external system is called.
//
// # Model
//
//	owner     another installation's database, or a copy of a running one, is rejected                                        read-only
//	look      events in Kafka, behind the offsets that the database remembers, whose ids it does not know: they are lost      read-only
//	begin     a row in ebb.database_identities: from now on no role starts
//	stream    slot and topics are created again if they are lost, and the events that they miss are published again (package republish)
//	ids       the sequences of orders and completions are set above the ids in Kafka
//	orders    orders of lost events are inserted again, with their states
//	sagas     the events of all destinations are stored up to the ends of their topics, without claims
//	decisions journal entries are applied: saga checkpoints, pauses, holds, erasures; destination versions precede the sagas
//	results   published results settle their steps; other open steps may have happened (saga.Aggregate.Restore)
//	outcomes  the orders get the states of their sagas
//	groups    the consumer groups go on at the offsets in the database
//	finish    the row is marked as done, unless there is a [Loss] that the operator has not accepted
//
// [KeepEnds] notes every few seconds where the topics end, in the database and then in Kafka. So the database remembers an offset for each
// topic, and one that was set back is recognised although nothing has read since.
//
// # Invariants
//
//   - Lost events are found by their ids, from the offsets that the database remembers to the ends of the topics: neither a clock nor the newest
//     row decides, since a role may have written after the loss. Records that Kafka has deleted are reported as a [Loss].
//   - Every part is repeatable, so that a killed recovery can be run again.
//   - Nothing is guessed: a step that may have happened is in doubt (G3), a record that cannot be read is a dead letter, and an order id that two
//     orders have is left alone and reported.
//
// # Failpoints
//
// recover.begun, recover.stream, recover.ids, recover.orders, recover.sagas, recover.results, recover.outcomes, recover.groups (package
// failpoint).
package recovery
