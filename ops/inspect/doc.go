// Package inspect reads the saga store for people: why orders wait, what was sent and answered for them, and records that could not be read.
//
//	Causes  ──▶ why orders wait for each destination: since when, how many, and a command that helps
//	Explain ──▶ the same for each saga and step, or the step, saga or person that comes first
//	ReadStatus ─▶ what is wrong now, by cause, with what the orders are worth
//	Why     ──▶ the answer for any id
//	Details ──▶ the attempts of each step, with masked requests and replies
//
// Every place that says why an order waits uses it: `ebb status`, `ebb why`, `ebb saga` and the console.
//
// # Invariants
//
//   - It only reads, and takes no lock on an aggregate. Times are the database's.
//   - The key, headers and value of a dead letter are the bytes that were read from Kafka.
//   - What the step's version of the destination's file or the newest version redacts is masked. If neither is known, nothing is shown (G13).
//   - Search and Compare read only masked data and never decrypt an event.
//
// # Failure behaviour
//
// A view is read by several statements, so a saga that changes meanwhile may show a step before the change and an attempt after it. If a
// version of a destination is not registered, the reason of a wait is a general one.
package inspect
