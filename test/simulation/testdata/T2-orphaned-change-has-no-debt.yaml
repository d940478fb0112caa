# An edit that is undone with a rejected create has no debt of its own, so the order reads Change
# undone once a late create adopts it.
seed: 4267652021
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed], on_rejected: park}
  - {name: beta, events: [placed, edited], from: alpha}
moves:
  - {move: answer, what: reject, order: 15, event: 1, at: alpha}
  - {move: write, what: placed, order: 15, event: 1}
  - {move: write, what: edited, order: 15, event: 3}
  - {move: act, what: compensate, order: 15, event: 1}
  - {move: write, what: placed, order: 15, event: 7, version: lower}
