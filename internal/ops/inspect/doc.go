// Package inspect gives operators views of the saga store: why aggregates are waiting, their
// requests and responses, and unreadable records.
//
//	Causes      why aggregates wait for each destination, since when, and what to do
//	Explain     the same per saga and step, or the step, saga or operator that blocks it
//	ReadWork    the blocked aggregates as findings, with their value; package health reports them
//	Resolve     the aggregate or saga that a reference such as booking/77 identifies
//	Why         the explanation for any ID
//	Details     each step's attempts, with masked requests and responses
//
// This package reads the facts. Package explain words them, and suggests commands.
//
// Numbers such as G13 refer to the guarantees in docs/guarantees.md.
//
// # Invariants
//
//   - The package is read-only and takes no aggregate locks. Times use the database's clock.
//   - A dead letter's key, headers and value are the exact bytes read from Kafka.
//   - A field is masked if either the step's version or the latest version of the destination file
//     redacts it. If neither version is known, nothing is shown (G13).
//   - An event's field is masked if it may flow into a redacted field of any version of its source's
//     destinations, or if it repeats such a field's value.
//   - Lists, filters and searches use only what is left after masking. That includes the customer and
//     search IDs, except that an admin may match masked ones.
//
// A value in another step's response is masked when it is shown, and not when it is stored, because
// a later step or an undo must still read it. Viewers cannot open an encrypted event, because it
// may hold fields that no destination receives, and that no file can therefore redact.
//
// # Queries
//
// SQL only selects and counts. Where a list has to restate a rule of the state machine,
// TestSQL_AgreesWithGo compares the two. Nothing restates the ordering rules; ask
// saga.Aggregate.Waits.
//
// A problem is a [Filter], so its count, its list and its bulk action agree. A page reads a bounded
// number of finished sagas. Counts come from a sample or stop early, and say so.
//
// # Failure behavior
//
// Sagas and their steps are read as of one moment, but their attempts are read afterward. A saga that
// changes concurrently may therefore show a step from before the change and an attempt from after it.
package inspect
