# Calls a courier when the meal is ready.
destination: courier
on: meal.ready
on_rejected: park
base_url: "${env:COURIER_URL}"
idempotent: { same_response: true }
request: { url: /pickups, body: { ticket: "{{ from.kitchen.id }}" } }
result: [rejected: status == 422, succeeded: status == 201]
undo: none
