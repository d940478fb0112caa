# A Go handler that does not deduplicate: only Find prevents a duplicate.
destination: goHandler
aggregate: order
on: OrderCreated
handler: go
find: { consistency_delay: 1s }
timeout: 1s
concurrency: 64
retry: { max_attempts: 100, max_elapsed: 1h, base: 50ms, max: 1s }
breaker: { after: 20, probe: 100ms, probe_max: 1s }
