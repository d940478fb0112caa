# The status of a paused Go handler quotes the error that its calls got before the pause.
seed: 1990056540
source: {}
destinations:
  - {name: alpha, events: [placed], delay: 1m, handler: true}
moves:
  - {move: answer, what: unreachable, order: 27, event: 1, at: alpha}
  - {move: write, what: placed, order: 27, event: 1}
  - {move: wait, for: 2h0m0s}
  - {move: pause, at: alpha}
  - {move: wait, for: 2h0m0s}
  - {move: status}
