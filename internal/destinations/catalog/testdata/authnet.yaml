destination: authnet
on: OrderCreated
base_url: https://api.authorize.net
request: { url: /xml/v1/request.api }
result:
  - succeeded: response.transactionResponse.responseCode == "1"
  - rejected: response.transactionResponse.responseCode == "2"
  - pending: response.transactionResponse.responseCode == "4" # held for review
callback:
  id: response.transactionResponse.transId
  payload_id: response.payload.id
  result:
    - succeeded: response.eventType == "net.authorize.payment.fraud.approved"
    - rejected: response.eventType == "net.authorize.payment.fraud.declined"
undo: none
