# Adyen: charge a stored card, and reverse the payment on compensation
#
# Checked against Adyen's OpenAPI file. It has not been run against the live service.
# ADYEN_URL is your Checkout endpoint, such as https://checkout-test.adyen.com/v71.
# This file assumes automatic capture.
#
# Adyen reports pending payments, failed captures and all reversals only by webhook. Your webhook
# handler verifies each NotificationRequestItem and delivers it to this destination:
#
#   eventCode                                            direction   id
#   AUTHORISATION, OFFER_CLOSED                          do          pspReference
#   CAPTURE, CAPTURE_FAILED                              do          originalReference
#   CANCEL_OR_REFUND, REFUND_FAILED, REFUNDED_REVERSED   undo        pspReference
#
# If Ebb has no ID for a payment yet, deliver the item with its merchantReference as the key.
#
# A CAPTURE_FAILED opens a conflict. Adyen retries a capture that failed for technical reasons, so check the
# payment before you accept that conflict.
destination: adyen
on: OrderCreated
labels: { do: charge, undo: reversal, effect: charged }
base_url: "${env:ADYEN_URL}"
auth: { header: { name: X-API-Key, value: "${env:ADYEN_API_KEY}" } }
idempotent: { window: 168h, same_response: true, across_credentials: true }
redact: { body: $..additionalData }
when: event.totalAmount > 0
request:
  url: /payments
  body:
    merchantAccount: YourMerchantAccount # replace
    returnUrl: https://example.com/checkout # replace
    reference: "{{ key }}"
    merchantOrderReference: "{{ fit(text(event.orderId), 1, 1000) }}"
    amount: # Adyen departs from ISO 4217 for these currencies
      value: "{{ minor(event.totalAmount, event.currency, {'CLP': 2, 'CVE': 0, 'IDR': 0, 'ISK': 2}) }}"
      currency: "{{ event.currency }}"
    paymentMethod: { type: scheme, storedPaymentMethodId: "{{ fit(text(event.metadata.adyenPaymentMethod), 1, 64) }}" }
    # This must be the reference under which the card was stored. Adyen requires three characters, so customer 42 is shopper-42.
    # If you store cards under other references, put each in adyenShopperReference, which is sent unchanged.
    shopperReference: >-
      {{ fit(text(event.metadata.?adyenShopperReference.orValue(
           (size(text(event.customerId)) in [1, 2] ? "shopper-" : "") + text(event.customerId))), 3, 256) }}
    shopperInteraction: ContAuth
    recurringProcessingModel: CardOnFile
    # Adyen accepts only whole quantities and minor units. Otherwise, the payment has no line items.
    lineItems:
      - $for: >-
          line in event.?lines.orValue([]).all(line,
            number(line.quantity) == int(number(line.quantity)) &&
            number(line.price) == round(number(line.price), event.currency, 'down', {'CLP': 2, 'CVE': 0, 'IDR': 0, 'ISK': 2})
          ) ? event.?lines.orValue([]) : []
        id: "{{ line.?sku.optMap(sku, text(sku)) }}"
        description: "{{ line.?name.optMap(name, cut(text(name), 10000)) }}"
        quantity: "{{ int(number(line.quantity)) }}"
        amountIncludingTax: "{{ minor(line.price, event.currency, {'CLP': 2, 'CVE': 0, 'IDR': 0, 'ISK': 2}) }}"
result:
  - unknown: status in [409, 422] && response.errorCode == "704" # an earlier request with this key is in progress
  - succeeded: response.resultCode == "Authorised"
  - rejected: response.resultCode in ["Refused", "Cancelled", "Error"]
  - pending: response.resultCode in ["Received", "Pending", "RedirectShopper", "IdentifyShopper", "ChallengeShopper", "PresentToShopper"]
# An abort needs a poll, which Adyen does not offer. A cancel undoes the other steps now, and reverses the payment
# if it succeeds later.
abort: undo_later
callback:
  id: response.?pspReference
  # Without a pspReference to compare, such as after a lost response, the payload must repeat the key.
  record: &own-payload 'has(accepted.pspReference) || response.merchantReference == key ? optional.of(response) : optional.none()'
  # A capture or a reversal has its own pspReference.
  payload_id: >-
    response.eventCode in ["CAPTURE", "CAPTURE_FAILED", "CANCEL_OR_REFUND"] ? response.originalReference : response.pspReference
  result:
    - succeeded: response.eventCode == "AUTHORISATION" && response.success == "true"
    - rejected: response.eventCode == "AUTHORISATION" && response.success == "false"
    - rejected: response.eventCode == "OFFER_CLOSED" # the shopper never finished
    # These can arrive days after a success, and then alert an operator.
    - rejected: response.eventCode == "CAPTURE_FAILED"
    - rejected: response.eventCode == "CAPTURE" && response.success == "false"
    # Adyen retries some failed captures. This alerts an operator who has accepted the failure.
    - succeeded: response.eventCode == "CAPTURE" && response.success == "true"
    # Ebb's own reversal does not mean that the payment failed. Its result belongs to the undo.
    - pending: response.eventCode == "CANCEL_OR_REFUND"
undo:
  method: POST
  url: '/payments/{{ response.?eventCode.orValue("") == "CAPTURE" ? response.originalReference : response.pspReference }}/reversals'
  body: { merchantAccount: "{{ request.merchantAccount }}", reference: "{{ key }}" }
  result:
    - unknown: status in [409, 422] && response.errorCode == "704"
    - pending: response.status == "received"
  callback:
    id: response.pspReference
    record: *own-payload
    result:
      - succeeded: response.eventCode == "CANCEL_OR_REFUND" && response.success == "true"
      - rejected: response.eventCode == "CANCEL_OR_REFUND" && response.success == "false"
      # These can arrive days after a success, and then alert an operator.
      - rejected: response.eventCode in ["REFUND_FAILED", "REFUNDED_REVERSED"]
