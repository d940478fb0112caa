event: { orderId: o-1 }
cases:
  - name: approved, then withdrawn
    calls:
      - { response: { status: 200, body: { id: apr_1, status: open } }, result: pending }
      - { call: poll, response: { status: 200, body: { id: apr_1, status: open } }, result: pending }
      - { call: poll, response: { status: 200, body: { id: apr_1, status: approved } }, result: succeeded }
      - { call: undo, response: { status: 200, body: { id: apr_1, status: withdrawn } }, result: succeeded }
  - name: refused
    calls:
      - { response: { status: 200, body: { id: apr_1, status: open } }, result: pending }
      - { call: poll, response: { status: 200, body: { id: apr_1, status: refused } }, result: rejected }
