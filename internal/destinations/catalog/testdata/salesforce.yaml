destination: salesforce
on: OrderCreated
base_url: https://example.my.salesforce.com/services/data/v62.0
request: { method: PATCH, url: "/sobjects/Order/ExternalId__c/{{ event.orderId }}" }
result:
  - retry: status in [400, 403] && response.exists(e, e.errorCode in ["UNABLE_TO_LOCK_ROW", "REQUEST_LIMIT_EXCEEDED"])
  - succeeded: response.success
undo: none
