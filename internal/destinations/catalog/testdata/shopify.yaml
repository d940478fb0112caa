destination: shopify
on: OrderCreated
base_url: https://example.myshopify.com/admin/api/2026-01/graphql.json
request:
  body: { query: "mutation { orderCreate(order: {}) { order { id } userErrors { message } } }" }
result:
  - retry: status == 402 # the shop is frozen
  - retry: response.?errors.orValue([]).exists(e, e.extensions.code == "THROTTLED")
  - rejected: size(response.data.orderCreate.userErrors) > 0
  - succeeded: has(response.data.orderCreate.order)
undo:
  method: POST
  body:
    query: "mutation($id: ID!) { orderCancel(orderId: $id, reason: OTHER, restock: true) { job { done } orderCancelUserErrors { message } } }"
    variables: { id: "{{ response.data.orderCreate.order.id }}" }
  result:
    - rejected: size(response.data.orderCancel.orderCancelUserErrors) > 0
    - succeeded: response.data.orderCancel.job.done
