# Authorizes a saved card through the handler in ../handler.go, and releases the amount on compensation.
destination: authorize
aggregate: order
on: OrderCreated
labels: { do: authorization, undo: release, effect: authorized }
handler: go
input:
  # Stripe departs from ISO 4217 for these currencies.
  amount: "{{ minor(event.totalAmount, event.currency, {'ISK': 2, 'MGA': 0, 'UGX': 2}) }}"
  currency: "{{ event.currency.lowerAscii() }}"
  paymentMethod: "{{ event.metadata.stripePaymentMethod }}"
  customer: "{{ event.metadata.?stripeCustomer }}"
idempotent: { window: 24h, same_response: true, across_credentials: true }
poll: true
callback: { id: response.id } # a webhook that you forward makes Ebb poll at once
# The customer has 30 minutes for 3-D Secure. Ebb then aborts the payment and compensates the order.
pending_timeout: 30m
on_timeout: compensate
abort: true
