# Amazon SQS: send each order to a FIFO queue
#
# Checked against moto, with signature checks. It has not been run against the live service.
# SQS_URL is the regional endpoint, such as https://sqs.us-east-1.amazonaws.com.
# Credentials come from the AWS default chain, and need sqs:SendMessage.
#
# For a standard queue, remove MessageDeduplicationId. Keep idempotent only if your own consumers deduplicate.
destination: sqs
on: OrderCreated
base_url: "${env:SQS_URL}"
auth: { aws: { region: "${env:AWS_REGION}", service: sqs } }
idempotent: { window: 5m, across_credentials: true } # only FIFO queues deduplicate
request:
  content_type: application/x-amz-json-1.0
  headers: { X-Amz-Target: AmazonSQS.SendMessage }
  body:
    QueueUrl: https://sqs.us-east-1.amazonaws.com/123456789012/orders.fifo # replace
    # The orders whose IDs SQS does not accept share one group, which keeps their messages in order too.
    MessageGroupId: '{{ meta.aggregateId.matches("^[!-~]{1,128}$") ? meta.aggregateId : "other" }}'
    MessageDeduplicationId: "{{ key }}"
    MessageBody: >-
      {{ json({"orderId": event.orderId, "customerId": event.customerId, "totalAmount": event.totalAmount,
               "currency": event.currency, "lines": event.?lines.orValue([])}) }}
result:
  # An error's status does not tell its kind: RequestThrottled has 403, and AccessDeniedException has 400.
  - retry: status >= 400 && response.__type.matches("Throttl|OverLimit|RequestLimitExceeded|TooManyRequests|RequestExpired")
  - unknown: status == 400 && response.__type.contains("RequestTimeout")
  - misconfigured: >-
      status == 400 &&
      response.__type.matches("QueueDoesNotExist|NonExistentQueue|(?i:Kms)|AccessDenied|NotAuthorized|Signature|Token|UnrecognizedClient")
  - succeeded: has(response.MessageId)
  - rejected: response.Failed.exists(f, f.SenderFault) # SendMessageBatch reports a failed entry with status 200
undo: none
