// Package simulator simulates the external systems that orders are sent to: inventory, fraud check,
// shipping, billing, notifications and a CRM. They fail at the rates in [Settings] and as scripted
// by [Fault].
//
// # Ledger
//
// The ledger is a JSON Lines file. It records each call on arrival, and later its result and
// [Effect], if any. Charges, refunds and stock holds are examples of effects. An effect is written
// to disk before the response is sent, so the ledger remains accurate after a kill -9. [Check]
// detects duplicate effects and incorrect undos.
//
// # Idempotency
//
// A destination stores its response for each Idempotency-Key, whether a success or a rejection, and
// replays it with the Idempotent-Replayed header. Reusing a key for a different request returns
// 422. A retry while the first call is being processed returns 409 with the code in_progress. An
// "unavailable" response means that the call had no effect, and is not stored. Calls without a key
// are never deduplicated. GET /api/NAME/by-key/KEY returns the stored response with the status
// "done", "rejected" or "in_progress", or 404.
//
// # Rejections
//
// A destination rejects an order with 422 if [Settings] lists the order for it. Destination NAME
// also rejects an order if the body of any of the order's calls contains "reject-NAME", for example
// in the customer ID.
//
// # Lost responses
//
// If the body of a call to destination NAME contains "lose-NAME", the destination processes the call
// and closes the connection without responding. A retry with the same key gets the stored response.
package simulator
