// Package outcome consumes the saga topic and applies saga outcomes to orders.
//
// It handles SagaCompleted, SagaPartiallyCompleted, SagaCompensated, SagaParked, SagaResumed and
// SagaKept. Tombstones and other event types are skipped.
//
// Numbers such as G2 refer to the guarantees in docs/guarantees.md.
//
// This package is not a supported API, and can change in any release.
//
// # Invariants
//
//   - An offset is committed only after its record has been stored, dead-lettered or found to be
//     irrelevant (G2). A crash before the offset commit causes redelivery, and the store ignores
//     revisions that it has already applied (G11).
//   - Records within a partition are applied in order.
//
// # Error handling
//
//	failure                            handling
//	database or registry unavailable   wait and retry; nothing is skipped
//	schema ID not in the registry      retry for ten minutes, then dead-letter
//	undecodable record                 dead-letter and continue with the partition
//	unstorable outcome                 dead-letter and store the other outcomes
//	order not in the database          dead-letter
//
// Dead letters are rows of orders.dead_letters. To retry them, stop the service and delete its
// consumer group. After a restore, `ebb recover` sends the outcomes that the database may have lost.
//
// Any error not known to be caused by the record is treated as an outage, so that a missing table
// or grant does not dead-letter the entire topic.
package outcome
