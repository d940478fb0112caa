# Twilio: send an SMS
#
# Checked against Twilio's OpenAPI file. It has not been run against the live service.
# TWILIO_URL is https://api.twilio.com.
#
# A success means that Twilio has queued the message. It may not have been delivered.
destination: twilio
on: OrderCreated
base_url: "${env:TWILIO_URL}/2010-04-01/Accounts/${env:TWILIO_ACCOUNT_SID}"
auth: { basic: { user: "${env:TWILIO_ACCOUNT_SID}", password: "${env:TWILIO_AUTH_TOKEN}" } }
idempotent: false # after a lost response, the order continues and the message is not sent again
on_rejected: ignore # an unreachable phone does not cancel the order
retry: { max_elapsed: 15m } # the order's outcome waits for the message until then
redact: { body: [$.To, $.to] }
when: text(event.?metadata.?phone.orValue("")).trim() != ""
request:
  url: /Messages.json
  form:
    From: "+15005550006" # replace
    To: "{{ event.metadata.phone }}"
    Body: "We received your order {{ event.orderId }} for {{ fixed(event.totalAmount, event.currency) }} {{ event.currency }}."
result:
  - rejected: status == 400 && response.code in [21211, 21610, 21614] # no such number, opted out, not a mobile number
  - succeeded: response.status in ["accepted", "scheduled", "queued", "sending", "sent", "partially_delivered", "delivered", "read"]
  - rejected: response.status in ["failed", "undelivered", "canceled"]
undo: none
