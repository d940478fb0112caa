# Books each order, and cancels the entry if its saga is compensated.
destination: ledger
aggregate: order
on: OrderCreated
handler: go
idempotent: { same_response: true } # a retry has the same result as the first attempt
timeout: 5s
input: { document: "order-{{ event.orderId }}", amount: "{{ event.totalAmount }}", currency: "{{ event.currency }}" }
