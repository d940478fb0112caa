openapi: 3.1.0
info:
  title: Ebb
  version: "0.1"
  description: |
    The order API, which `ebb producer`, `ebb console` and `ebb up` serve, and the API of the console, which the last two serve.
    docs/reference/order-api.md has the order API with examples. Every button of the console is a call of this API; `x-role` is the least role that may make it.
    Each change gives a reason, which is kept with the caller's name.
security: [{}, { token: [] }]
tags:
  - { name: orders, description: The order service }
  - { name: status, description: "What is wrong now, and why an order is as it is" }
  - { name: operations, description: Changes of many orders at once }
  - { name: destinations }
  - { name: deadletters, description: Records that could not be read }
  - { name: simulator, description: "The simulated destinations; 404 where there are none" }

paths:
  /api/orders:
    get:
      tags: [orders]
      summary: List orders, latest first
      parameters:
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 500, default: 50 } }
        - { name: before, in: query, description: Only orders with a lower id, schema: { type: integer, minimum: 1 } }
        - { name: status, in: query, schema: { $ref: "#/components/schemas/OrderStatus" } }
        - { name: customerId, in: query, schema: { type: string, minLength: 1 } }
        - { name: attention, in: query, description: Only orders that need a person's decision, schema: { type: boolean } }
      responses:
        "200":
          description: A page of orders; `next` leads to the following one
          content: { application/json: { schema: { $ref: "#/components/schemas/OrderPage" } } }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [orders]
      summary: Create an order
      parameters: [{ $ref: "#/components/parameters/IdempotencyKey" }, { $ref: "#/components/parameters/TraceParent" }]
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/NewOrder" } } }
      responses:
        "201":
          description: The order
          headers: { Location: { schema: { type: string } } }
          content: { application/json: { schema: { $ref: "#/components/schemas/Order" } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/orders/{id}:
    parameters: [{ $ref: "#/components/parameters/OrderID" }]
    get:
      tags: [orders]
      summary: One order with its sagas
      responses:
        "200": { $ref: "#/components/responses/Order" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [orders]
      summary: Hide an order that has ended
      responses:
        "204": { description: It is hidden }
        default: { $ref: "#/components/responses/Problem" }
  /api/orders/{id}/status:
    parameters: [{ $ref: "#/components/parameters/OrderID" }]
    put:
      tags: [orders]
      summary: Ship or deliver
      parameters: [{ $ref: "#/components/parameters/IdempotencyKey" }, { $ref: "#/components/parameters/TraceParent" }]
      requestBody:
        required: true
        content:
          application/json:
            schema: { type: object, required: [status], additionalProperties: false, properties: { status: { enum: [SHIPPED, DELIVERED] } } }
      responses:
        "200": { $ref: "#/components/responses/Order" }
        default: { $ref: "#/components/responses/Problem" }
  /api/orders/{id}/cancel:
    parameters: [{ $ref: "#/components/parameters/OrderID" }]
    post: &cancel
      tags: [orders]
      summary: Cancel an order; what was done for it is undone
      parameters: [{ $ref: "#/components/parameters/IdempotencyKey" }, { $ref: "#/components/parameters/TraceParent" }]
      requestBody:
        content:
          application/json:
            schema: { type: object, additionalProperties: false, properties: { reason: { $ref: "#/components/schemas/Reason" } } }
      responses:
        "200": { $ref: "#/components/responses/Order" }
        default: { $ref: "#/components/responses/Problem" }
    delete: *cancel

  /api/status:
    get:
      tags: [status]
      summary: What is wrong now, by cause, and what helps
      x-role: viewer
      responses:
        "200":
          description: The problems, the largest first; none if nothing is wrong
          content:
            application/json:
              schema:
                type: object
                required: [checkedAt, problems, pipeline, destinations, orders]
                properties:
                  checkedAt: { type: string, format: date-time, description: By the database's clock }
                  pipeline: { type: array, items: { type: object, required: [name, state], properties: { name: { type: string }, state: { type: string }, wrong: { type: boolean } } } }
                  problems: { type: array, items: { $ref: "#/components/schemas/Cause" } }
                  destinations: { type: array, items: { type: object, required: [name], properties: { name: { type: string }, waiting: { type: integer }, parked: { type: integer } } } }
                  orders:
                    type: object
                    required: [ended, since, medianSeconds, p99Seconds, open]
                    properties:
                      ended: { type: integer }
                      undone: { type: integer, description: How many of the ended ones were rejected or canceled }
                      since: { type: string, format: date-time }
                      medianSeconds: { type: number }
                      p99Seconds: { type: number }
                      open: { type: integer }
        default: { $ref: "#/components/responses/Problem" }
  /api/why/{id}:
    get:
      tags: [status]
      summary: Why an order is as it is
      description: Any id leads to it, of an order, a customer, an event or a call, a client's key, or one that a destination gave.
      x-role: viewer
      parameters: [{ name: id, in: path, required: true, schema: { type: string } }]
      responses:
        "200":
          description: A sentence, and the command that helps
          content:
            application/json:
              schema:
                type: object
                required: [why]
                properties:
                  why: { type: string }
                  next: { type: string }
                  order: { type: string, description: Absent for a dead letter or an ambiguous value }
                  event: { type: string }
                  incomplete: { type: boolean, description: The search reached its time or result limit }
                  matches:
                    type: array
                    description: The orders that have the whole value. Redacted fields never match.
                    maxItems: 50
                    items:
                      type: object
                      required: [order, kind]
                      properties:
                        order: { type: string }
                        kind: { enum: [id, clientKey, customer, event, response, request] }
                        destination: { type: string }
                        field: { type: string }
        default: { $ref: "#/components/responses/Problem" }
  /api/moves/{saga}:
    get:
      tags: [status]
      summary: The moves that are allowed now for a saga and its steps, the most helpful first
      x-role: viewer
      parameters: [{ name: saga, in: path, required: true, schema: { type: string, format: uuid } }]
      responses:
        "200":
          description: The moves
          content:
            application/json:
              schema:
                type: [array, "null"]
                items:
                  type: object
                  required: [action, saga, title, does, command]
                  properties:
                    action: { $ref: "#/components/schemas/MoveAction" }
                    saga: { type: string }
                    destination: { type: string }
                    direction: { enum: [do, undo] }
                    title: { type: string }
                    does: { type: string }
                    command: { type: string }
        default: { $ref: "#/components/responses/Problem" }
  /api/moves:
    post:
      tags: [status]
      summary: Make one of the moves of a saga
      x-role: operator
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Move" } } }
      responses:
        "200":
          description: It is made
          content: { application/json: { schema: { $ref: "#/components/schemas/Move" } } }
        default: { $ref: "#/components/responses/Problem" }

  /api/plan:
    get:
      tags: [operations]
      summary: Preview an operation
      description: >-
        Saves the affected items as a plan that is valid for one hour. Unknown, repeated and empty parameters are rejected, and so is cause
        for replay, again and redo. For cancel, destination and cause select orders with a matching parked step.
      x-role: operator
      parameters:
        - { name: action, in: query, required: true, schema: { $ref: "#/components/schemas/OperationAction" } }
        - { name: id, in: query, description: Of an order or a saga, schema: { type: string } }
        - { name: destination, in: query, schema: { type: string } }
        - { name: cause, in: query, description: A part of the reason why steps are parked, schema: { type: string } }
        - { name: customer, in: query, schema: { type: string } }
        - { name: from, in: query, description: "09:00 (today, UTC), 2h (ago) or a time as in RFC 3339", schema: { type: string } }
        - { name: to, in: query, schema: { type: string } }
        - { name: rate, in: query, description: Most items per second, schema: { type: integer, minimum: 0 } }
      responses:
        "200":
          description: The plan
          content: { application/json: { schema: { $ref: "#/components/schemas/Plan" } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/operations:
    get:
      tags: [operations]
      summary: The latest operations
      x-role: viewer
      responses:
        "200":
          description: At most 50, latest first
          content: { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Operation" } } } }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [operations]
      summary: Start a previewed operation
      description: Starting the same plan again returns the same operation. A plan whose destination has changed since the preview is rejected.
      x-role: admin
      requestBody: { $ref: "#/components/requestBodies/Plan" }
      responses:
        "200": { $ref: "#/components/responses/Operation" }
        default: { $ref: "#/components/responses/Problem" }
  /api/operations/{id}:
    get:
      tags: [operations]
      summary: An operation with its progress
      x-role: viewer
      parameters: [{ $ref: "#/components/parameters/Number" }]
      responses:
        "200": { $ref: "#/components/responses/Operation" }
        default: { $ref: "#/components/responses/Problem" }
  /api/operations/{id}/{action}:
    post:
      tags: [operations]
      summary: Pause, resume or stop an operation
      x-role: admin
      parameters: [{ $ref: "#/components/parameters/Number" }, { name: action, in: path, required: true, schema: { enum: [pause, resume, stop] } }]
      requestBody: { $ref: "#/components/requestBodies/Reason" }
      responses:
        "200": { $ref: "#/components/responses/Operation" }
        default: { $ref: "#/components/responses/Problem" }

  /api/destinations:
    get:
      tags: [destinations]
      summary: All destinations with what waits for them
      x-role: viewer
      responses:
        "200":
          description: By name
          content: { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Destination" } } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/destinations/{name}:
    get:
      tags: [destinations]
      summary: A destination with all versions of its file
      x-role: viewer
      parameters: [{ $ref: "#/components/parameters/Name" }]
      responses:
        "200":
          description: The destination
          content: { application/json: { schema: { $ref: "#/components/schemas/Destination" } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/destinations/{name}/compare:
    post:
      tags: [destinations]
      summary: What another file would have done with the latest 1,000 calls
      description: It renders the requests and reads the stored responses by that file. Nothing is sent.
      x-role: operator
      parameters: [{ $ref: "#/components/parameters/Name" }]
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, required: [file], additionalProperties: false, properties: { file: { type: string } } } } }
      responses:
        "200":
          description: The differences, the most frequent first
          content:
            application/json:
              schema:
                type: object
                required: [calls, differences]
                properties: { calls: { type: integer }, differences: { type: array, items: { type: object, required: [what, calls, example] } } }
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
      description: Sagas that failed after the preview stay on hold. The hold is lifted if there are none.
      x-role: admin
      parameters: [{ $ref: "#/components/parameters/Name" }]
      requestBody: { $ref: "#/components/requestBodies/Plan" }
      responses:
        "200":
          description: The number of sagas released and still held
          content: { application/json: { schema: { type: object, required: [destination, released, held] } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/destinations/{name}/{action}:
    post:
      tags: [destinations]
      summary: Pause or resume a destination
      description: A pause replaces an existing one. Resuming a destination that is not paused does nothing.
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
              properties: { reason: { $ref: "#/components/schemas/Reason" }, for: { type: string, description: "How long a pause lasts, such as 2h; until it is resumed, if left out" } }
      responses:
        "200":
          description: It is done
          content: { application/json: { schema: { type: object, required: [destination, action] } } }
        default: { $ref: "#/components/responses/Problem" }

  /api/deadletters:
    get:
      tags: [deadletters]
      summary: Dead letters that are neither redriven nor dismissed
      x-role: viewer
      responses:
        "200":
          description: All by topic and reason, and the latest 50
          content:
            application/json:
              schema:
                type: object
                required: [groups, latest]
                properties:
                  groups: { type: array, items: { type: object, required: [topic, reason, count, firstAt, lastAt] } }
                  latest: { type: array, items: { $ref: "#/components/schemas/DeadLetter" } }
        default: { $ref: "#/components/responses/Problem" }
  /api/deadletters/{id}:
    get:
      tags: [deadletters]
      summary: A dead letter with its whole record
      x-role: viewer
      parameters: [{ $ref: "#/components/parameters/Number" }]
      responses:
        "200":
          description: The record
          content: { application/json: { schema: { $ref: "#/components/schemas/DeadLetter" } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/deadletters/redrive:
    get: &lettersPreview
      tags: [deadletters]
      summary: Preview a redrive or a dismissal
      x-role: operator
      parameters:
        - { name: id, in: query, schema: { type: integer } }
        - { name: topic, in: query, schema: { type: string } }
        - { name: cause, in: query, description: A part of their reason, schema: { type: string } }
        - { name: since, in: query, schema: { type: string } }
      responses:
        "200":
          description: The plan
          content: { application/json: { schema: { allOf: [{ $ref: "#/components/schemas/PlanHeader" }], required: [results] } } }
        default: { $ref: "#/components/responses/Problem" }
    post: &letters
      tags: [deadletters]
      summary: Read dead letters again, or dismiss them
      description: Affects only the previewed records. What still cannot be read stays a dead letter.
      x-role: admin
      requestBody: { $ref: "#/components/requestBodies/Plan" }
      responses:
        "200":
          description: How many records have which end
          content: { application/json: { schema: { type: [array, "null"], items: { type: object, required: [topic, action, result, records] } } } }
        default: { $ref: "#/components/responses/Problem" }
  /api/deadletters/dismiss:
    get: *lettersPreview
    post: *letters

  /api/simulator:
    get:
      tags: [simulator]
      summary: The rates of the simulated destinations, and the latest entries of their ledger
      x-role: viewer
      responses:
        "200": { $ref: "#/components/responses/Simulator" }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [simulator]
      summary: Change how often calls fail and orders are rejected
      x-role: admin
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [reason]
              additionalProperties: false
              properties:
                rates: { $ref: "#/components/schemas/Chances" }
                rejections: { $ref: "#/components/schemas/Chances" }
                reason: { $ref: "#/components/schemas/Reason" }
      responses:
        "200": { $ref: "#/components/responses/Simulator" }
        default: { $ref: "#/components/responses/Problem" }

  /api/openapi.yaml:
    get:
      tags: [status]
      summary: This document
      x-role: viewer
      responses:
        "200": { description: OpenAPI 3.1, content: { application/yaml: { schema: { type: string } } } }

components:
  securitySchemes:
    token: { type: http, scheme: bearer, description: "Needed where users are configured (`--users`)" }
  parameters:
    OrderID: { name: id, in: path, required: true, schema: { type: integer, minimum: 1 } }
    Number: { name: id, in: path, required: true, schema: { type: integer, minimum: 1 } }
    Name: { name: name, in: path, required: true, schema: { type: string } }
    IdempotencyKey: { name: Idempotency-Key, in: header, description: The same key with the same request gives the first answer again, schema: { type: string, minLength: 1, maxLength: 255 } }
    TraceParent: { name: traceparent, in: header, schema: { type: string } }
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
              plan: { type: string, format: uuid, description: The id that the preview returned }
              reason: { $ref: "#/components/schemas/Reason" }
    Reason:
      required: true
      content:
        application/json:
          schema: { type: object, required: [reason], additionalProperties: false, properties: { reason: { $ref: "#/components/schemas/Reason" } } }
  responses:
    Problem:
      description: RFC 9457
      content:
        application/problem+json:
          schema:
            type: object
            required: [title, status, detail]
            properties: { type: { type: string }, title: { type: string }, status: { type: integer }, detail: { type: string }, instance: { type: string }, errors: { type: array } }
    Order:
      description: The order
      content: { application/json: { schema: { $ref: "#/components/schemas/Order" } } }
    Operation:
      description: The operation
      content: { application/json: { schema: { $ref: "#/components/schemas/Operation" } } }
    Simulator:
      description: The settings and, if asked for, the ledger
      content:
        application/json:
          schema:
            type: object
            required: [rates, rejections]
            properties: { rates: { $ref: "#/components/schemas/Chances" }, rejections: { $ref: "#/components/schemas/Chances" }, effects: { type: [array, "null"], items: { type: object } } }
  schemas:
    Reason: { type: string, minLength: 1, maxLength: 500 }
    Chances: { type: object, description: "Decimals from 0 to 1, by operation or destination", additionalProperties: { type: string } }
    OrderStatus: { enum: [PENDING, CONFIRMED, SHIPPED, DELIVERED, CANCELING, CANCELED, REJECTED] }
    NewOrder:
      type: object
      required: [customerId, totalAmount, currency, shippingType]
      additionalProperties: false
      properties:
        customerId: { type: string, minLength: 1, maxLength: 255 }
        totalAmount: { type: [number, string], description: A number or its digits; never rounded }
        currency: { type: string, description: ISO 4217 }
        shippingType: { enum: [domestic, international] }
    Order:
      type: object
      required: [id, customerId, totalAmount, currency, shippingType, status, attention, version, createdEvent, createdAt, updatedAt]
      properties:
        id: { type: integer }
        customerId: { type: string }
        totalAmount: { type: number }
        currency: { type: string }
        shippingType: { enum: [domestic, international] }
        status: { $ref: "#/components/schemas/OrderStatus" }
        attention: { type: [string, "null"], description: Why it needs a person's decision }
        version: { type: integer }
        createdEvent: { type: string }
        createdAt: { type: string, format: date-time }
        updatedAt: { type: string, format: date-time }
        sagas: { type: array, items: { type: object } }
        sagasUnavailable: { type: boolean }
    OrderPage:
      type: object
      required: [orders, nextBefore, next]
      properties:
        orders: { type: array, items: { $ref: "#/components/schemas/Order" } }
        nextBefore: { type: [integer, "null"] }
        next: { type: [string, "null"] }
    Cause:
      type: object
      required: [kind, orders, what, next]
      properties:
        kind: { type: string }
        destination: { type: string }
        since: { type: string, format: date-time }
        orders: { type: integer }
        amounts: { type: object, description: "What the orders are worth, by currency", additionalProperties: { type: string } }
        what: { type: string }
        next: { type: string, description: The command or the change that helps }
    MoveAction: { enum: [retry, happened, not happened, by hand, skip, keep, compensate, cancel] }
    Move:
      type: object
      required: [action, saga, reason]
      additionalProperties: false
      properties:
        action: { $ref: "#/components/schemas/MoveAction" }
        saga: { type: string }
        destination: { type: string }
        direction: { enum: [do, undo, ""] }
        where: { type: string, description: Where work that was done by hand is on record }
        response: { type: string, description: "The body of the destination's response, if it is known: the undo request is made of it" }
        status: { type: integer, description: The HTTP status of that response; 200 by default }
        withoutResponse: { type: boolean, description: Accepts a manual undo; required if the undo request cannot be rendered }
        reason: { $ref: "#/components/schemas/Reason" }
    OperationAction: { enum: [retry, replay, again, redo, cancel] }
    PlanHeader:
      type: object
      required: [action, summary, items]
      properties:
        plan: { type: string, format: uuid, description: Executes the plan; absent if there is nothing to do }
        action: { type: string }
        selection: { type: string }
        summary: { type: string, description: "The action with its size, such as Cancel 351 orders" }
        items: { type: integer }
    Plan:
      allOf: [{ $ref: "#/components/schemas/PlanHeader" }]
      type: object
      required: [steps, worth]
      properties:
        steps:
          type: [array, "null"]
          items: { type: object, required: [effect, steps], properties: { destination: { type: string }, effect: { type: string }, reason: { type: string }, steps: { type: integer } } }
        undone: { type: array, items: { type: object, required: [order, what] } }
        worth: { type: array, items: { type: object, required: [orders], properties: { orders: { type: integer }, currency: { type: string }, amount: { type: string } } } }
        seconds: { type: integer, description: The least time that it takes under the rate limits }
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
        examples: { type: array, items: { type: object, required: [saga, order, destination, direction, state] } }
    Destination:
      type: object
      required: [name, version, waiting, parked, paused, onHold]
      properties:
        name: { type: string }
        version: { type: integer }
        removed: { type: boolean }
        causes: { type: array, items: { $ref: "#/components/schemas/Cause" } }
        waiting: { type: integer }
        parked: { type: integer }
        paused: { type: boolean }
        onHold: { type: boolean }
        concurrency: { type: integer }
        rate: { type: string }
        versions: { type: array, items: { type: object, required: [version, since] } }
    Bytes:
      type: [object, "null"]
      required: [base64]
      properties: { base64: { type: string }, utf8: { type: string } }
    DeadLetter:
      type: object
      required: [id, topic, partition, offset, reason, key, valueBytes, at]
      properties:
        id: { type: integer }
        topic: { type: string }
        partition: { type: integer }
        offset: { type: integer }
        reason: { type: string }
        ended: { type: string }
        key: { $ref: "#/components/schemas/Bytes" }
        valueBytes: { type: integer, description: -1 for a null value }
        valueWithheld: { type: boolean, description: "The value may contain redacted fields, so value is null and valueBytes is 0" }
        at: { type: string, format: date-time }
        headers: { type: [array, "null"] }
        value: { $ref: "#/components/schemas/Bytes" }
