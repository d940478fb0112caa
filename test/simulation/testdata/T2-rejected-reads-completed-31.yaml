# A rejected call parks again, instead of completing its event, if it is retried after an edit has
# made its condition false.
seed: 31
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [edited, placed], pivot: "true"}
moves:
  - {move: pause, at: alpha}
  - {move: answer, what: reject, order: 20, event: 1, at: alpha}
  - {move: write, what: placed, order: 20, event: 1, unwanted: alpha}
  - {move: resume, at: alpha}
  - {move: edit, what: when, at: alpha}
  - {move: act, what: retry, order: 20, event: 1, at: alpha}
