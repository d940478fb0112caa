# Authorizes the payment. The step is pending while the customer completes 3-D Secure.
destination: authorize
on: order.placed
labels: { do: authorization, undo: release, effect: authorized }
after: stock
when: event.total > 0
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true } # the API reads the Idempotency-Key header
retry: { base: 500ms, max: 10s } # also paces the polls, for which the customer waits
request:
  url: /payments
  body:
    reference: "{{ event.orderId }}"
    amount: "{{ event.total }}"
    currency: "{{ event.currency }}"
    card: "{{ event.cardToken }}"
    description: "{{ event.attemptId }}"
result:
  - rejected: status == 402 && response.error == "card_declined"
  - succeeded: response.status == "authorized"
  - pending: response.status == "requires_action"
poll:
  url: /payments/{{ response.id }}
  result:
    - succeeded: response.status == "authorized"
    - pending: response.status == "requires_action"
    - rejected: response.status in ["declined", "canceled", "expired"]
callback: { id: response.id } # a webhook with this ID makes Ebb poll at once
pending_timeout: 30m
on_timeout: compensate
abort: { method: POST, url: "/payments/{{ response.id }}/cancel" }
undo:
  method: POST
  url: /payments/{{ response.id }}/cancel
  result:
    # If an operator compensates a shipped order, the capture's undo has refunded the payment.
    - succeeded: status == 422 && response.error == "already_refunded"
    - rejected: status == 422 && response.error == "already_captured"
    - succeeded: response.status in ["canceled", "expired"]
