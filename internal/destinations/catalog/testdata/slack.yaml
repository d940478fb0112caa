destination: slack
on: OrderCreated
base_url: "${env:SLACK_WEBHOOK_URL}"
request:
  body: { text: "Order {{ event.orderId }}" }
result:
  - succeeded: body == "ok"
  - retry: status == 404 # the hook was revoked; wait for a new URL
undo: none
