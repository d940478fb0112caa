# Stripe: charge a saved card, and refund it on compensation
#
# Checked against stripe-mock and localstripe. It has not been run against the live service.
# STRIPE_URL is https://api.stripe.com.
#
# Stripe may complete a charge after it has answered with a 500, even if Ebb has undone the order by then.
# Your webhook handler verifies each payment_intent.succeeded event. It delivers the event to this
# destination with the direction do, by metadata.ebb_key.
# If the step is still in doubt, the event finishes it. If Ebb has concluded that the call had no effect, the
# event opens a conflict. Accept that, and Ebb refunds the payment of an undone order.
#
# A payment that requires 3-D Secure stays pending, and the event lets its order continue as soon as the
# customer has authenticated. The outcome masks the payment's client_secret, so fetch that from Stripe.
# After a rejection, do not confirm the same PaymentIntent with another card, because Ebb has stopped tracking it.
#
# A refund can fail up to 30 days after it has succeeded, which Stripe reports only by webhook. Your webhook handler
# verifies each refund.created, refund.updated and refund.failed event. It delivers the event to this
# destination with the direction undo, by metadata.ebb_undo_key or else by the refund's ID.
# If several refunds made outside Ebb cover a payment, Ebb may know only one of them. It answers the
# others' webhooks with 503, so your handler must report their failures to an operator.
#
# Ebb does not track disputes.
destination: stripe
on: OrderCreated
labels: { do: charge, undo: refund, effect: charged }
base_url: "${env:STRIPE_URL}"
auth: { bearer: "${env:STRIPE_KEY}" }
headers: { Stripe-Version: 2026-08-26.dahlia }
idempotent: { window: 24h, same_response: true, across_credentials: true }
redact: { body: [$..client_secret, $..billing_details] }
# How long the customer has to finish paying. Ebb then aborts the payment and compensates the order.
# To have an operator decide instead, remove on_timeout.
pending_timeout: 30m
on_timeout: compensate
when: event.totalAmount > 0
request:
  url: /v1/payment_intents
  form:
    # Stripe departs from ISO 4217 for these currencies.
    amount: "{{ minor(event.totalAmount, event.currency, {'ISK': 2, 'MGA': 0, 'UGX': 2}) }}"
    currency: "{{ event.currency.lowerAscii() }}"
    customer: "{{ event.metadata.?stripeCustomer }}"
    payment_method: "{{ event.metadata.stripePaymentMethod }}"
    payment_method_types: [card]
    confirm: true # add off_session: true if the customer is not present for 3-D Secure
    metadata: { order_id: "{{ event.orderId }}", ebb_key: "{{ key }}" }
    # These only describe the amount, and need not add up to it.
    amount_details:
      enforce_arithmetic_validation: "{{ event.?lines.orValue([]) == [] ? optional.none() : optional.of(false) }}"
      # Stripe takes no negative line, so coupons become a discount.
      discount_amount: >-
        {{ optional.ofNonZeroValue(minor(
             round(-sum(event.?lines.orValue([]).map(l, number(l.price) * number(l.quantity)).filter(total, total < 0)),
                   event.currency, 'down', {'ISK': 2, 'MGA': 0, 'UGX': 2}),
             event.currency, {'ISK': 2, 'MGA': 0, 'UGX': 2})) }}
      line_items:
        # Stripe takes at most 200 lines, each with a name, a whole quantity and a price in whole minor units.
        # Any other order is charged without its lines.
        - $for: >-
            line in optional.of(event.?lines.orValue([]).filter(l, number(l.price) >= 0 && number(l.quantity) > 0))
              .optMap(goods,
                size(goods) <= 200 && goods.all(l,
                  text(l.?name.orValue("")).trim() != "" &&
                  number(l.quantity) == int(number(l.quantity)) &&
                  number(l.price) == round(number(l.price), event.currency, 'down', {'ISK': 2, 'MGA': 0, 'UGX': 2}))
                ? goods : [])
              .value()
          product_name: "{{ cut(text(line.name), 1024) }}"
          quantity: "{{ int(number(line.quantity)) }}"
          unit_cost: "{{ minor(line.price, event.currency, {'ISK': 2, 'MGA': 0, 'UGX': 2}) }}"
result:
  - rejected: status == 402 && has(response.error.code)
  # An earlier request with this key is in progress, or had other parameters.
  - unknown: status == 409 || status == 400 && response.error.type == "idempotency_error"
  - succeeded: response.status == "succeeded"
  - pending: response.status in ["processing", "requires_action"]
  - rejected: response.status in ["requires_payment_method", "canceled"]
poll:
  url: /v1/payment_intents/{{ response.id }}
  result: &payment-states
    - succeeded: response.status == "succeeded"
    # After a failed attempt, the customer can still pay, such as with another card.
    - pending: response.status in ["processing", "requires_action", "requires_payment_method", "requires_confirmation"]
    - rejected: response.status == "canceled"
callback:
  id: response.id
  payload_id: response.?data.object.orValue(response).id
  # The event, or only its payment. If Ebb has no ID to compare, such as after a 500, it must have this request's key.
  record: >-
    [response.?data.object.orValue(response)]
      .filter(o, o.?object.orValue("payment_intent") == "payment_intent")
      .filter(o, has(accepted.id) || o.?metadata.?ebb_key.orValue("") == key)
      .first()
  result: *payment-states
# Compensation sends this before each poll. If the payment has just succeeded, this fails and the undo refunds it.
abort:
  method: POST
  url: /v1/payment_intents/{{ response.id }}/cancel
  form: {}
lookup:
  url: /v1/payment_intents/search # unavailable to accounts in India
  query: { query: "metadata['ebb_key']:'{{ key }}'" }
  record: response.data.filter(p, p.metadata.ebb_key == key).first()
  result: *payment-states
  consistency_delay: 2h # search can lag by an hour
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
    query: { payment_intent: "{{ response.id }}", limit: 100 }
    # If the refunds cover the payment, an unfinished one or else the latest. Otherwise, a failed one.
    # This compares them with the amount of the request, so change the two together.
    record: >-
      sum(response.data.filter(r, !(r.status in ["failed", "canceled"])).map(r, r.amount))
        >= minor(event.totalAmount, event.currency, {'ISK': 2, 'MGA': 0, 'UGX': 2})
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
