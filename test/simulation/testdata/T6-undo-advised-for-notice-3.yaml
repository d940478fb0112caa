seed: 3
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: kappa, events: [shipped], on_rejected: ignore, undo: none}
moves:
  - {move: write, what: shipped, order: 1, event: 3, lacks: amount}
      # order 1: needs-action; 3 change RUNNING (kappa parked: render_failed)
  - {move: look, order: 1}
      # order 1: BROKEN T6/undo-advised-for-notice: the call of event 3 at kappa is a notice, but its advice is to undo the event
