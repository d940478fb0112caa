event: { orderId: 1001, customerId: customer-1, totalAmount: 99.90, currency: USD }
cases:
  - name: sent
    calls:
      - request:
          headers: { X-Amz-Target: AmazonSQS.SendMessage }
          body:
            QueueUrl: https://sqs.us-east-1.amazonaws.com/123456789012/orders.fifo
            MessageGroupId: test-aggregate
            MessageDeduplicationId: test-key
            MessageBody: '{"orderId":1001,"customerId":"customer-1","totalAmount":99.90,"currency":"USD","lines":[]}'
        response: { status: 200, headers: { Content-Type: application/x-amz-json-1.0 }, body: { MessageId: m-1 } }
        result: succeeded

  - name: responses
    calls:
      - { response: { status: 400, body: { __type: "com.amazonaws.sqs#RequestThrottled" } }, result: retry }
      - { response: { status: 400, body: { __type: "com.amazon.coral.availability#ThrottlingException" } }, result: retry }
      - { response: { status: 400, body: { __type: "com.amazonaws.sqs#QueueDoesNotExist" } }, result: misconfigured }
      - { response: { status: 400, body: { __type: "com.amazonaws.sqs#InvalidMessageContents" } }, result: parked }
      - { response: { status: 403, body: { __type: "com.amazon.coral.service#InvalidSignatureException" } }, result: misconfigured }
