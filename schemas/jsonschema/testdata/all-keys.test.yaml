event: { id: 1 }
from: { fraud: { score: 1 } }
meta: { eventId: e-1, eventType: Placed, aggregateId: a-1, createdAt: "2026-02-03T04:05:06Z" }
cases:
  - name: all keys
    event: { id: 2 }
    from: { fraud: { score: 2 } }
    meta: { eventType: Changed }
    calls:
      - request: { method: POST, url: /a, query: { q: 1 }, headers: { X-A: a, X-B: null }, body: { id: 2 } }
        response: { status: 202, headers: { Location: /a/1 }, body: { id: 1 } }
        result: pending
        reason: pending
      - { call: poll, request: { form: { id: 2 } }, response: { status: 200, text: ok }, result: unknown }
      - { call: callback, id: psp-1 }
