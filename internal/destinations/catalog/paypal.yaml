# PayPal: charge a saved PayPal account, and refund it on compensation
#
# Checked against PayPal's OpenAPI files. It has not been run against the live service.
# PAYPAL_URL is https://api-m.paypal.com, or https://api-m.sandbox.paypal.com.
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
# An eCheck takes days to clear.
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
    payment_source: { paypal: { vault_id: "{{ event.metadata.paypalVaultId }}" } }
    purchase_units:
      - custom_id: "{{ text(event.orderId) }}"
        amount: # PayPal accepts no decimals in HUF, JPY and TWD
          currency_code: "{{ event.currency }}"
          value: &total "{{ fixed(event.totalAmount, event.currency in ['HUF', 'JPY', 'TWD'] ? 0 : 2) }}"
          breakdown: { item_total: { currency_code: "{{ event.currency }}", value: *total } }
        # PayPal rejects items that do not add up to item_total, so those are omitted.
        items: >-
          {{ sum(event.?lines.orValue([]).map(line, line.price * line.quantity)) != event.totalAmount ? optional.none() :
             optional.of(event.lines.map(line, {
               "name": cut(line.name, 127), "sku": cut(line.sku, 127), "quantity": text(line.quantity),
               "unit_amount": {
                 "currency_code": event.currency,
                 "value": fixed(line.price, event.currency in ['HUF', 'JPY', 'TWD'] ? 0 : 2)
               }
             })) }}
result:
  - unknown: status == 409 # an earlier request with this key is in progress
  - rejected: >-
      status == 422 && response.details.exists(d, d.issue in [
        "INSTRUMENT_DECLINED", "TRANSACTION_REFUSED", "PAYER_CANNOT_PAY",
        "PAYER_ACCOUNT_RESTRICTED", "PAYER_ACCOUNT_LOCKED_OR_CLOSED", "AGREEMENT_ALREADY_CANCELLED"])
  - pending: response.status in ["PAYER_ACTION_REQUIRED", "APPROVED"]
  - rejected: response.status == "VOIDED"
  # An order is COMPLETED even if its capture is not.
  - succeeded: response.purchase_units[0].payments.captures[0].status == "COMPLETED"
  - pending: response.purchase_units[0].payments.captures[0].status == "PENDING"
  - rejected: response.purchase_units[0].payments.captures[0].status in ["DECLINED", "FAILED"]
poll:
  url: /v2/checkout/orders/{{ response.id }}
  result:
    - pending: response.status in ["PAYER_ACTION_REQUIRED", "APPROVED"]
    - rejected: response.status == "VOIDED"
    - succeeded: response.purchase_units[0].payments.captures[0].status == "COMPLETED"
    - pending: response.purchase_units[0].payments.captures[0].status == "PENDING"
    - rejected: response.purchase_units[0].payments.captures[0].status in ["DECLINED", "FAILED"]
undo:
  method: POST
  url: /v2/payments/captures/{{ response.purchase_units[0].payments.captures[0].id }}/refund
  body: {} # without an amount, PayPal refunds what remains
  result:
    - unknown: status == 409
    # The other refund may still fail. There is no ID to poll, so the lookup decides.
    - pending: status == 422 && response.details.exists(d, d.issue == "CAPTURE_FULLY_REFUNDED")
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
