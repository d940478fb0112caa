seed: 16
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [placed]}
moves:
  - {move: break, what: "500", at: beta}
  - {move: write, what: placed, order: 16, event: 1}
      # order 16: call of event 1 at alpha, request: succeeded
      # order 16: call of event 1 at beta, request: unknown
      # order 16: needs-action; 1 create RUNNING (beta parked: unsafe_to_resend)
  - {move: write, what: canceled, order: 16, event: 2, version: lower}
  - {move: write, what: placed, order: 16, event: 3}
      # order 16: needs-action; 1 create RUNNING (beta parked: unsafe_to_resend); 3 create RUNNING (alpha parked: canceled_first) (beta parked: canceled_first)
  - {move: act, what: manual, order: 16, event: 3, at: beta}
      # order 16: needs-action; 1 create RUNNING (beta parked: unsafe_to_resend); 3 create RUNNING (alpha parked: canceled_first)
      # order 16: BROKEN L/two-creates-in-effect: the call of event 1 at alpha and the call of event 3 at beta are both in effect
