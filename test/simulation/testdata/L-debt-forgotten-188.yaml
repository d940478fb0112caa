# A reversed call is no debt until its failure is accepted, so an operator can undo its event, and
# the undos then wait for the conflict.
seed: 188
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: kappa, events: [shipped]}
  - {name: sigma, events: [shipped], after: kappa, on_rejected: park, pending: callback}
moves:
  - {move: write, what: shipped, order: 28, event: 4}
  - {move: reverse, order: 28, event: 4, at: sigma}
  - {move: act, what: compensate, order: 28, event: 4}
