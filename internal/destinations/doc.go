// Package destinations decides which versions of destination files to register, and keeps each
// process in sync with the registered ones.
//
//	files ── NewPlan ──▶ versions in PostgreSQL ── Runner ──▶ one function per destination
//
// Package apply registers what a [Plan] proposes. Consumers and the compensator read no files:
// a [Runner] starts, restarts and stops their work for the latest version of each destination.
//
// Files are not checked against event schemas, because Ebb sees a source's schemas only in its
// records. A file's test cases find a misspelled field.
//
// # Refusals
//
// [NewPlan] first checks each file on its own. It refuses a file that
//
//   - cannot be parsed, or has the name of another file's destination,
//   - belongs to no known source,
//   - moves a call that open orders need to another event, unless the plan prunes,
//   - changes between HTTP and Go under a name that has had a successful call, or
//   - uses redact without an encryption key.
//
// It then checks a source's destinations together. It refuses a file that
//
//   - fails [config.CheckSet] or [CheckRelations], for example because it depends on an unknown destination,
//     receives an event type that has no rule for repeats or is misspelled, or could drop a required call unnoticed,
//   - appears to repeat the call of an active destination, or to rename one without saying so, or
//   - would leave a create event without a destination.
//
// A refused file is a [Fault], and so is the missing file of an active destination. Ebb does not guess
// which other files are right without it, so a fault holds back every change of its source.
package destinations
