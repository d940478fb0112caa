# The customer abandons 3-D Secure.
steps:
  - event: OrderCreated
    payload: { totalAmount: 99.90, currency: EUR, metadata: { stripePaymentMethod: pm_card_threeDSecure2Required } }
    calls: [{ destination: authorize, result: pending }]
  - wait: 31m
    calls:
      - { destination: authorize, call: abort }
      - { destination: authorize, call: poll, result: rejected }
status: Undone
