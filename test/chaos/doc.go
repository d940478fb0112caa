// Package chaos sends thousands of orders through a pipeline whose processes are repeatedly killed
// with SIGKILL. The destination APIs are unreliable: they drop responses, reject duplicates, return
// HTML instead of JSON, process requests late, and rate limit customers. At the end, each order
// must either match the APIs' ledger or require operator action because a destination cannot report
// the outcome of a call (G12). A second service, with an outbox on its own server, sends bookings
// through the same pipeline, and must receive the correct outcome of each. A third sends checkouts that
// span several events, time out and repeat their creates. Its API notes every refund after a capture,
// every second live create and every release of stock while a payment is live.
//
//	make chaos                                  # 10,000 orders
//	make chaos CHAOS_FLAGS='-for 5m -seed 42'   # as many as fit into five minutes
//
// The test requires the build tag chaos, which `make chaos` passes.
//
// A seed determines the orders, the response to the nth call of each step, and the sequence of
// kills. It does not reproduce process timing.
//
// Numbers such as G12 refer to the guarantees in docs/guarantees.md.
//
// This package is not a supported API, and can change in any release.
package chaos
