destination: inventory
on: OrderCreated
base_url: "${env:INVENTORY_URL}"
idempotent: true
timeout: 3s
concurrency: 64
retry: { max_attempts: 4, max_elapsed: 1h, base: 50ms, max: 1s }
breaker: { after: 20, probe: 100ms, probe_max: 1s }
request:
  url: /api/inventory/reserve
  body: { orderId: "{event:$.orderId}", customerId: "{event:$.customerId}" }
lookup:
  url: "/api/inventory/by-key/{idempotencyKey}"
  consistency_delay: 3s
  found_when: { path: "$.status", op: eq, value: done }
  rejected_when: { path: "$.status", op: eq, value: rejected }
  pending_when: { path: "$.status", op: eq, value: in_progress }
undo:
  method: DELETE
  url: /api/inventory/{reservationId}/release
  extract: { reservationId: "response:$.reservationId" }
  lookup:
    url: "/api/inventory/by-key/{idempotencyKey}"
    consistency_delay: 3s
    found_when: { path: "$.status", op: eq, value: done }
    rejected_when: { path: "$.status", op: eq, value: rejected }
    pending_when: { path: "$.status", op: eq, value: in_progress }
