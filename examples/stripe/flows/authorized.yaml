steps:
  - event: OrderCreated
    payload: { totalAmount: 99.90, currency: EUR, metadata: { stripePaymentMethod: pm_card_visa } }
    calls: [authorize]
status: Completed
