# A flow needs neither MySQL nor Kafka, so it tests these files but not the connector.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [mug], total: 1250, currency: EUR, country: DE }
    calls: [stock, authorize, label]
status: Completed
