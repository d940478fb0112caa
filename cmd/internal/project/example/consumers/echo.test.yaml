# The test cases of echo.yaml. Run them with `ebb check`.
event: { total: 12.50, currency: EUR, customer: ada }
meta: { aggregateId: "1" }
cases:
  - name: the event is sent, then undone
    calls:
      - request: { method: POST, url: /echo, body: { id: "1", type: example.created } }
        response: { status: 200, body: { id: "1" } }
        result: succeeded
      - call: undo
        request: { body: { undo: "1" } }
        response: { status: 200, body: { undo: "1" } }
        result: succeeded

  - name: an unexpected response parks the step
    calls: [ { response: { status: 200, body: { error: busy } }, result: parked } ]
