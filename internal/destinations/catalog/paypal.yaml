# PayPal: charge a saved PayPal account, and refund it on compensation
#
# Checked against PayPal's OpenAPI files. It has not been run against the live service.
# PAYPAL_URL is https://api-m.paypal.com, or https://api-m.sandbox.paypal.com.
# PayPal does not support KWD.
#
# An order that requires the payer's action stays pending until your application captures it. PayPal deletes
# an order that is not captured within some hours, and Ebb then takes the payment for rejected.
#
# Ebb does not track refunds that are made elsewhere. A refunded capture counts as a successful payment, and
# its undo refunds what remains. To stop an order, cancel it instead of refunding it at PayPal.
#
# A refund can fail after it has succeeded. Your webhook handler verifies each PAYMENT.REFUND.FAILED event.
# It delivers the event to this destination with the direction undo, by the refund's ID.
destination: paypal
on: OrderCreated
labels: { do: charge, undo: refund, effect: charged }
base_url: "${env:PAYPAL_URL}"
auth:
  oauth2:
    token_url: "${env:PAYPAL_URL}/v1/oauth2/token"
    client_id: "${env:PAYPAL_CLIENT_ID}"
    client_secret: "${env:PAYPAL_CLIENT_SECRET}"
# PayPal cannot search for an order, so a call that is still in doubt after this window parks.
idempotent: { window: 6h }
headers: { PayPal-Request-Id: "{{ key }}" } # PayPal ignores Idempotency-Key
# An eCheck takes days to clear. A payment that still has no result after these ten days parks.
pending_timeout: 240h
# PayPal cannot abort a pending payment. A cancel undoes the other steps now, and refunds the payment if it succeeds later.
abort: undo_later
redact: { body: [$.payer, $.payment_source, $..shipping] }
when: event.totalAmount > 0
request:
  url: /v2/checkout/orders
  headers: { Prefer: return=representation }
  body:
    intent: CAPTURE
    payment_source: { paypal: { vault_id: "{{ fit(text(event.metadata.paypalVaultId), 1, 255) }}" } }
    purchase_units:
      # There is one unit. This loop runs once, and only gives the name "items" to the lines that PayPal accepts.
      # Negative lines, such as coupons, become the discount. If the items and the discount do not add up to the total,
      # the unit has neither. PayPal accepts no decimals in HUF, JPY and TWD.
      - $for: >-
          items in [
            event.?lines.orValue([]).filter(line,
              text(line.?name.orValue("")) != "" &&
              number(line.quantity) > 0 && number(line.quantity) == int(number(line.quantity)) &&
              number(line.price) >= 0 &&
              number(line.price) == round(number(line.price), event.currency in ['HUF', 'JPY', 'TWD'] ? 0 : 2, 'down'))
          ].map(valid,
            sum(valid.map(line, number(line.price) * number(line.quantity))) +
            sum(event.?lines.orValue([]).map(line, number(line.price) * number(line.quantity)).filter(amount, amount < 0))
              == number(event.totalAmount) ? valid : [])
        custom_id: "{{ fit(text(event.orderId), 1, 127) }}"
        amount:
          currency_code: "{{ event.currency }}"
          value: "{{ fixed(event.totalAmount, event.currency in ['HUF', 'JPY', 'TWD'] ? 0 : 2) }}"
          breakdown:
            item_total:
              currency_code: "{{ event.currency }}"
              value: >-
                {{ fixed(size(items) == 0 ? event.totalAmount : sum(items.map(line, number(line.price) * number(line.quantity))),
                         event.currency in ['HUF', 'JPY', 'TWD'] ? 0 : 2) }}
            discount: >-
              {{ [sum(items.map(line, number(line.price) * number(line.quantity))) - number(event.totalAmount)]
                   .filter(discount, discount > 0)
                   .map(discount, {
                     "currency_code": event.currency,
                     "value": fixed(discount, event.currency in ['HUF', 'JPY', 'TWD'] ? 0 : 2)
                   })
                   .first() }}
        items: >-
          {{ optional.ofNonZeroValue(items.map(line, {
               "name": cut(text(line.name), 127), "sku": line.?sku.optMap(sku, cut(text(sku), 127)), "quantity": fixed(line.quantity, 0),
               "unit_amount": {
                 "currency_code": event.currency,
                 "value": fixed(line.price, event.currency in ['HUF', 'JPY', 'TWD'] ? 0 : 2)
               }
             })) }}
result:
  - unknown: status == 409 # an earlier request with this key is in progress
  # This payer cannot make this payment.
  - rejected: >-
      status == 422 && response.details.exists(d, d.issue in [
        "AGREEMENT_ALREADY_CANCELLED", "ALIAS_DECLINED_BY_PROCESSOR", "BILLING_ADDRESS_INVALID", "BILLING_AGREEMENT_NOT_FOUND",
        "CARD_BRAND_NOT_SUPPORTED", "CARD_EXPIRED", "COMPLIANCE_VIOLATION", "DECLINED_DUE_TO_RELATED_TXN",
        "DOMESTIC_TRANSACTION_REQUIRED", "INSTRUMENT_DECLINED", "INVALID_EXPIRY_DATE", "MAX_NUMBER_OF_PAYMENT_ATTEMPTS_EXCEEDED",
        "PAYEE_BLOCKED_TRANSACTION", "PAYER_ACCOUNT_LOCKED_OR_CLOSED", "PAYER_ACCOUNT_RESTRICTED", "PAYER_CANNOT_PAY",
        "PAYMENT_SOURCE_CANNOT_BE_USED", "PAYMENT_SOURCE_DECLINED_BY_PROCESSOR", "PAYMENT_SOURCE_INFO_CANNOT_BE_VERIFIED",
        "PREVIOUS_TRANSACTION_REFERENCE_HAS_CHARGEBACK", "PREVIOUS_TRANSACTION_REFERENCE_VOIDED", "REFERENCED_CARD_EXPIRED",
        "SHIPPING_ADDRESS_INVALID", "TOKEN_EXPIRED", "TRANSACTION_BLOCKED_BY_PAYEE", "TRANSACTION_LIMIT_EXCEEDED",
        "TRANSACTION_RECEIVING_LIMIT_EXCEEDED", "TRANSACTION_REFUSED"])
  # A fault of your own account must not cancel orders.
  - &own-account
    misconfigured: >-
      status == 422 && response.details.exists(d, d.issue in [
        "AUTH_CAPTURE_NOT_ENABLED", "NOT_ENABLED_FOR_CARD_PROCESSING", "PAYEE_ACCOUNT_INVALID", "PAYEE_ACCOUNT_LOCKED_OR_CLOSED",
        "PAYEE_ACCOUNT_RESTRICTED"])
  - &awaits-capture
    pending: response.status in ["CREATED", "SAVED", "PAYER_ACTION_REQUIRED", "APPROVED"]
  - &voided
    rejected: response.status == "VOIDED"
  # An order is COMPLETED even if its capture is not. A capture that someone has refunded since had succeeded first.
  - &captured
    succeeded: response.purchase_units[0].payments.captures[0].status in ["COMPLETED", "PARTIALLY_REFUNDED", "REFUNDED"]
  - &clearing
    pending: response.purchase_units[0].payments.captures[0].status == "PENDING"
  - &declined
    rejected: response.purchase_units[0].payments.captures[0].status in ["DECLINED", "FAILED"]
poll:
  url: /v2/checkout/orders/{{ response.id }}
  result:
    # PayPal deletes an order that is not captured in time. If the order was last seen with a capture, its absence proves nothing.
    - rejected: status == 404 && accepted.status != "COMPLETED" && response.details.exists(d, d.issue == "INVALID_RESOURCE_ID")
    - *awaits-capture
    - *voided
    - *captured
    - *clearing
    - *declined
undo:
  method: POST
  url: /v2/payments/captures/{{ response.purchase_units[0].payments.captures[0].id }}/refund
  body: {} # without an amount, PayPal refunds what remains
  result:
    - unknown: status == 409
    # The other refund may still fail. There is no ID to poll, so the lookup decides.
    - pending: status == 422 && response.details.exists(d, d.issue == "CAPTURE_FULLY_REFUNDED")
    - retry: status == 422 && response.details.exists(d, d.issue == "PENDING_CAPTURE")
    - rejected: >-
        status == 422 && response.details.exists(d, d.issue in [
          "MAX_NUMBER_OF_REFUNDS_EXCEEDED", "PARTIAL_REFUND_NOT_ALLOWED", "PAYER_ACCOUNT_LOCKED_OR_CLOSED", "REFUND_AMOUNT_TOO_LOW",
          "REFUND_FAILED_INSUFFICIENT_FUNDS", "REFUND_IS_RESTRICTED", "REFUND_NOT_ALLOWED", "REFUND_NOT_PERMITTED_DUE_TO_CHARGEBACK",
          "REFUND_TIME_LIMIT_EXCEEDED", "TRANSACTION_DISPUTED"])
    - *own-account
    - succeeded: response.status == "COMPLETED"
    - pending: response.status == "PENDING"
    - rejected: response.status in ["FAILED", "CANCELLED"]
  poll:
    url: /v2/payments/refunds/{{ response.id }}
    result: &refund-states
      - succeeded: response.status == "COMPLETED"
      - pending: response.status == "PENDING"
      - rejected: response.status in ["FAILED", "CANCELLED"]
  lookup:
    url: /v2/checkout/orders/{{ response.id }}
    # If the refunds cover the payment, an unfinished one or else a completed one. Otherwise, a failed one.
    record: >-
      response.purchase_units[0].payments.?refunds.optFlatMap(refunds,
        sum(refunds.filter(r, r.status in ["PENDING", "COMPLETED"]).map(r, number(r.amount.value)))
          >= number(response.purchase_units[0].payments.captures[0].amount.value)
        ? refunds.filter(r, r.status == "PENDING").first().or(refunds.filter(r, r.status == "COMPLETED").first())
        : refunds.filter(r, r.status in ["FAILED", "CANCELLED"]).first())
    result: *refund-states
  callback:
    id: response.id
    record: response.?resource.orValue(response) # the event, or only its refund
    result: *refund-states
