destination: ledger
aggregate: booking
on: [Placed, Changed]
labels: { do: charge, undo: refund, effect: charged }
handler: go
input: { id: "{{ event.id }}" }
find: { consistency_delay: 5s }
renamed_from: books
distinct_from: [journal]
pivot: true
