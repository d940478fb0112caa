# Of two creates with the same version, a cancel undoes the one that the pivot event does not belong
# to, and that event stays parked.
seed: 101415569
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [shipped], pivot: event}
moves:
  - {move: answer, what: reject, order: 25, event: 1, at: alpha}
  - {move: write, what: placed, order: 25, event: 1}
  - {move: write, what: placed, order: 25, event: 2, version: same}
  - {move: write, what: shipped, order: 25, event: 4}
  - {move: write, what: canceled, order: 25, event: 6}
