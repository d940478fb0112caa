// Package simulation searches for orders that break the promises of docs/guarantees.md, other than by the exceptions of
// docs/limits.md. `make simulate` runs it, and CONTRIBUTING.md says what to do about a failure.
//
// A seed decides a project and up to 30 orders: what the service writes, how the APIs answer, what is delayed, and
// what the operator does, to one order or by filter. [Simulator.Explore] makes those moves against the real store, endpoints,
// advice and previews, from one goroutine and under a virtual clock. After each move, package oracle judges the orders that
// have changed. [Simulator.Shrink] reduces a failure to a short story, which [Simulator.Play] replays without the generator.
//
// A generated story has comments that say what Ebb did, which stop being true once the fault is fixed. To keep the story
// in testdata, replace them with a header: a comment of one sentence, at the top of the file, that says what it proves.
//
// A regression test is a story, and not a seed, because a seed means something else after any
// change to a generator or to Ebb's offers. Each story's trace is stored too, because the oracle
// accepts every ending that keeps the promises, and a fault can change a story without breaking
// one. A trace has no stored fields or times, which a refactoring may change.
//
// Only an order's first violation counts, because the later ones are usually its consequences. A
// common fault can therefore hide a rare one until it is fixed.
//
// The simulation runs on PostgreSQL. A store in memory would be faster, but statuses, holds and
// findings are partly SQL.
//
// This package is not a supported API, and can change in any release.
//
// # Judging by money
//
// Each call can keep its promise while the order ends wrong, for example if an operator undoes an edit that has voided
// the old authorization. [Simulator.ExploreCheckout] searches for such endings with the same scheduler. It plays the
// shipped files of examples/checkout and its variants, with the shop and the providers of package money, which also judges
// the orders. The operator takes any truthful action that Ebb accepts, replays orders, and deploys one example over another
// with package apply. Half of those deployments begin with a file that is broken or missing. A refusal is never a failure.
//
// A deployment is one pass without a dry run, as a watcher makes it. A stored story excuses each
// failure that has all of its causes. Unlike a list of seeds, that still holds after a change of
// Ebb, but a known fault can hide another with the same causes. The search prints such a failure if
// its signature is new.
//
// [Simulator.ExploreProviders] divides the checkout's payments between two providers by currency while orders wait, and
// rolls that back. Its operator chooses the new conditions whenever Ebb accepts them, unless an order is further at one provider.
//
// [Simulator.ExploreVariant] plays a prepaid shop, store credit and a fee, whose calls no undo covers. Its provider also sends
// webhooks about finished calls, some of which report a failure.
//
// Those searches do not cover yet:
//
//   - The examples that are not in story.Examples, free orders, and stock that sells out.
//   - Commands that select several orders, answer sheets, other uses of --prune, and payloads that contradict a result.
//   - A provider that loses data or forgets a key, so a resend never takes effect.
//   - Late or lost outcomes. The shop reads them after each move, and only a parcel can leave too late.
//
// # What is not real
//
//   - The topic is a slice, so records are not decoded, and dead letters are not retried.
//   - The driver takes the place of package worker. It claims all that is due, and imitates the circuit breaker's verdict.
//   - An API processes a request at once. Only its response can be late or lost.
//   - A Go handler returns at once, so it takes no locks.
//   - There are no recoveries or erasures, and only examples have replays. The model and the fault table cover the rest.
package simulation
