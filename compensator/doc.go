// Package compensator undoes the steps of failed sagas in reverse order.
//
// Numbers such as G9 refer to the guarantees in docs/guarantees.md.
//
// This package is not a supported API, and can change in any release.
//
// # Model
//
// When a destination rejects a step or an aggregate is canceled, the transaction that records it
// marks the saga FAILING, which prevents new forward calls. This package drives the compensation:
//
//   - signals.go consumes outbox.event.compensation. A CompensationRequested moves the saga to
//     COMPENSATING.
//   - readers.go consumes the topic of every source, each in its own consumer group. A cancel
//     marks the aggregate's earlier sagas FAILING and leaves a cancel marker for events not yet
//     consumed. As the only group that every source has, it also stores the events that no file
//     mentions as dead letters.
//   - undo.go makes each destination's undo calls as package saga releases them, until the saga is
//     COMPENSATED.
//   - A sweeper runs every second and applies the same transitions to sagas that have been FAILING
//     for too long or have passed a deadline.
//
// internal/saga/compensate.go decides which step to undo next.
//
// internal/store/sagastore/compensations_hold.go detects when one destination fails too many sagas
// in a row. Its further rejections then park until an operator retries them or runs
// `ebb saga undo-held --destination NAME`.
//
// Package consumers/worker makes undo calls the same way as forward calls, with leases, retries,
// lookups, a circuit breaker and the destination's limits. The compensator serves every registered
// destination, even a removed one. The exception is a Go handler, which makes its own undo calls.
//
// # Editing a destination file
//
// Editing "undo:" does not change the refund of an existing charge, because the undo request is
// rendered and stored when its step succeeds. An undo takes its settings from two versions:
//
//	the version that made the call   the undo's method, path, headers and body; idempotent; the
//	                                 retry limits
//	the latest version               base_url, auth, timeout, concurrency and rate_limit
//
// For example, a rotated password applies to the refund of an old order, but a new field in the
// undo's body does not. Only an operator replaces a stored undo, by retrying one that has parked
// without an effect. docs/guides/changes.md#edit-a-destination lists every setting.
//
// # Invariants
//
//   - No saga depends on message delivery. A lost, late or duplicate message affects only when a
//     saga is compensated, not whether or how often (G9, G11).
//   - A FAILING saga starts no forward calls even if no compensator is running, because it is
//     fenced in the transaction that marks it FAILING.
//
// # Failure behavior
//
// Any number of compensators may run concurrently. Each transition is applied once under the
// aggregate's lock, and each call is claimed by one compensator. If none is running, forward calls
// continue, and failed sagas wait and are reported by `ebb status`.
package compensator
