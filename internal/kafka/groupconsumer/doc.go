// Package groupconsumer consumes topics in a consumer group and passes each poll's records to a
// handler that stores them. Consumption starts from the offsets in the saga store.
//
// Numbers such as G2 refer to the guarantees in docs/guarantees.md.
//
// # Model
//
// An assigned partition starts at the lower of its stored offset and its group offset, or at
// whichever exists. If neither exists, it starts at [Config.Since]. The consumer then loops:
//
//	poll ─▶ Handle (store records and next offset atomically) ─▶ mark for group commit
//
// # Invariants
//
//   - A record is marked for the group commit only after Handle returns nil (G2).
//   - Offsets of ignored records may be stored half a second late. After a crash, those records are
//     reread and ignored again.
//   - The poll loop only dispatches work, so a rebalance waits for at most one transaction and
//     never for an API call.
//   - A reset, deleted or mistyped group offset skips no records, because the saga store has its
//     own offset and rereading is harmless (G11).
//
// # Failure behavior
//
// Handle is retried with the same records until it succeeds or the consumer stops. A consumer that
// keeps failing leaves its group until it recovers, because another member may be able to reach the
// store.
//
// The consumer never skips records silently. At startup and while reading, it passes the evidence
// to [Config.Losses] first. If records were deleted before they were read, it then resumes after
// them. If a topic was recreated, or truncated below a stored offset, the same offsets refer to other
// records, so Run returns an error that names the fix.
package groupconsumer
