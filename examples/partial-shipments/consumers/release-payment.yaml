# Releases what is left of the authorization. Because it reads "from", it waits until the earlier
# captures have finished.
destination: release-payment
on: remainder.canceled
when: event.amount > 0
on_rejected: park
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
request: { url: "/payments/{{ from.authorize.id }}/release" } # must leave the captures in place
result:
  - succeeded: response.status in ["released", "expired"]
undo: none
