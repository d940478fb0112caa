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
// # Calls and samples
//
// A call without a response takes the first sample with its kind and result. If the destination has routes, the
// samples of the call's own route come first. If a flow gives a request another ID than its sample has, the samples
// for that request's polls, webhooks and undo take that ID too.
//
// A flow need not list a request that is not sent, because its condition is false, it cannot be rendered, or its
// delay finds no valid time. To check it anyway, the flow lists it with the result skipped or parked.
//
// Nor need a flow list the polls that stay pending. It would otherwise depend on the polling schedule, and a change
// of retry.base would break it.
//
// If an event becomes a dead letter, the flow's status is "Needs action". The console's status of an order ignores
// dead letters, but "Completed" would hide a lost event. If no destination receives any of the flow's events, the
// status is "Nothing is sent".
//
// # Time
//
// If a step lists a retry or a poll, the clock jumps to the time at which it is due. A wait stops at each delay that
// it covers, so the calls are made in the order of their times. A flow can end during a delay, with the status Waiting.
//
// A flow fails if its order is idle for longer than the source's retention, even if an installation would keep it
// longer. Waits add up until the next event or call. An order is not idle while a step sleeps.
//
// # Variations
//
// For each request, there is a variation in which:
//
//   - It is rejected.
//   - It is blocked, and the flow's next event arrives.
//   - Its undo is rejected, if the flow or a variation undoes it.
//
// A request can be pending if it has such a sample, or if its Go handler has a poll or a callback. It then stays pending
// past its timeout in one variation, and a cancel arrives while it is pending in another. If Ebb cannot abort it, a
// third waits for retry.max_elapsed too.
//
// The other variations change the events:
//
//   - A cancel follows each other event, each wait in which a delay ends, and a last step that is a callback or a wait.
//   - After each added cancel, the service still writes the flow's remaining events.
//   - The flow's next event arrives before a wait in which a delay ends.
//   - Each event is written again after the last step, under a new event ID.
//   - Each type of event other than a create, including an added cancel, arrives for an order that Ebb does not know.
//
// No variation loses a response, because the ending would depend on whether the API honors the idempotency key.
//
// Unless it says otherwise, a variation skips the flow's remaining steps. Every call that the flow does not list
// succeeds. A pending request stays pending until Ebb aborts it, and the poll after the abort reports a rejection. A
// variation goes on until all delays have passed, unless it is about a timeout.
//
// An added cancel has the payload of the flow's own cancel. If the flow has none, it takes one from another flow, or
// else uses {}. If that payload names an attempt, each variation makes it name the latest one.
//
// A variation is not run if a sample is missing, or does not fit the flow. A rejected undo needs no sample. Without
// one, it gets a 422 with the body {}, which leaves its outcome unknown if no rule matches.
//
// The text report omits a variation that an earlier flow has with the same requests and ending. JSON has them all.
// A call that is still in effect is shown with its response's id, or else with the value that its undo reads.
//
// # Go handlers
//
// By default, a stand-in returns the result and the output that the flow states. With [Handlers], the real handler is
// called, and what the flow states is an expectation. Its idempotency keys are random, but results show them as those of
// package dryrun.
//
// If the flow states no output, a stand-in returns one that has only the ID that callback.id reads. Its poll repeats
// the pending output. A flow states the output of an undo in the same way as that of a call.
//
// # Invariants
//
//   - Only a real handler can send a request, and no address or secret is resolved.
//   - Each run has an empty database, because compensation holds and lookups read other orders.
//   - Statuses, headlines and effects come from package inspect, so they are those that the console shows.
package flow
