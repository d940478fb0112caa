openapi: 3.1.0
info:
  title: Ebb
  version: "0.1"
  description: |
    The console API is served by `ebb run console` and `ebb up`. The console uses it for its actions. `x-role` is the minimum required role.
    A token with the `callback` or `outcomes` role can use only the operations that name its role, for its own destinations or sources.
    Every change requires a reason, which is recorded with the caller's name.
security: [{}, { token: [] }]
tags:
  - { name: status, description: "Current problems, diagnostics and operator actions" }
  - { name: operations, description: Bulk operations }
  - { name: destinations }
  - { name: deadletters, description: "Records that could not be processed, and events that a recovery has held" }

paths:
  /api/status:
    get:
      tags: [status]
      summary: List current problems, each with the action that solves it
      x-role: viewer
      responses:
        "200":
          description: The status; `findings` is empty if the system is healthy
          content:
            application/json:
              schema:
                type: object
                required: [checkedAt, findings, pipeline, destinations, sagas]
                properties:
                  checkedAt: { type: string, format: date-time, description: Database time of the check }
                  pipeline: { type: array, items: { type: object, required: [name, state], properties: { name: { type: string }, state: { type: string }, unhealthy: { type: boolean } } } }
                  findings: { type: array, description: "Errors, then warnings", items: { $ref: "#/components/schemas/Finding" } }
                  notes:
                    type: array
                    description: Calls that were not made, although nothing is wrong
                    items:
                      type: object
                      required: [code, source, count, latestAt, message]
                      properties:
                        code: { enum: [notices.unsent, events.after-undo] }
                        source: { type: string }
                        destination: { type: string, description: The destination of the notices }
                        eventType: { type: string, description: The type of the events }
                        count: { type: integer }
                        atLeast: { type: boolean, description: True if counting stopped early }
                        latestAt: { type: string, format: date-time }
                        message: { type: string }
                        fix: { $ref: "#/components/schemas/Finding/properties/fix" }
                  coverage:
                    type: array
                    description: How far Ebb's own outbox, whose `source` is empty, and each source have been compared with Kafka
                    items:
                      type: object
                      required: [source, state]
                      properties:
                        source: { type: string }
                        state: { enum: [auditing, stalled, not-started, unauditable] }
                        until: { type: string, format: date-time, description: Earlier rows were found in Kafka or reported as a gap }
                        expiredBefore: { type: string, format: date-time, description: Some earlier rows were not audited because their records had expired }
                        reason: { type: string, description: Why the audit is not advancing }
                        sql: { type: string, description: Adds the column or index that the table lacks }
                        stalledAt: { type: string, format: date-time }
                        waiting: { type: integer, description: At least this many rows wait for the recovery of a stopped stream }
                  checks:
                    type: array
                    items:
                      type: object
                      required: [check, subject, state, checkedAt]
                      properties:
                        check: { type: string }
                        subject: { type: string }
                        state: { enum: [ok, skipped, warning, error] }
                        detail: { type: string }
                        checkedAt: { type: string, format: date-time, description: Earlier than the status if the result is cached or comes from the monitor }
                  destinations: { type: array, items: { type: object, required: [destination, health], properties: { destination: { type: string }, health: { enum: [up, slow, down, paused] }, waiting: { type: integer }, parked: { type: integer } } } }
                  sagas:
                    type: object
                    required: [finished, since, medianSeconds, p99Seconds, open]
                    properties:
                      finished: { type: integer }
                      compensated: { type: integer, description: The number of finished sagas that were rejected or canceled }
                      since: { type: string, format: date-time }
                      medianSeconds: { type: number }
                      p99Seconds: { type: number }
                      open: { type: integer }
        default: { $ref: "#/components/responses/Problem" }
  /api/activity:
    get:
      tags: [status]
      summary: Retrieve outcomes and latency over time
      description: Groups the aggregates of all sources by the time of the event that created them. Above about 8,000 events, the figures are estimated from a uniform sample.
      x-role: viewer
      parameters: [{ name: range, in: query, schema: { type: string, enum: [1h, 24h, 7d], default: 1h } }]
      responses:
        "200":
          description: The activity
          content:
            application/json:
              schema:
                type: object
                required: [sampledOneIn, total, buckets]
                properties:
                  sampledOneIn: { type: integer, minimum: 1, description: "1 if the figures are exact; otherwise they are estimated from one in this many events" }
                  total: { $ref: "#/components/schemas/Bucket" }
                  buckets: { type: array, description: Oldest first, items: { $ref: "#/components/schemas/Bucket" } }
        default: { $ref: "#/components/responses/Problem" }
  /api/aggregates/{source}/{aggregateId}:
    get:
      tags: [status]
      summary: Retrieve the outcomes of an aggregate's events
      description: >-
        Returns the documents that the outcome webhook sends. See docs/reference/outcomes.md. Responds with 403 if a token with the
        `outcomes` role does not list the source, whether or not the aggregate exists. Responds with 404 if the aggregate, or the event
        named by `eventId`, has no saga. That does not mean that it failed, because it may not have been consumed yet. Responds with 409
        and `repeatOf` if that event is a repeat, and with 429 if 500 requests are already waiting.
      x-role: outcomes
      parameters:
        - { name: source, in: path, required: true, schema: { type: string } }
        - { name: aggregateId, in: path, required: true, description: The percent-encoded aggregate ID, schema: { type: string } }
        - { name: eventId, in: query, description: "Returns only the outcome of this event, by the ID that your service gave it", schema: { type: string, minLength: 1 } }
        - name: wait
          in: query
          description: >-
            How long to wait until the event's saga has finished, requires action or has a pending step, such as 10s or 500ms. The limit is
            30s, and `eventId` is required. When the time is up or the console shuts down, the response is the same as without `wait`.
          schema: { type: string, minLength: 1 }
      responses:
        "200":
          description: One outcome per saga, oldest first
          content:
            application/json:
              schema:
                type: object
                required: [source, aggregateId, outcomes]
                properties:
                  source: { type: string }
                  aggregateId: { type: string }
                  outcomes: { type: array, items: { $ref: "#/components/schemas/Outcome" } }
        default: { $ref: "#/components/responses/Problem" }
  /api/aggregates/{source}/{aggregateId}/cancel:
    post:
      tags: [status]
      summary: Cancel an aggregate
      description: >-
        Undoes its completed steps in reverse order. Takes the plan from GET /api/plan?action=cancel&id=TYPE/ID. Responds with 409 and the
        reason if its source or state does not allow that, or if it has changed since the preview.
      x-role: operator
      parameters:
        - { name: source, in: path, required: true, schema: { type: string } }
        - { name: aggregateId, in: path, required: true, description: The percent-encoded aggregate ID, schema: { type: string } }
      requestBody: { $ref: "#/components/requestBodies/Plan" }
      responses:
        "200":
          description: The cancel was accepted
          content: { application/json: { schema: { type: object, required: [source, aggregateId], properties: { source: { type: string }, aggregateId: { type: string } } } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/why/{id}:
    get:
      tags: [status]
      summary: Explain the state of an aggregate
      description: Accepts a percent-encoded TYPE/ID, an aggregate, customer, search, event or call ID, or an ID returned by a destination.
      x-role: viewer
      parameters: [{ name: id, in: path, required: true, schema: { type: string } }]
      responses:
        "200":
          description: An explanation and a suggested command
          content:
            application/json:
              schema:
                type: object
                required: [why]
                properties:
                  why: { type: string }
                  reason: { type: string, description: Ebb's own account of a failure without a response }
                  overdueAt: { type: string, format: date-time, description: When an awaited result is overdue }
                  nextTryAt: { type: string, format: date-time, description: When a failed call is due again }
                  next: { type: string }
                  source: { type: string, description: The aggregate type }
                  aggregateId: { type: string, description: The aggregate ID; absent for a dead letter or an ambiguous value }
                  event: { type: string }
                  incomplete: { type: boolean, description: The search reached its time or result limit }
                  matches:
                    type: array
                    description: The aggregates that contain the exact value. Redacted fields never match.
                    maxItems: 50
                    items:
                      type: object
                      required: [source, aggregateId, kind]
                      properties:
                        source: { type: string }
                        aggregateId: { type: string }
                        kind: { enum: [id, customer, searchId, eventId, idempotencyKey, event, response, request] }
                        destination: { type: string }
                        field: { type: string }
        default: { $ref: "#/components/responses/Problem" }
  /api/actions/{sagaId}:
    get:
      tags: [status]
      summary: List the actions available for a saga and its steps, most useful first
      x-role: viewer
      parameters: [{ name: sagaId, in: path, required: true, schema: { type: string, format: uuid } }]
      responses:
        "200":
          description: The available actions
          content:
            application/json:
              schema:
                type: [array, "null"]
                items:
                  type: object
                  required: [action, sagaId, title, description, command]
                  properties:
                    action: { $ref: "#/components/schemas/ActionType" }
                    sagaId: { type: string }
                    destination: { type: string }
                    direction: { enum: [do, undo] }
                    title: { type: string }
                    description: { type: string }
                    command: { type: string }
        default: { $ref: "#/components/responses/Problem" }
  /api/actions/preview:
    post:
      tags: [status]
      summary: Preview an action on a saga
      description: Changes nothing, and returns a plan that is valid for one hour.
      x-role: operator
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Decision" } } }
      responses:
        "200":
          description: The plan
          content: { application/json: { schema: { $ref: "#/components/schemas/Plan" } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/actions:
    post:
      tags: [status]
      summary: Perform a previewed action on a saga
      description: Takes the same fields as the preview, with its plan. Responds with 409 if the saga has changed since the preview.
      x-role: operator
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Action" } } }
      responses:
        "200":
          description: The action was performed
          content: { application/json: { schema: { $ref: "#/components/schemas/Action" } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/results:
    post:
      tags: [destinations]
      summary: Deliver a result that a destination reported by webhook
      description: Idempotent, and needs no reason. Viewers cannot call it, and a callback token only for its destinations. See docs/reference/destinations/pending.md#results-by-webhook.
      x-role: callback
      requestBody:
        required: true
        content:
          application/json:
            schema:
              oneOf:
                - type: object
                  description: A result, which callback.result classifies
                  required: [destination, direction, payload]
                  oneOf: [{ required: [key] }, { required: [id] }]
                  additionalProperties: false
                  properties:
                    destination: { type: string, minLength: 1 }
                    direction: { enum: [do, undo] }
                    key: { type: string, format: uuid, description: The idempotency key of the request }
                    id: { type: string, minLength: 1, maxLength: 1024, description: The value of callback.id for the destination's response }
                    payload: { description: "The webhook's JSON payload, or a string that contains it" }
                - type: object
                  description: Only the vendor's ID. Ebb polls every call or undo that has it, even a finished one.
                  required: [id]
                  additionalProperties: false
                  properties:
                    destination: { type: string, description: Defaults to every destination that the caller may deliver results for }
                    id: { type: string, minLength: 1, maxLength: 1024, description: The value of callback.id for the destination's response }
      responses:
        "200":
          description: The result was acknowledged
          content:
            application/json:
              schema:
                type: object
                required: [result, sagaId]
                properties:
                  result: { enum: [applied, duplicate, conflict, not_final, polling, not_pending] }
                  sagaId: { type: string, format: uuid }
        "422": { $ref: "#/components/responses/Problem", description: "No rule matched, the ID in the payload is unreadable, or the call has no callback.result or no poll; deliver it again after correcting the file or the handler" }
        "503": { $ref: "#/components/responses/Problem", description: "The response has not been stored yet, or a poll is in progress; retry after Retry-After" }
        default: { $ref: "#/components/responses/Problem" }

  /api/plan:
    get:
      tags: [operations]
      summary: Preview an operation
      description: >-
        Saves the affected items as a plan that is valid for one hour. The filters are those of `ebb saga list`. Unknown, repeated and empty
        parameters are rejected, and so are direction, step and cause for replay, resend and redo.
      x-role: operator
      parameters:
        - { name: action, in: query, required: true, schema: { $ref: "#/components/schemas/OperationAction" } }
        - { name: id, in: query, description: "An aggregate such as booking/77, or a saga ID", schema: { type: string } }
        - { name: ids, in: query, description: Only these aggregates. Repeat it for each., schema: { type: array, items: { type: string } } }
        - { name: source, in: query, description: An aggregate type, schema: { type: string } }
        - { name: destination, in: query, schema: { type: string } }
        - name: step
          in: query
          description: The state of a step. SKIPPED selects only the calls that a false condition has skipped.
          schema: { enum: [ACTIVE, PARKED, HELD, REJECTED, SKIPPED] }
        - { name: code, in: query, description: "Why a step is blocked or was rejected, such as key_expired", schema: { type: string } }
        - { name: error, in: query, description: "The API's own error, its HTTP status, or both", schema: { type: string } }
        - { name: customer, in: query, schema: { type: string } }
        - name: state
          in: query
          schema: { enum: [OPEN, RUNNING, FAILING, COMPENSATING, FINISHED, COMPLETED, PARTIALLY_COMPLETED, COMPENSATED, PARTIALLY_COMPENSATED] }
        - name: status
          in: query
          description: The status of an aggregate
          schema: { enum: [needs-action, waiting, in-progress, partly-undone, partly-completed, change-undone, undone, completed] }
        - { name: effectRemains, in: query, description: Only sagas with an effect that was not undone, schema: { type: boolean } }
        - name: since
          in: query
          description: >-
            Selects the aggregates created at or after this time: 2h (ago), 09:00Z (today) or an RFC 3339 timestamp. In each time
            parameter of a plan, a clock time or a date without an offset gets status 400.
            For replay, redo and send-now, the period applies to each event instead, and for resend to each call.
          schema: { type: string }
        - { name: until, in: query, description: "End of the time range, exclusive", schema: { type: string } }
        - { name: rejectedSince, in: query, description: Only sagas that were rejected at this time or later, schema: { type: string } }
        - { name: rejectedUntil, in: query, description: Only sagas that were rejected before this time, schema: { type: string } }
        - { name: rate, in: query, description: Maximum items per second, schema: { type: integer, minimum: 0 } }
        - { name: direction, in: query, schema: { enum: [do, undo] } }
        - { name: resolution, in: query, description: What resolve records for each step, schema: { $ref: "#/components/schemas/ActionType" } }
        - { name: reference, in: query, description: A reference to the work for the manual resolution, schema: { type: string } }
        - { name: withoutResponse, in: query, description: Accepts a manual undo of resolved steps, schema: { type: boolean } }
      responses:
        "200":
          description: The plan
          content: { application/json: { schema: { $ref: "#/components/schemas/Plan" } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/sheet:
    get:
      tags: [operations]
      summary: Download the answer sheet for a destination's calls in doubt
      description: Like `ebb saga sheet`.
      x-role: operator
      parameters:
        - { name: destination, in: query, required: true, schema: { type: string } }
        - { name: direction, in: query, schema: { enum: [do, undo], default: do } }
        - { name: format, in: query, description: A spreadsheet keeps IDs as text only in xlsx, schema: { enum: [csv, xlsx], default: csv } }
        - { name: since, in: query, description: Selects the aggregates created at or after this time, schema: { type: string, format: date-time } }
        - { name: until, in: query, description: Selects the aggregates created before this time, schema: { type: string, format: date-time } }
      responses:
        "200":
          description: One row for each call, with a blank answer
          content:
            text/csv: { schema: { type: string } }
            application/vnd.openxmlformats-officedocument.spreadsheetml.sheet: { schema: { type: string } }
        default: { $ref: "#/components/responses/Problem" }
  /api/plan/sheet:
    post:
      tags: [operations]
      summary: Preview the answers of a sheet
      description: Like `ebb saga answer`. Start the plan as any other operation. The body may have up to 10 MiB.
      x-role: operator
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [sheet]
              additionalProperties: false
              properties:
                sheet: { type: string, description: "The CSV file, with its answers" }
                responseStatus: { type: integer, description: The HTTP status of the responses. Defaults to 200. }
                withoutResponse: { type: boolean, description: Accepts responses that lack what the undo or a later step reads }
      responses:
        "200":
          description: The plan
          content: { application/json: { schema: { $ref: "#/components/schemas/Plan" } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/operations:
    get:
      tags: [operations]
      summary: List recent operations
      x-role: viewer
      responses:
        "200":
          description: Up to 50 operations, latest first
          content: { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Operation" } } } }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [operations]
      summary: Start a previewed operation
      description: Starting the same plan again returns the same operation. A plan whose destination has changed since the preview is rejected, and items that have changed are skipped.
      x-role: admin
      requestBody: { $ref: "#/components/requestBodies/Plan" }
      responses:
        "200": { $ref: "#/components/responses/Operation" }
        default: { $ref: "#/components/responses/Problem" }
  /api/operations/{id}:
    get:
      tags: [operations]
      summary: Retrieve an operation and its progress
      x-role: viewer
      parameters: [{ $ref: "#/components/parameters/Number" }]
      responses:
        "200": { $ref: "#/components/responses/Operation" }
        default: { $ref: "#/components/responses/Problem" }
  /api/operations/{id}/{action}:
    post:
      tags: [operations]
      summary: Pause, resume or stop an operation, or accept its loss
      description: >-
        For a cancel that has ended, `accept-loss` gives up on the aggregates that it skipped or never reached. They stay in
        effect, and the status no longer reports them.
      x-role: admin
      parameters: [{ $ref: "#/components/parameters/Number" }, { name: action, in: path, required: true, schema: { enum: [pause, resume, stop, accept-loss] } }]
      requestBody: { $ref: "#/components/requestBodies/Reason" }
      responses:
        "200": { $ref: "#/components/responses/Operation" }
        default: { $ref: "#/components/responses/Problem" }

  /api/destinations:
    get:
      tags: [destinations]
      summary: List destinations and their backlogs
      x-role: viewer
      responses:
        "200":
          description: The destinations, sorted by name
          content: { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Destination" } } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/destinations/{name}:
    get:
      tags: [destinations]
      summary: Retrieve a destination and all versions of its file
      x-role: viewer
      parameters: [{ $ref: "#/components/parameters/Name" }]
      responses:
        "200":
          description: The destination
          content: { application/json: { schema: { $ref: "#/components/schemas/Destination" } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/destinations/{name}/calls:
    get:
      tags: [destinations]
      summary: List a destination's calls and summarize its traffic
      x-role: viewer
      parameters:
        - { $ref: "#/components/parameters/Name" }
        - { name: only, in: query, description: Lists only these calls; the traffic is not affected, schema: { type: string, enum: [failed, rejected] } }
        - { name: before, in: query, description: The value of nextBefore in the previous page, schema: { type: string, format: date-time } }
        - { name: range, in: query, description: The period of the traffic, schema: { type: string, enum: [1h, 24h, 7d], default: 1h } }
      responses:
        "200":
          description: The calls
          content:
            application/json:
              schema:
                type: object
                required: [calls, traffic]
                properties:
                  calls: { type: array, description: "About 20 calls, latest first. A page before the last may have fewer, or none.", items: { $ref: "#/components/schemas/Call" } }
                  nextBefore: { type: string, format: date-time, description: Absent on the last page }
                  traffic:
                    type: object
                    description: The period is shortened if it has more than 10,000 calls.
                    required: [total, buckets]
                    properties:
                      total: { $ref: "#/components/schemas/CallStats" }
                      buckets: { type: array, items: { $ref: "#/components/schemas/CallStats" } }
        default: { $ref: "#/components/responses/Problem" }
  /api/destinations/{name}/compensate:
    get:
      tags: [destinations]
      summary: Preview the release of a compensation hold
      x-role: operator
      parameters: [{ $ref: "#/components/parameters/Name" }]
      responses:
        "200":
          description: The plan
          content: { application/json: { schema: { $ref: "#/components/schemas/Plan" } } }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [destinations]
      summary: Compensate the previewed sagas
      description: Each saga reports its rejection. Sagas that failed or changed after the preview stay on hold, which ends if there are none.
      x-role: admin
      parameters: [{ $ref: "#/components/parameters/Name" }]
      requestBody: { $ref: "#/components/requestBodies/Plan" }
      responses:
        "200":
          description: The number of sagas released and still held
          content: { application/json: { schema: { type: object, required: [destination, released, held] } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/destinations/{name}/conditions/{version}:
    get:
      tags: [destinations]
      summary: Preview the choice between the old and the new conditions of a deployment
      description: The deployment is every file that was applied together with this version. The status is 404 if it changed no condition.
      x-role: viewer
      parameters: [{ $ref: "#/components/parameters/Name" }, { name: version, in: path, required: true, schema: { type: integer, minimum: 1 } }]
      responses:
        "200":
          description: The deployment
          content: { application/json: { schema: { $ref: "#/components/schemas/Deployment" } } }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [destinations]
      summary: Choose the conditions for the calls that were waiting during a deployment
      description: The choice also covers the calls whose turn comes later. Repeating it does nothing, and the opposite choice is refused. So is one that the preview lists under `refusals`.
      x-role: admin
      parameters: [{ $ref: "#/components/parameters/Name" }, { name: version, in: path, required: true, schema: { type: integer, minimum: 1 } }]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [use, reason]
              additionalProperties: false
              properties:
                use: { enum: [old, new] }
                reason: { $ref: "#/components/schemas/Reason" }
                plan: { type: string, description: The ID from a preview. The status is 409 if the choice would decide a call that it did not show. }
      responses:
        "200":
          description: The deployment, with its choice
          content: { application/json: { schema: { $ref: "#/components/schemas/Deployment" } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/destinations/{name}/{action}:
    post:
      tags: [destinations]
      summary: Pause or resume a destination
      description: A pause replaces an existing one, but gets status 409 if that one would end later. Resuming a destination that is not paused does nothing.
      x-role: operator
      parameters: [{ $ref: "#/components/parameters/Name" }, { name: action, in: path, required: true, schema: { enum: [pause, resume] } }]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [reason]
              additionalProperties: false
              properties:
                reason: { $ref: "#/components/schemas/Reason" }
                for: { type: string, description: "Pause duration, such as 2h. If omitted, the pause lasts until the destination is resumed." }
                shorten: { type: boolean, description: Lets the pause replace one that would end later. }
                pausedAt: { type: string, description: "A time. Resuming gets status 409 if the pause began after it." }
      responses:
        "200":
          description: The destination was paused or resumed
          content: { application/json: { schema: { type: object, required: [destination, action] } } }
        default: { $ref: "#/components/responses/Problem" }

  /api/deadletters:
    get:
      tags: [deadletters]
      summary: List dead letters that have not been retried or dismissed
      x-role: viewer
      responses:
        "200":
          description: Counts by topic and reason, and the latest 50 dead letters
          content:
            application/json:
              schema:
                type: object
                required: [groups, latest]
                properties:
                  groups: { type: array, items: { type: object, required: [topic, code, reason, count, firstAt, lastAt] } }
                  latest: { type: array, items: { $ref: "#/components/schemas/DeadLetter" } }
        default: { $ref: "#/components/responses/Problem" }
  /api/deadletters/{id}:
    get:
      tags: [deadletters]
      summary: Retrieve a dead letter and its full record
      x-role: viewer
      parameters: [{ $ref: "#/components/parameters/Number" }]
      responses:
        "200":
          description: The record
          content: { application/json: { schema: { $ref: "#/components/schemas/DeadLetter" } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/deadletters/retry:
    get: &lettersPreview
      tags: [deadletters]
      summary: Preview a retry or a dismissal
      x-role: operator
      parameters:
        - name: id
          in: query
          description: Repeat it to name several. The held events of an aggregate are released together, in the order given.
          schema: { type: array, items: { type: integer } }
        - { name: topic, in: query, schema: { type: string } }
        - name: cause
          in: query
          description: >-
            A dead letter's code, or else a substring of its reason. Without IDs, held events are skipped unless it is "held".
            Even then, a retry skips those whose order is unknown.
          schema: { type: string }
        - { name: since, in: query, description: "Selects the records stored at or after this time, written as for /api/plan", schema: { type: string } }
        - { name: until, in: query, description: Selects the records stored before this time, schema: { type: string } }
      responses:
        "200":
          description: The plan
          content: { application/json: { schema: { allOf: [{ $ref: "#/components/schemas/PlanHeader" }], required: [results] } } }
        default: { $ref: "#/components/responses/Problem" }
    post: &letters
      tags: [deadletters]
      summary: Retry or dismiss dead letters
      description: Affects only the previewed records. A retry leaves records that are still unreadable in place.
      x-role: admin
      requestBody: { $ref: "#/components/requestBodies/Plan" }
      responses:
        "200":
          description: Record counts by result
          content: { application/json: { schema: { type: [array, "null"], items: { type: object, required: [topic, action, result, records] } } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/deadletters/dismiss:
    get: *lettersPreview
    post: *letters

  /api/openapi.yaml:
    get:
      tags: [status]
      summary: Retrieve this OpenAPI document
      x-role: viewer
      responses:
        "200": { description: OpenAPI 3.1, content: { application/yaml: { schema: { type: object, required: [openapi, paths] } } } }

components:
  securitySchemes:
    token: { type: http, scheme: bearer, description: "Required if a users file is configured (`--users`). At least 32 characters." }
  parameters:
    Number: { name: id, in: path, required: true, schema: { type: integer, minimum: 1 } }
    Name: { name: name, in: path, required: true, schema: { type: string } }
  requestBodies:
    Plan:
      required: true
      content:
        application/json:
          schema:
            type: object
            required: [plan, reason]
            additionalProperties: false
            properties:
              plan: { type: string, format: uuid, description: The plan ID returned by the preview }
              reason: { $ref: "#/components/schemas/Reason" }
    Reason:
      required: true
      content:
        application/json:
          schema: { type: object, required: [reason], additionalProperties: false, properties: { reason: { $ref: "#/components/schemas/Reason" } } }
  responses:
    Problem:
      description: RFC 9457 problem details
      content:
        application/problem+json:
          schema:
            type: object
            required: [title, status, detail]
            properties:
              type: { type: string }
              title: { type: string }
              status: { type: integer }
              detail: { type: string }
              instance: { type: string }
              repeatOf: { type: string, description: The ID of the event that the requested event repeats }
    Operation:
      description: The operation
      content: { application/json: { schema: { $ref: "#/components/schemas/Operation" } } }
  schemas:
    Reason: { type: string, minLength: 1, maxLength: 500 }
    Outcome:
      type: object
      required: [source, aggregateId, eventId, eventType, eventKind, sagaId, state, revision, requiresAction, reason, canceled, rejectedBy, timedOut, kept, givenUp, remainingEffects, results]
      properties:
        source: { type: string }
        aggregateId: { type: string }
        eventId: { type: string, description: The service's own event ID }
        eventType: { type: string }
        eventKind: { enum: [create, change, cancel, extra_create] }
        sagaId: { type: string }
        state: { enum: [RUNNING, FAILING, COMPENSATING, COMPLETED, PARTIALLY_COMPLETED, COMPENSATED, PARTIALLY_COMPENSATED] }
        revision: { type: integer }
        requiresAction: { type: boolean }
        reason: { type: [string, "null"] }
        canceled: { type: boolean }
        rejectedBy: { type: [string, "null"] }
        timedOut: { type: boolean, description: The timeout of a pending step started the compensation }
        kept: { type: boolean, description: A cancel followed a pivot and was not applied }
        givenUp: { type: array, items: { type: string }, description: "Destinations whose required call an operator has given up on" }
        remainingEffects: { type: array, items: { type: string }, description: "Destinations at which an operator skipped an undo, or a call that was in doubt" }
        results:
          type: object
          description: The result of each step, by destination
          additionalProperties:
            type: object
            required: [state]
            properties:
              state: { type: string }
              status: { type: integer }
              response: { description: The masked response if it is JSON }
              responseText: { type: string }
              responseWithheld: { type: string }
              undo:
                type: object
                description: The response to the undo of an UNDONE step, if it has a body
                properties:
                  status: { type: integer }
                  response: { description: The masked response if it is JSON }
                  responseText: { type: string }
                  responseWithheld: { type: string }
    Finding:
      type: object
      required: [code, subject, severity, group, headline, message, fix]
      properties:
        code: { type: string, description: "The kind of problem, such as slot.inactive. The monitoring reference lists all codes." }
        subject: { type: string, description: "What has the problem, such as `source booking`" }
        severity: { enum: [error, warning] }
        group: { enum: [needs-action, in-progress, retrying, paused, warnings] }
        headline:
          type: object
          description: What happened, in plain words
          required: [title]
          properties: { title: { type: string }, detail: { type: string }, error: { type: string }, effect: { type: string } }
        message: { type: string, description: "The particulars, including the errors of other systems" }
        fix:
          type: object
          properties:
            args: { type: array, items: { type: string }, description: "An ebb command, without the program name. Uppercase words are placeholders." }
            sql: { type: string, description: "Statements for the subject's database, one per line" }
            note: { type: string, description: A manual step or a condition }
            choice:
              type: object
              description: Present if an operator has to decide. A command that moves or abandons money appears only with such a choice.
              required: [question, answers]
              properties:
                question: { type: string }
                answers:
                  type: array
                  minItems: 2
                  items:
                    type: object
                    required: [if]
                    properties:
                      if: { type: string, description: The case to which the answer applies }
                      args: { type: array, items: { type: string } }
                      note: { type: string }
        since: { type: string, format: date-time }
        checkedAt: { type: string, format: date-time }
        impact:
          type: object
          description: The aggregates that the problem blocks
          required: [aggregates]
          properties:
            destination: { type: string }
            aggregates: { type: integer }
            approximate: { type: boolean, description: "True if more than 2,000 steps are waiting. aggregates is then their number, and the amounts and the oldest are omitted." }
            amounts: { type: object, description: "The sum of the order totals by currency. A blocked step may be about less.", additionalProperties: { type: string } }
            unknownAmounts: { type: integer, description: The number of aggregates that amounts omits }
            oldestSource: { type: string, description: The type of the longest-waiting aggregate }
            oldestAggregateId: { type: string, description: Its ID }
            hold:
              type: object
              description: What started a compensation hold
              required: [version, reason, rejected, undone]
              properties:
                version: { type: integer, description: The version of the destination's file }
                reason: { type: string }
                rejected: { type: integer, description: The number of aggregates that were rejected before the hold began }
                undone: { type: integer, description: The number of those for which Ebb has sent an undo that succeeded }
                listRejectedArgs: { type: array, items: { type: string }, description: "The ebb command that lists the rejected ones, without the program name" }
    ActionType: { enum: [retry, send-now, happened, not-happened, rejected, manual, skip, stop-undo, not-needed, accept-conflict, dismiss-conflict, keep, compensate, cancel] }
    Decision:
      type: object
      required: [action, sagaId]
      additionalProperties: false
      properties:
        action: { $ref: "#/components/schemas/ActionType" }
        sagaId: { type: string }
        destination: { type: string, description: "Without it, retry and skip apply to all of the saga's parked steps." }
        direction: { enum: [do, undo, ""] }
        reference: { type: string, description: "A reference to the manual work, such as a ticket number" }
        response: { type: string, description: "The destination's response body, if known. It is used to build the undo request." }
        status: { type: integer, description: The HTTP status of that response; 200 by default }
        withoutResponse: { type: boolean, description: Accepts a manual undo; required if the undo request cannot be rendered }
        epoch: { type: integer, description: "Set by the console's pages. The preview gets status 409 if the step has had another attempt since." }
    Action:
      type: object
      description: A Decision with its plan and a reason
      required: [action, sagaId, plan, reason]
      additionalProperties: false
      properties:
        action: { $ref: "#/components/schemas/ActionType" }
        sagaId: { type: string }
        destination: { type: string }
        direction: { enum: [do, undo, ""] }
        reference: { type: string }
        response: { type: string }
        status: { type: integer }
        withoutResponse: { type: boolean }
        epoch: { type: integer }
        plan: { type: string, format: uuid, description: The plan ID returned by the preview }
        reason: { $ref: "#/components/schemas/Reason" }
    OperationAction: { enum: [retry, resolve, replay, resend, redo, cancel] }
    PlanHeader:
      type: object
      required: [action, summary, items]
      properties:
        plan: { type: string, format: uuid, description: The ID with which to execute the plan; absent if there is nothing to do }
        action: { type: string }
        selection: { type: string }
        summary: { type: string, description: "The action and item count, such as Cancel 351 bookings" }
        items: { type: integer }
    Plan:
      allOf: [{ $ref: "#/components/schemas/PlanHeader" }]
      type: object
      required: [steps, totals]
      properties:
        steps:
          type: [array, "null"]
          items: { type: object, required: [effect, steps], properties: { destination: { type: string }, effect: { type: string }, reason: { type: string }, steps: { type: integer } } }
        aggregates:
          type: array
          description: What happens to each aggregate that is affected or skipped
          items:
            type: object
            required: [source, aggregateId]
            properties:
              source: { type: string }
              aggregateId: { type: string }
              steps:
                type: array
                items:
                  type: object
                  required: [effect]
                  properties:
                    destination: { type: string }
                    direction: { enum: [do, undo] }
                    effect: { type: string }
                    reason: { type: string }
                    undo: { type: string, description: The undo request that is sent }
                    storedUndo: { type: string, description: "The undo request that a resolution stores, which is sent if the saga is compensated later" }
        totals: { type: array, items: { type: object, required: [aggregates], properties: { aggregates: { type: integer }, currency: { type: string }, amount: { type: string } } } }
        notes: { type: array, items: { type: string }, description: Sentences about an answer sheet }
        rows:
          type: array
          description: The rows of an answer sheet, with mistakes first, and then the answers that move money
          items:
            type: object
            properties:
              line: { type: integer, description: Absent for a call in doubt that has no row }
              source: { type: string }
              aggregateId: { type: string }
              answer: { enum: [happened, not-happened, rejected] }
              unused: { type: string, description: Why the answer is not recorded }
              mistake: { type: boolean, description: The row is unused although it is neither blank nor out of date }
              steps: { $ref: "#/components/schemas/Plan/properties/aggregates/items/properties/steps" }
        laterEvents:
          type: array
          description: The events that have followed the creates which a cancel undoes
          items:
            type: object
            required: [eventType, effect, events, aggregates]
            properties:
              eventType: { type: string }
              effect: { type: string, description: What the cancel does to the event's calls }
              events: { type: integer }
              aggregates: { type: array, items: { type: string }, description: Each as SOURCE/ID }
        seconds: { type: integer, description: Minimum duration at the current rate limits }
    Operation:
      type: object
      required: [id, action, selection, state, who, reason, createdAt, items, pending, released, succeeded, failed, skipped]
      properties:
        id: { type: integer }
        action: { $ref: "#/components/schemas/OperationAction" }
        selection: { type: string }
        state: { enum: [RUNNING, PAUSED, STOPPED, FINISHED] }
        note: { type: string }
        who: { type: string }
        reason: { type: string }
        createdAt: { type: string, format: date-time }
        endedAt: { type: string, format: date-time }
        items: { type: integer }
        pending: { type: integer }
        released: { type: integer }
        succeeded: { type: integer }
        failed: { type: integer }
        skipped: { type: integer }
        waits: { type: string }
        changed: { type: integer, description: The number of skipped items that had changed since the preview }
        examples: { type: array, items: { type: object, required: [sagaId, source, aggregateId, destination, direction, state] } }
    Latency:
      type: object
      required: [medianSeconds, p99Seconds]
      properties: { medianSeconds: { type: number }, p99Seconds: { type: number } }
    Bucket:
      type: object
      description: The aggregates that were last created in a period, by their current status. Latency ends when a saga first completes or is compensated after a rejection.
      required: [since, until, completed, compensated, changeUndone, partlyCompleted, partlyUndone, open]
      properties:
        since: { type: string, format: date-time }
        until: { type: string, format: date-time }
        completed: { type: integer }
        compensated: { type: integer }
        partlyCompleted: { type: integer, description: "Finished, but an operator gave up on a required call" }
        partlyUndone: { type: integer, description: "Undone, but an effect remains" }
        changeUndone: { type: integer, description: "Completed, but a later event of the aggregate was compensated" }
        open: { type: integer, description: "In progress, waiting or in need of action" }
        latency: { $ref: "#/components/schemas/Latency" }
    Call:
      type: object
      required: [sagaId, source, aggregateId, direction, outcome, finishedAt, durationSeconds]
      properties:
        sagaId: { type: string }
        source: { type: string, description: Empty if retention has deleted the saga }
        aggregateId: { type: string }
        direction: { enum: [do, undo] }
        queried: { type: boolean, description: "The call was a poll, lookup or abort" }
        outcome: { type: string }
        status: { type: integer, description: HTTP status; absent if there was no response }
        finishedAt: { type: string, format: date-time }
        durationSeconds: { type: number }
        error: { type: string, description: "The API's own error from the masked response, or the reason why there was no response" }
    CallStats:
      type: object
      required: [since, until, count, failed, rejected]
      properties:
        since: { type: string, format: date-time }
        until: { type: string, format: date-time }
        count: { type: integer }
        failed: { type: integer, description: "Calls that failed without a rejection, such as timeouts and responses that match no rule" }
        rejected: { type: integer }
        latency: { $ref: "#/components/schemas/Latency" }
    Destination:
      type: object
      required: [destination, version, health, waiting, parked, paused, onHold]
      properties:
        destination: { type: string }
        version: { type: integer }
        removed: { type: boolean }
        source: { type: string }
        after: { type: array, description: Destinations that run first, items: { type: string } }
        health: { enum: [up, slow, down, paused] }
        findings: { type: array, items: { $ref: "#/components/schemas/Finding" } }
        recentCalls: { $ref: "#/components/schemas/CallStats", description: "The last 15 minutes, up to 1,000 calls; only in the list" }
        waiting: { type: integer }
        parked: { type: integer }
        paused: { type: boolean }
        onHold: { type: boolean }
        concurrency: { type: integer }
        rate: { type: string }
        versions: { type: array, items: { type: object, required: [version, since], properties: { changesConditions: { type: boolean } } } }
    Bytes:
      type: [object, "null"]
      required: [base64]
      properties: { base64: { type: string }, utf8: { type: string } }
    Deployment:
      type: object
      required: [destination, version, appliedAt, changes]
      properties:
        destination: { type: string }
        version: { type: integer }
        appliedAt: { type: string, format: date-time }
        changes:
          type: array
          items:
            type: object
            required: [destination, version, unsent, parked]
            properties:
              destination: { type: string }
              version: { type: integer }
              old: { type: array, items: { type: string }, description: The conditions before. Absent if the destination was added. }
              new: { type: array, items: { type: string }, description: The conditions afterward. Absent if the destination was removed. }
              unsent: { type: integer, description: The calls from before the deployment that are still waiting }
              parked: { type: integer, description: Those of them that need action until the choice is made }
        plan: { type: string, description: The ID of a preview. Absent once an operator has chosen. }
        aggregates:
          type: array
          description: In a preview, the aggregates with a call that the choice decides
          items:
            type: object
            required: [source, aggregateId, calls]
            properties:
              source: { type: string }
              aggregateId: { type: string }
              lacking: { type: array, items: { type: string }, description: Today's destinations at which it has no step }
              dropped: { type: array, items: { type: string }, description: Its destinations that no longer receive its events }
              joined: { type: array, items: { type: string }, description: The added destinations at which it already has calls }
              calls:
                type: array
                items:
                  type: object
                  required: [sagaId, destination, old, new, turn]
                  properties:
                    sagaId: { type: string }
                    destination: { type: string }
                    old: { enum: [send, skip, reject, park, unknown] }
                    new: { enum: [send, skip, reject, park, unknown] }
                    turn: { enum: [now, later, unsure, follows] }
        refusals:
          type: array
          description: The choices that an aggregate does not allow, because it has `lacking`, `dropped` or `joined`
          items:
            type: object
            required: [conditions, reason, wayOut]
            properties: { conditions: { enum: [old, new] }, reason: { type: string }, wayOut: { type: object, required: [question, answers] } }
        choice:
          type: object
          description: Absent until an operator has chosen
          required: [conditions, who, chosenAt]
          properties: { conditions: { enum: [old, new] }, who: { type: string }, chosenAt: { type: string, format: date-time } }
    DeadLetter:
      type: object
      required: [id, topic, partition, offset, code, reason, key, valueBytes, createdAt]
      properties:
        id: { type: integer }
        topic: { type: string }
        partition: { type: integer }
        offset: { type: integer }
        code:
          enum: [unprocessable, unmentioned, held, reused_id, doubtful_event, doubtful_cancel, unmatched_cancel, delayed_outcome, expired_outcome]
        reason: { type: string }
        resolution: { type: string }
        key: { $ref: "#/components/schemas/Bytes" }
        valueBytes: { type: integer, description: -1 for a null value }
        unmatchedCancelSource:
          type: string
          description: For a cancel whose create event is unknown, its source. The key is then the aggregate ID, and it can only be dismissed.
        heldSource:
          type: string
          description: For an event that a recovery has held, its source. The key is then the aggregate ID, and a list omits the value's size.
        held:
          type: object
          description: For an open held event that is retrieved by ID, the events of its aggregate that need a decision.
          required: [events, sequenceKnown, mayBeOvertaken, waiting]
          properties:
            sequenceKnown: { type: boolean, description: "If false, the order of the events means nothing, and neither do their times" }
            mayBeOvertaken: { type: boolean, description: "A release may apply the events after a later one, such as their cancel" }
            waiting: { type: integer, description: The number of later events that follow by themselves }
            events:
              type: array
              items:
                type: object
                required: [deadLetter, eventId, eventType, cancels, excerpt]
                properties:
                  deadLetter: { type: integer, description: The ID of its dead letter }
                  eventId: { type: string }
                  eventType: { type: string }
                  cancels: { type: boolean }
                  version: { type: integer }
                  occurredAt: { type: string, format: date-time }
                  excerpt: { type: string }
        valueWithheld: { type: boolean, description: "The value may contain redacted fields, so value is null and valueBytes is 0" }
        createdAt: { type: string, format: date-time }
        headers: { type: [array, "null"] }
        value: { $ref: "#/components/schemas/Bytes" }
