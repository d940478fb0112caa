destination: ledger
aggregate: booking
on: [Placed, Changed]
handler: go
input: { id: "{{ event.id }}" }
find: { consistency_delay: 5s }
renamed_from: books
distinct_from: [journal]
pivot: true
