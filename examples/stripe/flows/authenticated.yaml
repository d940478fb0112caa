# The customer passes 3-D Secure, and later cancels the order.
steps:
  - event: OrderCreated
    payload: { totalAmount: 99.90, currency: EUR, metadata: { stripePaymentMethod: pm_card_threeDSecure2Required } }
    calls:
      - { destination: authorize, result: pending }
      - { destination: authorize, call: poll }
  - event: OrderCanceled
    calls: [{ destination: authorize, call: undo }]
status: Undone
