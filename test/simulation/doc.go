// Package simulation searches for orders that break the promises of docs/guarantees.md. `make simulate` runs it, and
// CONTRIBUTING.md says what to do about a failure.
//
// A seed decides a project and up to 30 orders: what the service writes, how the APIs answer, what is delayed, and
// which offers the operator takes. [Simulator.Explore] makes those moves against the real store, endpoints, advice and
// previews, from one goroutine and under a virtual clock. After each move, package oracle judges the orders that have
// changed. [Simulator.Shrink] reduces a failure to a short story, which [Simulator.Play] replays without the generator.
//
// This package is not a supported API, and can change in any release.
//
// # What is not real
//
//   - The topic is a slice, so records are not decoded, and dead letters are not retried.
//   - The driver takes the place of package worker. It claims all that is due, and imitates the circuit breaker's verdict.
//   - An API processes a request at once. Only its response can be late or lost.
//   - A Go handler returns at once, so it takes no locks.
//   - There are no recoveries, replays or erasures. The model and the fault table cover those.
package simulation
