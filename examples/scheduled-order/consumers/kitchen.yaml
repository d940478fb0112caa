# Sends the order to the kitchen when it is time to cook. Cooking cannot be undone, so this is the
# pivot.
destination: kitchen
on: order.placed
after: charge
delay: $.cookAt
pivot: true
base_url: "${env:KITCHEN_URL}"
idempotent: { same_response: true }
request: { url: /tickets, body: { order: "{{ meta.aggregateId }}", dishes: "{{ event.dishes }}" } }
result: [rejected: status == 422, succeeded: status == 201]
undo: none
