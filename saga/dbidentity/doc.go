// Package dbidentity decides whether a role may use its database: it must be the one that belongs to the role's Kafka, and must not have been
// set back since.
//
// # Model
//
//	ebb.database_identities   number, token, server (system identifier, timeline), topic id   restored with the database
//	ebb.database-identity     number, token, server                                           a compacted topic: never restored with it
//	ebb.offsets               up to where each consumer group has stored its records          ≥ the offset that the group has committed to Kafka
//	ebb.verified_topics       topic ids and the server start at the last check                see [History]
//
// A [Checker] compares them: at its start, every few seconds, and when its role connects to another start of the server. It admits the
// database, or refuses it with a [RefusedError] that ends the role. A check without a result is repeated. Records are no evidence: anybody may
// write them.
//
//	closed ──a check passes───▶ admitted: this start of this server ──another start──▶ closed
//	   │ refused                          │ refused
//	   ▼                                  ▼
//	  the role ends                     the role ends
//
// # Invariants
//
//   - A pool with a [Checker.GuardPool] gives out no connection to a start of a server that was not admitted, from [Checker.Start] on. So no
//     transaction is made between a restore and the check after it.
//   - A checker that admits its server holds a shared advisory lock, which a recovery takes exclusively ([Recovery]): roles and a recovery
//     never work at the same time. Without its lock a checker refuses connections.
//   - A checker never admits an identity with another number than its first: its process has data of the earlier history in memory.
//   - The number in Kafka never decreases. A recovery writes it there when it begins, so that roles on other copies of the database end.
//   - Every admitted service is a member of [PresenceGroup], so a recovery can detect services that use another copy.
//
// If the database or Kafka does not answer, nothing changes: an admitted server stays admitted.
package dbidentity
