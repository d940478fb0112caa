destination: mollie
on: OrderCreated
base_url: https://api.mollie.com
request: { url: /v2/payments }
result: &states
  - succeeded: response.status == "paid"
  - pending: response.status in ["open", "pending"]
  - rejected: response.status in ["failed", "canceled", "expired"]
poll: { url: "/v2/payments/{{ response.id }}", result: *states }
undo: none
