# Stripe: authorize a saved card, and cancel the authorization on compensation
#
# Checked against stripe-mock and localstripe. It has not been run against the live service.
# STRIPE_URL is https://api.stripe.com.
#
# Stripe may complete an authorization after it has answered with a 500, even if Ebb has undone the order by then.
# Your webhook handler verifies each payment_intent.amount_capturable_updated and payment_intent.canceled
# event. It delivers the event to this destination with the direction do, by metadata.ebb_key.
# If the step is still in doubt, the event finishes it. If Ebb has concluded that the call had no effect, the
# event opens a conflict. Accept that, and Ebb releases the payment of an undone order.
# An authorization that expires opens a conflict too.
#
# A payment that requires 3-D Secure stays pending, and the event lets its order continue as soon as the
# customer has authenticated. The outcome masks the payment's client_secret, so fetch that from Stripe.
# After a rejection, do not confirm the same PaymentIntent with another card, because Ebb has stopped tracking it.
#
# If you cancel a payment yourself, always give a cancellation_reason. This file takes a cancel without one
# for Ebb's own, and ignores its event.
destination: stripe-authorize
on: OrderCreated
labels: { do: authorization, undo: release, effect: authorized }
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
    capture_method: manual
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
  - succeeded: response.status in ["requires_capture", "succeeded"]
  - pending: response.status in ["processing", "requires_action"]
  - rejected: response.status in ["requires_payment_method", "canceled"]
poll:
  url: /v1/payment_intents/{{ response.id }}
  result: &payment-states
    - succeeded: response.status in ["requires_capture", "succeeded"] # a lookup may find it captured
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
  result:
    - succeeded: response.status in ["requires_capture", "succeeded"]
    # Ebb's own abort and undo give no reason. They do not mean that the authorization failed.
    - pending: response.status == "canceled" && response.?cancellation_reason.orValue(null) == null
    # After a success, such as when the authorization expires, this alerts an operator.
    - rejected: response.status == "canceled"
    - pending: response.status in ["processing", "requires_action", "requires_payment_method", "requires_confirmation"]
# Compensation sends this before each poll. This also voids an authorization that has just succeeded.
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
  url: /v1/payment_intents/{{ response.id }}/cancel
  form: {}
  pending_timeout: 46d # the lookup may find a refund, which can be pending for 45 days
  result:
    - unknown: status == 409
    - pending: status == 400 # already captured or expired: the lookup decides
    - succeeded: response.status == "canceled"
  lookup:
    url: /v1/payment_intents/{{ response.id }}
    query: { "expand[]": latest_charge.refunds }
    # stripe-capture is undone first, so a captured payment must have been refunded by now.
    result:
      - succeeded: response.status == "canceled"
      - not_found: response.status == "requires_capture"
      - pending: response.latest_charge.refunds.data.exists(r, r.status in ["pending", "requires_action"])
      - succeeded: response.latest_charge.refunded
      - rejected: response.status == "succeeded"
