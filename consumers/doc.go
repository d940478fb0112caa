// Package consumers runs saga steps that are written in Go. Use it to call a vendor SDK, gRPC, SOAP
// or a database. A plain HTTP API needs only a destination file.
//
// A handler has the same guarantees as an HTTP destination: its own consumer group, a stable
// idempotency key, stored results, retries, rate limits, compensation in reverse order, replay and
// the console.
//
// Package [github.com/ebbline/ebb] runs handlers inside Ebb, and package
// [github.com/ebbline/ebb/consumers/consumertest] tests them. Ebb's only other supported Go API is
// [github.com/ebbline/ebb/producer/outbox]. The rest is its implementation, and can change in any release.
//
// The guide is docs/guides/go-consumer.md.
//
// # Getting started
//
// Implement [Handler] and [Undoer]:
//
//	type Order struct {
//		OrderID     int64       `json:"orderId"`
//		CustomerID  string      `json:"customerId"`
//		TotalAmount json.Number `json:"totalAmount"`
//		Currency    string      `json:"currency"`
//	}
//
//	type Charge struct {
//		ID string `json:"id"`
//	}
//
//	func (p Payments) Do(ctx context.Context, call consumers.Call[Order]) (Charge, error) {
//		id, err := p.sdk.Charge(ctx, call.IdempotencyKey, call.Input.TotalAmount)
//		if errors.Is(err, sdk.ErrDeclined) {
//			return Charge{}, consumers.Reject(err)
//		}
//		return Charge{ID: id}, err
//	}
//
//	func (p Payments) Undo(ctx context.Context, call consumers.Call[Order], c Charge) error {
//		err := p.sdk.Refund(ctx, call.IdempotencyKey, c.ID)
//		if errors.Is(err, sdk.ErrRefundRefused) {
//			return consumers.Reject(err)
//		}
//		return err
//	}
//
// Wrap only a final refusal in [Reject]. Both methods return any other error as it is, which tells
// Ebb that the call may have taken effect. A handler whose file has "undo: none" needs no Undo.
//
// Declare the destination next to the other destination files, in consumers/payments.yaml.
// `ebb up` or `ebb apply` registers the file, and new events then wait for the handler.
//
//	destination: payments
//	aggregate: order # optional if the project has exactly one source
//	on: OrderCreated
//	handler: go
//	after: inventory # optional
//	timeout: 5s      # deadline of each call's context; 30s by default
//	idempotent: true # only if Do and Undo deduplicate by key
//	# find: true     # if and only if the handler implements Finder
//
// Serve it from your own program, with any number of replicas:
//
//	client := consumers.NewClient(consumers.Config{})
//	consumers.Add(client, "payments", Payments{})
//	err := ebb.Run(ctx, client)
//
// That program also runs all of Ebb's services. To serve only the handlers, in a process of their
// own, call [Client.Run] instead.
//
// The zero [Config] reads addresses from the environment or from a local `ebb up` (`make run`). If
// the program runs outside that directory, set EBB_DATA to the path of .ebb. Your program makes
// both the Do and Undo calls; Ebb's compensator still starts each compensation. `ebb status`
// reports a handler that no process serves.
//
// # Errors
//
// The returned error tells Ebb whether the call took effect:
//
//   - nil: it succeeded, even if it returned after its timeout.
//   - [Reject]: it had no effect and will never succeed. If Do returns it, Ebb compensates the saga,
//     unless the file's on_rejected says otherwise. If Undo returns it, Ebb parks the step, which
//     means that it waits for an operator.
//   - [RetryAfter], [Unavailable] or [Misconfigured]: it had no effect and is retried.
//   - [ErrPending] or [PendingUndo]: it was accepted, and its result will be known later.
//   - Any other error, a panic, a timeout or a crash: it is in doubt. So is any error that wraps a
//     context error or is returned after the context is done, and any error that wraps several
//     errors ([errors.Join], or more than one %w) unless all of them are classified alike.
//
// Return [RetryAfter] for a 429. Return a 5xx or a timeout unchanged, and never as [Unavailable],
// because the call may have taken effect. To keep a 5xx from parking the step, set "idempotent: true"
// or implement [Finder]. If the API needs longer to recover, raise retry.base. Setting
// retry.max_attempts makes a call count as rejected if Find does not find it after the last attempt.
//
// An idempotent handler may leave its transient errors unclassified. If it classifies them, a cancel
// need not wait for a call that was never sent.
//
// A panic in a method stops nothing else. As in any Go program, a panic in a goroutine that the
// method has started ends the process.
//
// Wrap an error in [WithCode] to name its cause. Ebb groups errors by their codes, and never by their messages.
// The circuit breaker and compensation holds count all errors alike.
//
// A call that is still running 15 seconds after its timeout fails the readiness check and appears
// in "ebb status".
//
// Turn off an SDK's own retries. Otherwise, its last error can hide an earlier attempt that took
// effect.
//
// # Secrets in errors
//
// Ebb stores and logs the message of an error or panic, and sends it in outcomes. It first reduces
// each URL to its scheme, host and port. A URL starts with a scheme and "://". It ends at the next
// space, or at its closing quote if it is in double quotes. Where a URL is too malformed to tell its
// host from a secret, Ebb writes "...".
//
// Ebb recognizes no other secret, so keep these out of the message:
//
//   - A key in a header, a request or a response.
//   - A connection string that is not a URL, such as "host=db password=abc".
//   - A URL that is percent-encoded as a whole, or printed field by field, as %+v prints a url.URL.
//   - A URL without a scheme. Ebb does remove those that the errors of net/http quote.
//   - A secret in a host name, or after a space in a URL that is not in double quotes.
//
// Ebb does not filter what your program logs itself.
//
// # Traces
//
// Call.Traceparent is the step's W3C trace context. Ebb does not put it into the context. With
// OpenTelemetry, extract it before you start a span, as examples/courier does:
//
//	ctx = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": call.Traceparent})
//
// Your program's own tracer provider exports that span. If Ebb exports traces, set
// OTEL_EXPORTER_OTLP_ENDPOINT for the handler too, and your span is a child of Ebb's span for the
// step. Without that variable, Traceparent is the event's own, and is empty if the event has none.
//
// # The output of an undo
//
// Only the handler knows how much an undo has moved. After a partial return, that is less than the charge. To
// record it, return an output from Undo:
//
//	type Refund struct {
//		ID    string `json:"id"`
//		Cents int64  `json:"cents"`
//	}
//
//	func (p Payments) Undo(ctx context.Context, call consumers.Call[Order], c Charge) (Refund, error)
//
// Ebb stores and masks it like the output of Do, unless it is empty. The order's page and `ebb why` show it, the
// search finds its values, and outcomes carry it as results.*.undo.response. Without one, Ebb shows no amount for
// the undo. Of its arguments, Ebb shows only the IDs of the original call.
//
// FindUndo, PollUndo and UndoByKey must return the same type. As with Find and Poll, an empty output from FindUndo
// or PollUndo is an error. An idempotent Undo must return the same output when it is repeated.
//
// # Pending results
//
// If the external system answers later, return an output that identifies the work, with
// [ErrPending]. Implement [Poller] to report the result, and [Aborter] if the work can be stopped.
// The file declares both, and may set a deadline:
//
//	poll: true
//	abort: true
//	pending_timeout: 30m
//	on_timeout: compensate
//	callback: {id: response.id} # optional: a webhook with this ID causes a poll
//
// With callback.result, a webhook's payload decides the step and becomes its output, so the handler
// needs no Poll. Ebb accepts a webhook without your Go types, so a payload that does not fit them
// parks a later undo. A flow with a real payload finds that in `go test`.
//
// An Undo can be pending too: see [PendingUndo] and [UndoPoller].
//
// # Calls in doubt
//
// With "idempotent: true", Ebb retries an in-doubt call with the same key, for 24 hours or the
// file's "window". This is safe only if the external system receives the key and deduplicates by it.
// With a [Finder], Ebb calls Find and, unless the handler is idempotent, retries Do only after
// [ErrNotFound]. With neither, the step parks until an operator runs `ebb saga record`. A call during
// which the process dies five times in a row parks too.
//
// The same holds for an in-doubt Undo, with [UndoFinder] in place of Finder. Set
// "undo: {idempotent: true}" if only Undo is safe to repeat. With "undo: none", Ebb never calls
// Undo, and a call in doubt does not hold up a compensation.
//
// A rejected retry does not prove that the in-doubt attempt failed, so Ebb calls Find or parks. Set
// "idempotent: {same_response: true}" if a retry always returns the result of the first attempt.
//
// Ebb cannot see a handler's address or credential. Before you change either, wait until no call is
// in doubt, because the external system may then know none of the keys.
//
// Each running Do or Undo holds a database lock on its key, even past its timeout, so no replica
// starts a second attempt or calls Find for it. ErrNotFound counts only 30 seconds after the
// attempt's timeout has passed and its lock is free. With the defaults, Ebb has established that about
// two minutes after the attempt. Set "find: {consistency_delay: 2m}" to the longest time that the
// external system may take to apply a request and show it to Find. undo.find takes the same setting.
//
// A process that cannot reach PostgreSQL loses its locks, so honor the context: a Do that ignores it
// throughout such an outage may be duplicated.
//
// # The contract of Find
//
//   - Return an output with a nil error only if this Do took full effect. An empty output is an
//     error. Return ErrPending with the output if the work is unfinished.
//   - Return ErrNotFound only if that Do had no effect and never will. Read from a source that
//     shows every effect within find.consistency_delay: Ebb does not detect a lagging replica or
//     search index. A wrong ErrNotFound duplicates the effect, or leaves it in place when the saga
//     is compensated.
//   - Search by the idempotency key if you can, and accept any key. When Find returns a record, Ebb
//     calls it again with a key that was never used, and expects ErrNotFound. That exposes a Find
//     which ignores the key and returns some other order's record.
//   - If you search by something else, such as an order number, ignore records that were undone, and
//     put the record's ID in the output. Ebb trusts a record once Find has also returned the right ID
//     for another order. The step therefore waits until some other call has succeeded.
//   - Find old calls too. Ebb trusts ErrNotFound only if Find also locates a successful call that has
//     not been undone. If there is none, as on the first event, ErrNotFound is trusted unchecked.
//   - Honor the context. Each Find has the full timeout. An overdue one occupies a concurrency slot
//     until it returns, and its result is discarded.
//
// # Input and output
//
// The input is the whole event, unless the file selects values from the event and from earlier
// steps:
//
//	input: {amount: "{{ event.totalAmount }}", risk: "{{ from.fraudCheck.riskScore }}"}
//
// Input and output are stored as JSON, up to 64 KiB each, so only exported fields are kept. Numbers
// keep every digit: use [encoding/json.Number] or a decimal type for money and int64 for IDs, never
// float64. An input that cannot be decoded parks the step without calling Do. If an output cannot
// be stored or is a nil pointer, or an operator resolves a step without one, the step must be
// undone manually.
//
// Paths under redact.body apply to both input and output. Their values are encrypted at rest and
// masked in the console. The handler receives them unmasked, except that Poll and Abort receive a
// pending output without them. Error and panic messages could quote them, so with redact.body Ebb
// stores and logs only the kind of error and its code. Log details in the handler. Ebb and your program
// both need EBB_ENCRYPTION_KEY.
//
// # Wiring
//
// A field is required unless it is a pointer, or its JSON tag has omitempty or omitzero. When the
// handler starts, and whenever its file changes, Ebb checks that:
//
//   - Every key of "input" is a field of the input type, and every required field has a key.
//   - Each value whose type is known without an event fits its field.
//   - The handler has an Undo, unless the file says that it needs none.
//   - The file declares each optional method that the handler has, and no other.
//   - Each path under redact.body can select a value of the input or output.
//   - The output type has the fields that callback.id reads.
//
// If not, the destination's steps wait, the process is not ready, and `ebb status` names the key. It
// also reports another file that reads a field which the output type lacks, but that stops no step.
//
// Only an event shows which fields it has. If the input is the whole event, or an object copied from
// it, extra keys are ignored. A required field that is missing or null parks the step without a call.
//
// # Changing a handler
//
// Ebb stores a step's input and output, but not your code. A change to Undo therefore applies at
// once to the refunds of existing charges. A change to "input" in the destination file does not:
// Undo receives the input that Do received.
//
// Undo may thus receive values that an earlier release stored, or a later one after a rollback. Do not
// rename fields. An output that has a key which no field reads, and also lacks a field, parks the
// Undo until you add a field for that key. In an input, or an output that a callback can supply, Ebb
// notices only the renaming of a required field.
//
// Add a field as an optional one, because older steps lack it. If an input lacks a required field, Ebb parks
// the step instead of calling any method. If the file that supplies a field arrives before the code, steps wait.
// The deployment of a program that calls ebb.Run refuses a new required field while a call without its key can
// still be undone or repeated. It does not see the keys of an event that is passed whole.
//
// New code must still decode the input of each call in doubt, because such a call is repeated with its stored
// input. Otherwise, it parks and stays in doubt. Deploy corrected code, and retry the step.
//
// Older steps keep using the optional methods of their version of the file. To retire one, set its key
// to false, as in "poll: false". Remove the method once no such step can be pending or be undone.
// The same holds for Undo, after a change to "undo: none".
//
// To rename a destination, set renamed_from in its file. A handler under either name serves both. A
// file that merges several destinations needs a handler under the new name.
//
// # Releases
//
// A program that calls [Client.Run] contains Ebb's engine, in the release that its go.mod selects. Patch
// releases do not matter. For example, once Ebb 0.5 has migrated the database:
//
//   - Programs with 0.4 and 0.5 run, also together, and also after Ebb is rolled back to 0.4.
//   - One with 0.3 does not start. If it is running, it stops taking work within seconds, and exits.
//   - One with 0.6 does not start until Ebb is upgraded.
package consumers
