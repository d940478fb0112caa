# Reserves stock for an order, in parallel with fraudCheck. Its calls are made
# by the Go code in inventory/handler.go.
destination: inventory
aggregate: order
on: OrderCreated
handler: go
input:
  orderId: "{{ event.orderId }}"
  customerId: "{{ event.customerId }}"
  totalAmount: "{{ event.totalAmount }}"
  currency: "{{ event.currency }}"
  shippingType: "{{ event.shippingType }}"
idempotent: true
timeout: 5s
concurrency: 64
# Resolves in-doubt calls before anything is undone.
find: { consistency_delay: 10s }
# With max_attempts, a call that is not found after its last attempt counts as rejected. Omit that key to have Ebb ask instead.
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { cap: 10s } }
