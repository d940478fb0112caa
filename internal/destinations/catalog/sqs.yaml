# Amazon SQS: send each order to a FIFO queue
#
# Checked against moto, with signature checks. It has not been run against the live service.
# SQS_URL is the regional endpoint, such as https://sqs.us-east-1.amazonaws.com.
# Credentials come from the AWS default chain, and need sqs:SendMessage.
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
    MessageGroupId: "{{ meta.aggregateId }}"
    MessageDeduplicationId: "{{ key }}"
    MessageBody: >-
      {{ json({"orderId": event.orderId, "customerId": event.customerId, "totalAmount": event.totalAmount,
               "currency": event.currency, "lines": event.?lines.orValue([])}) }}
result:
  - retry: status == 400 && response.__type.split("#")[1] in ["RequestThrottled", "ThrottlingException", "KmsThrottled"]
  - misconfigured: status == 400 && response.__type.endsWith("#QueueDoesNotExist")
  - succeeded: has(response.MessageId)
  - rejected: response.Failed.exists(f, f.SenderFault) # SendMessageBatch reports a failed entry with status 200
undo: none
