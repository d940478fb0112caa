# Ebb refuses to retry a response that matches no rule while the file lacks that rule, and its other
# offers can still end the order.
seed: 28
source: {}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: answer, what: new-word, order: 9, event: 1, at: alpha}
  - {move: write, what: placed, order: 9, event: 1}
  - {move: act, what: retry, order: 9, event: 1, at: alpha}
