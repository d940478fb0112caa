// Package postgres stores orders in PostgreSQL and writes each order event to the outbox in the
// same transaction as the change.
//
// This package is not a supported API, and can change in any release.
//
// # Data model
//
// The service has its own database. Migrate creates these tables in its "orders" schema:
//
//	orders            the current state of each order
//	outbox            the events; see package outbox
//	request_keys      the original response for each Idempotency-Key
//	dead_letters      the Kafka records that could not be applied
//
// Store changes orders in these transactions:
//
//	method          transaction
//	Create          claim key, insert order, insert OrderCreated, store response
//	UpdateStatus    claim key, lock order, update, insert OrderStatusUpdated, store response
//	Cancel          claim key, lock order, update, insert OrderCanceled, store response
//	SoftDelete      lock order, update
//	ApplyOutcomes   lock orders by ascending ID, update
//
// # Invariants
//
//   - Package order decides every status transition while the order's row is locked (SELECT … FOR
//     UPDATE). Changes to an order never interleave, and an event never carries a status that the
//     order did not have.
//   - An outbox row exists if and only if its change was committed. An order has the ID of its
//     create event from the moment it is inserted.
//   - A repeated Idempotency-Key returns the original response byte for byte and has no side
//     effects. A concurrent request with the same key blocks on the unique index and proceeds if
//     the first one rolls back.
//   - Applying outcomes is idempotent, because the order stores the last revision applied.
//
// # Errors
//
// Invalid requests return the errors defined in package order. If the database is unavailable,
// methods return an *order.UnavailableError. Its InDoubt field is true if the connection was lost
// during commit, leaving the result unknown. Retry with the same key to determine the result.
//
// The transaction stays open while an Encoder queries the schema registry, so warm the Encoder's
// cache before using the store.
//
// # Failpoints
//
// The package defines producer.create, producer.status, producer.cancel, producer.delete and
// producer.outcome, each with the suffixes .before-commit and .after-commit.
package postgres
