// Package worker calls external systems. It claims due steps, sends their requests and records the
// results.
//
// Numbers such as G2 refer to the guarantees in docs/guarantees.md.
//
// This package is not a supported API, and can change in any release.
//
// # Model
//
//	Consumer, per destination                 Process.Undo, per destination (compensator)
//	Kafka ──poll──▶ ingest ──▶ PostgreSQL ◀── scheduled by package saga, latest success first
//	                               │ wakeup, timer, poll
//	                               ▼
//	             dispatcher ── claim ──▶ attempts ──▶ recorder ──▶ PostgreSQL
//	                 ▲   free slots, rate, breaker        │ group commit
//	                 └────────────────────────────────────┘
//
// A Consumer makes forward calls and Process.Undo makes undo calls, using the same code. Pending
// retries are rows in PostgreSQL rather than goroutines, so a finished attempt holds no resources.
//
// # Limits
//
// A destination's concurrency and rate limits cover all of its calls. Within a process, both
// directions share one pool of slots and alternate under contention. Processes send heartbeats
// every three seconds and divide the limits according to each direction's backlog.
//
// Polling and the memory budget are per process. An idle destination costs no statements, and one
// that subscribes to none of a busy topic's events polls it rarely.
//
// # Circuit breaker
//
//	        three consecutive destination failures on distinct sagas
//	CLOSED ──────────────────────────────────────────────────────────▶ OPEN
//	   ▲                                                                │ one probe at a time,
//	   └── one more slot per normal response ◀── RAMPING ◀── response ──┘ with backoff
//
// While the breaker is ramping, each failure halves the slots, and consecutive failures reopen it.
// A destination that fails a third of its calls therefore gets as much traffic as it can handle,
// instead of being cut off after every failure. An attempt with no response neither opens a closed
// breaker nor counts as recovery for an open one. Until the breaker closes, attempts are probes,
// which do not count toward the retry limit. Calls and undos have separate breakers. Processes do
// not share breakers, because one with a broken network would open the breaker for all.
//
// A call that still fails after a later request has been processed fails by itself, as when an API
// replays a 500 for its key. Its attempts count, so it reaches its lookup. The breaker ignores it
// while its status stays the same. Otherwise a few such calls would keep a healthy destination down.
// A 502, 503, 504 or timeout is ignored only if a request was processed since the previous attempt.
// Once the breaker opens, every failure belongs to the outage again, until a new request is processed.
//
// # Invariants
//
//   - G2: a record's offset is committed only after the record is in the saga store.
//   - G3: a request is sent only after its claim is committed, and only if enough of the lease
//     remains for the whole call.
//   - G4: every attempt sends the request that was stored by the first claim.
//   - G10: on shutdown, no new calls start and calls in flight have the grace period to finish.
//     Interrupted calls are released without counting as attempts.
//   - G12: no transaction is open during a call.
//
// # Failure handling
//
// During a database outage, ingestion blocks and results are buffered in memory. The process does
// not expire leases until it has been connected for a full lease. During a Kafka outage, claims and
// calls continue.
//
// An event that cannot be decoded, whether because of the schema registry, its schema or its
// payload, is stored without a body. Its step is retried as if the destination were down, and is
// parked with the reason if decoding keeps failing. Later events of the same aggregate wait
// behind it.
// A record without a valid ID, type or key is stored verbatim as a dead letter. A null value is
// skipped and counted.
package worker
