# If a pivot and a cancel both overtake their create, the create never runs, the pivot stays in
# effect, and the order reads Partly undone.
seed: 20001
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped, edited], pivot: "true"}
moves:
  - {move: write, what: edited, order: 4, event: 1}
  - {move: write, what: canceled, order: 4, event: 2, version: lower}
  - {move: write, what: placed, order: 4, event: 3, version: lower}
