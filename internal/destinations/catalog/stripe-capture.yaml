# Stripe: capture the payment of stripe-authorize, and refund it on compensation
#
# Checked against stripe-mock and localstripe. It has not been run against the live service.
# STRIPE_URL is https://api.stripe.com.
#
# This can run on the authorization's event or on a later one, such as the shipment. A card authorization
# usually expires after 7 days. The capture is then rejected, and you must collect the payment another way.
#
# Stripe may complete a capture after it has answered with a 500. Your webhook handler verifies each
# payment_intent.succeeded event. It delivers the event to this destination with the direction do, by
# metadata.ebb_capture_key. Look for that field first, because a captured payment also has the ebb_key of its
# authorization. If the step is still in doubt, the event finishes it. If Ebb has concluded that the call had no
# effect, the event opens a conflict. Accept that, and Ebb refunds the payment of an undone order.
#
# A refund can fail up to 30 days after it has succeeded, which Stripe reports only by webhook. Your webhook handler
# verifies each refund.created, refund.updated and refund.failed event. It delivers the event to this
# destination with the direction undo, by metadata.ebb_undo_key or else by the refund's ID.
# The exception is a refund with metadata.ebb_key, which belongs to stripe-refund.
# If several refunds made outside Ebb cover a payment, Ebb may know only one of them. It answers the
# others' webhooks with 503, so your handler must report their failures to an operator.
#
# Ebb does not track disputes.
destination: stripe-capture
on: OrderCreated
labels: { do: capture, undo: refund, effect: charged }
after: [stripe-authorize] # add the destinations that must succeed before the customer pays
# On the authorization's event, use false and compensate: a cancel refunds the payment, and a rejection ends the order.
# On the shipment, use event and park: a later cancel follows the source's cancel_after_pivot, and a rejection
# waits for an operator, because the goods have left unpaid.
pivot: false
on_rejected: compensate
base_url: "${env:STRIPE_URL}"
auth: { bearer: "${env:STRIPE_KEY}" }
headers: { Stripe-Version: 2026-08-26.dahlia }
idempotent: { window: 24h, same_response: true, across_credentials: true }
redact: { body: [$..client_secret, $..billing_details] }
# A free order has no authorization. Any other order without one parks, because it has not been paid.
# Only totalAmount tells the two apart, so include it in a later event if orders can be free. Do not test
# for the authorization instead: an order that ships after its cancel would then complete unpaid.
when: "!has(event.totalAmount) || event.totalAmount > 0"
request:
  url: /v1/payment_intents/{{ from["stripe-authorize"].id }}/capture
  form: # without an amount, Stripe captures all of it
    metadata: { ebb_capture_key: "{{ key }}" } # ebb_key belongs to the authorization
result:
  - rejected: status == 402 && has(response.error.code)
  # An earlier request with this key is in progress, or had other parameters.
  - unknown: status == 409 || status == 400 && response.error.type == "idempotency_error"
  # The authorization has expired or was canceled.
  - rejected: status == 400 && (response.error.code == "charge_expired_for_capture" || response.error.payment_intent.status == "canceled")
  - succeeded: response.status == "succeeded"
  - pending: response.status == "processing"
  - rejected: response.status in ["requires_payment_method", "canceled"]
poll:
  url: /v1/payment_intents/{{ response.id }}
  result: &capture-states
    - succeeded: response.status == "succeeded"
    - pending: response.status == "processing"
    - rejected: response.status in ["requires_payment_method", "canceled"]
callback:
  id: response.id
  payload_id: response.?data.object.orValue(response).id
  # The event, or only its payment. If Ebb has no ID to compare, such as after a 500, it must have this request's key.
  record: >-
    [response.?data.object.orValue(response)]
      .filter(o, o.?object.orValue("payment_intent") == "payment_intent")
      .filter(o, has(accepted.id) || o.?metadata.?ebb_capture_key.orValue("") == key)
      .first()
  result: *capture-states
lookup:
  url: /v1/payment_intents/{{ from["stripe-authorize"].id }}
  result:
    - succeeded: response.status == "succeeded"
    - pending: response.status == "processing"
    - rejected: response.status in ["requires_payment_method", "canceled"]
    - not_found: response.status == "requires_capture"
  consistency_delay: 5m
undo:
  method: POST
  url: /v1/refunds
  form: # without an amount, Stripe refunds what remains
    payment_intent: "{{ response.id }}"
    metadata: { ebb_undo_key: "{{ key }}" }
  pending_timeout: 46d # a refund waits until your balance covers it, and Stripe fails it after 45 days
  result:
    - unknown: status == 409
    # The other refund may still fail. There is no ID to poll, so the lookup decides.
    - pending: status == 400 && response.error.code == "charge_already_refunded"
    - succeeded: response.status == "succeeded"
    - pending: response.status in ["pending", "requires_action"]
    - rejected: response.status in ["failed", "canceled"]
  poll:
    url: /v1/refunds/{{ response.id }}
    result: &refund-states
      - succeeded: response.status == "succeeded"
      - pending: response.status in ["pending", "requires_action"]
      - rejected: response.status in ["failed", "canceled"]
  lookup:
    url: /v1/refunds
    query: { payment_intent: "{{ response.id }}", limit: 100, "expand[]": data.charge }
    # If the refunds cover the payment, an unfinished one or else the latest. Otherwise, a failed one.
    record: >-
      size(response.data) > 0 &&
        sum(response.data.filter(r, !(r.status in ["failed", "canceled"])).map(r, r.amount)) >= response.data[0].charge.amount_captured
      ? response.data.filter(r, r.status in ["pending", "requires_action"]).first()
        .or(response.data.filter(r, r.status == "succeeded").first())
      : response.data.filter(r, r.status in ["failed", "canceled"]).first()
    result: *refund-states
  callback:
    id: response.id
    payload_id: response.?data.object.orValue(response).id
    # The event, or only its refund. If Ebb has no ID to compare, such as after a 500, it must have this request's key.
    record: >-
      [response.?data.object.orValue(response)]
        .filter(o, o.?object.orValue("refund") == "refund")
        .filter(o, has(accepted.id) || o.?metadata.?ebb_undo_key.orValue("") == key)
        .first()
    result: *refund-states
