# The outcome still says that an order needs action if a cancel finds its pending call timed out and
# the destination paused.
seed: 20132
source: {}
destinations:
  - {name: alpha, events: [placed], lookup: true, pending: callback, on_timeout: park}
moves:
  - {move: answer, what: pend, order: 8, event: 1, at: alpha}
  - {move: write, what: placed, order: 8, event: 1}
  - {move: wait, for: 35m0s}
  - {move: pause, at: alpha}
  - {move: write, what: canceled, order: 8, event: 2}
