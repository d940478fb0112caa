# Served by the program in test/upgrade/handler.
destination: voucher
on: [order.prepaid]
after: stock
handler: go
timeout: 10m
retry: { base: 200ms, max: 2s }
breaker: { after: 1000 }
compensation_hold: { count: 1000000 }
poll: true
undo: { poll: true }
