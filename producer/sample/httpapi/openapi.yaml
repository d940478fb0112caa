openapi: 3.1.0
info:
  title: Sample order service
  version: "0.1"
  description: |
    The order API is served by `ebb run producer` and `ebb up`. See producer/sample/README.md for examples.
    With a users file, reading requires the viewer role, and any change the operator role.
security: [{}, { token: [] }]

paths:
  /api/orders:
    get:
      summary: List orders, latest first
      parameters:
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 500, default: 50 } }
        - { name: before, in: query, description: Only orders with a lower ID, schema: { type: integer, minimum: 1 } }
        - { name: status, in: query, schema: { $ref: "#/components/schemas/OrderStatus" } }
        - { name: customerId, in: query, schema: { type: string, minLength: 1 } }
        - { name: attention, in: query, description: Only orders that require operator action, schema: { type: boolean } }
      responses:
        "200":
          description: A page of orders; `next` links to the next page
          content: { application/json: { schema: { $ref: "#/components/schemas/OrderPage" } } }
        default: { $ref: "#/components/responses/Problem" }
    post:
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
      summary: Retrieve an order
      responses:
        "200": { $ref: "#/components/responses/Order" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      summary: Soft-delete a finished order
      responses:
        "204": { description: The order was deleted }
        default: { $ref: "#/components/responses/Problem" }
  /api/orders/{id}/status:
    parameters: [{ $ref: "#/components/parameters/OrderID" }]
    put:
      summary: Mark an order as shipped or delivered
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
      summary: Cancel an order and undo its completed steps
      parameters: [{ $ref: "#/components/parameters/IdempotencyKey" }, { $ref: "#/components/parameters/TraceParent" }]
      requestBody:
        content:
          application/json:
            schema: { type: object, additionalProperties: false, properties: { reason: { $ref: "#/components/schemas/Reason" } } }
      responses:
        "200": { $ref: "#/components/responses/Order" }
        default: { $ref: "#/components/responses/Problem" }
    delete: *cancel

components:
  securitySchemes:
    token: { type: http, scheme: bearer, description: "Required if a users file is configured (`--users`). At least 32 characters." }
  parameters:
    OrderID: { name: id, in: path, required: true, schema: { type: integer, minimum: 1 } }
    IdempotencyKey: { name: Idempotency-Key, in: header, description: Repeating a request with the same key returns the original response, schema: { type: string, minLength: 1, maxLength: 255 } }
    TraceParent: { name: traceparent, in: header, schema: { type: string } }
  responses:
    Problem:
      description: RFC 9457 problem details
      content:
        application/problem+json:
          schema:
            type: object
            required: [title, status, detail]
            properties: { type: { type: string }, title: { type: string }, status: { type: integer }, detail: { type: string }, instance: { type: string }, errors: { type: array } }
    Order:
      description: The order
      content: { application/json: { schema: { $ref: "#/components/schemas/Order" } } }
  schemas:
    Reason: { type: string, minLength: 1, maxLength: 500 }
    OrderStatus: { enum: [PENDING, CONFIRMED, SHIPPED, DELIVERED, CANCELING, CANCELED, REJECTED] }
    NewOrder:
      type: object
      required: [customerId, totalAmount, currency, shippingType]
      additionalProperties: false
      properties:
        customerId: { type: string, minLength: 1, maxLength: 255 }
        totalAmount: { type: [number, string], description: A number or a decimal string; never rounded }
        currency: { type: string, description: ISO 4217 }
        shippingType: { enum: [domestic, international] }
        lines: { $ref: "#/components/schemas/OrderLines" }
        metadata: { $ref: "#/components/schemas/OrderMetadata" }
    OrderLines:
      type: array
      maxItems: 100
      items:
        type: object
        required: [sku, name, quantity, price]
        additionalProperties: false
        properties:
          sku: { type: string, minLength: 1, maxLength: 255 }
          name: { type: string, minLength: 1, maxLength: 255 }
          quantity: { type: integer, minimum: 1, maximum: 1000000 }
          price: { type: [number, string], description: Unit price; never rounded and always a number in responses }
    OrderMetadata:
      type: object
      maxProperties: 20
      propertyNames: { minLength: 1, maxLength: 40 }
      additionalProperties: { type: string, minLength: 1, maxLength: 500 }
    Order:
      type: object
      required: [id, customerId, totalAmount, currency, shippingType, status, attention, version, createdEvent, createdAt, updatedAt]
      properties:
        id: { type: integer }
        customerId: { type: string }
        totalAmount: { type: number }
        currency: { type: string }
        shippingType: { enum: [domestic, international] }
        lines: { $ref: "#/components/schemas/OrderLines" }
        metadata: { $ref: "#/components/schemas/OrderMetadata" }
        status: { $ref: "#/components/schemas/OrderStatus" }
        attention: { type: [string, "null"], description: Why the order requires operator action }
        version: { type: integer }
        createdEvent: { type: string }
        createdAt: { type: string, format: date-time }
        updatedAt: { type: string, format: date-time }
    OrderPage:
      type: object
      required: [orders, nextBefore, next]
      properties:
        orders: { type: array, items: { $ref: "#/components/schemas/Order" } }
        nextBefore: { type: [integer, "null"] }
        next: { type: [string, "null"] }
