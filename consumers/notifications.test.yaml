event: { orderId: 1, oldStatus: CONFIRMED, newStatus: SHIPPED, at: "2026-01-01T00:00:00Z" }
cases:
  - name: a shipped order gets a confirmation
    calls:
      - request:
          url: /api/notifications/shipping-confirmation
          body: { orderId: 1, oldStatus: CONFIRMED, newStatus: SHIPPED, timestamp: "2026-01-01T00:00:00Z" }
        response: { status: 200, body: { status: sent } }
        result: succeeded
      - { response: { status: 422, body: { code: recipient_unsubscribed } }, result: rejected }

  - name: a delivered order gets a review request
    event: { newStatus: DELIVERED }
    calls: [ { request: { url: /api/notifications/review-request } } ]

  - name: any other change gets a status update
    event: { oldStatus: PENDING, newStatus: CONFIRMED }
    calls: [ { request: { url: /api/notifications/status-update } } ]
