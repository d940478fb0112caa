# Ebb has authorized this order itself, so the capture reads the payment's ID from that response.
steps:
  - event: order.placed
    calls:
      - { destination: authorize, response: { status: 200, body: { id: pay_42 } } }
  - event: order.shipped
    calls:
      - { destination: capture, request: { url: /payments/pay_42/capture }, response: { status: 200, body: { id: pay_42 } } }
status: Completed
