# Authorizes the payment. Your service puts the site's name into the event, and the request copies
# it to a field that the provider repeats in its webhooks.
destination: payments
on: order.placed
base_url: "${env:PAYMENTS_URL}"
idempotent: true # the API reads the Idempotency-Key header
pending_timeout: 24h
retry: { base: 1m, max: 10m } # also paces the polls, which make up for a lost webhook
request:
  url: /payments
  body:
    amount: "{{ event.total }}"
    currency: "{{ event.currency }}"
    metadata: { site: "{{ event.site }}" }
result: &states
  - succeeded: response.status == "authorized"
  - pending: response.status == "open"
  - rejected: response.status == "declined"
poll:
  url: /payments/{{ response.id }}
  result: *states
callback:
  id: response.id # a webhook with this ID makes Ebb poll
undo:
  method: POST
  url: /payments/{{ response.id }}/void
  result:
    - succeeded: response.status == "voided"
