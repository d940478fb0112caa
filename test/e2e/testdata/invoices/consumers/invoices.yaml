destination: invoices
on: example.created
handler: go
idempotent: true
input: { total: "{{ event.total }}" }
