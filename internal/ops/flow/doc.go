// Package flow runs whole orders through a project's files, without Kafka and without calling an API. It
// backs `ebb test` and package consumertest.
//
// A flow lists what happens to one order, and the calls that each step must cause. [Run] plays each flow of a
// [Project]. It can also play the flow's variations, in each of which one thing goes differently, and report
// how they end.
//
// # Model
//
// The package decides nothing about a saga. An [Engine] drives the real saga store and the real endpoints from
// one goroutine, in turns:
//
//	tick    the clock advances by a millisecond
//	sweep   failing sagas start their compensation, without waiting for its message
//	claim   each destination claims at most one due step in each direction
//	call    the claimed calls are made, in the order of their destinations' names
//
// Turns repeat until nothing is due. All claims precede the calls, because production runs destinations at the
// same time: a rejection does not stop a call that was due together with it.
//
// Three things differ from production:
//
//   - Responses come from the flow, or from the samples in the destination's test file.
//   - The clock moves only when the engine moves it. See [Migrate].
//   - Nothing is random. Retries have no jitter, and IDs and keys are those of package dryrun.
//
// A run therefore gives the same result every time.
//
// # Go handlers
//
// By default, a stand-in returns the result and the output that the flow states. With [Handlers], the real handler is
// called, and what the flow states is an expectation. Its idempotency keys are random, but results show them as those of
// package dryrun.
//
// # Invariants
//
//   - Only a real handler can send a request, and no address or secret is resolved.
//   - Each run has an empty database, because compensation holds and lookups read other orders.
//   - Statuses, headlines and effects come from package inspect, so they are those that the console shows.
package flow
