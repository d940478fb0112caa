event: {}
from: { stock: { id: res_1 } }
cases:
  - name: queued, then canceled or not
    calls:
      - { response: { status: 200, body: { id: job_1, status: queued } }, result: succeeded }
      - { call: undo, response: { status: 422, body: { error: already_packed } }, result: rejected }
      - { call: undo, response: { status: 200, body: { id: job_1, status: canceled } }, result: succeeded }
