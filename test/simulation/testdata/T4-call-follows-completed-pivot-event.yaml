# An event still runs after a canceled create if it follows a pivot event that had completed before
# that create arrived.
seed: 24990769
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [shipped, edited]}
  - {name: delta, events: [shipped], pivot: event}
moves:
  - {move: write, what: shipped, order: 16, event: 1}
  - {move: write, what: canceled, order: 16, event: 2, version: lower}
  - {move: write, what: placed, order: 16, event: 3, version: lower}
  - {move: write, what: edited, order: 16, event: 4}
