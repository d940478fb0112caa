# Reserves the order's total within the customer's credit limit. The undo releases it.
destination: credit
on: order.placed
handler: go
input: { customerId: "{{ event.customerId }}", amount: "{{ event.total }}", currency: "{{ event.currency }}" }
idempotent: { same_response: true }
timeout: 10s # for Kafka to store the command
pending_timeout: 1h # for the reply
callback: &reply
  id: key
  payload_id: response.commandId
  result:
    - succeeded: response.status == "done"
    - rejected: response.status == "refused"
undo:
  callback: *reply
