# Standard Webhooks: send signed order.created and order.canceled events
#
# Checked against the Standard Webhooks library. It has not been run against a live service.
# WEBHOOK_URL is the receiver's full URL, and WEBHOOK_SECRET starts with whsec_.
destination: standard-webhooks
on: OrderCreated
base_url: "${env:WEBHOOK_URL}"
auth: { standard_webhooks: "${env:WEBHOOK_SECRET}" }
idempotent: true # the receiver must deduplicate by webhook-id
request:
  body:
    type: order.created
    timestamp: "{{ meta.createdAt }}"
    data:
      orderId: "{{ event.orderId }}"
      customerId: "{{ event.customerId }}"
      totalAmount: "{{ fixed(event.totalAmount, event.currency) }}"
      currency: "{{ event.currency }}"
      lines:
        - $for: line in event.?lines.orValue([])
          sku: "{{ line.sku }}"
          quantity: "{{ line.quantity }}"
          price: "{{ fixed(line.price, event.currency) }}"
result:
  - succeeded: status >= 200 && status < 300
undo:
  method: POST
  body: { type: order.canceled, data: { orderId: "{{ event.orderId }}" } }
  result:
    - succeeded: status >= 200 && status < 300
