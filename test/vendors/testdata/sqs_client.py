"""Prints, as JSON, the result of a command against moto: URL setup, or URL receive KEY_ID SECRET."""
import json
import sys

import boto3

url, command, *credentials = sys.argv[1:]
key_id, secret = credentials or ("unchecked", "unchecked")
aws = boto3.Session(key_id, secret, region_name="us-east-1")
sqs = aws.client("sqs", endpoint_url=url)

if command == "setup":  # four calls, after which moto checks signatures
    iam = aws.client("iam", endpoint_url=url)
    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "sqs:*", "Resource": "*"}]}
    iam.create_user(UserName="ebb")
    key = iam.create_access_key(UserName="ebb")["AccessKey"]
    iam.put_user_policy(UserName="ebb", PolicyName="sqs", PolicyDocument=json.dumps(policy))
    sqs.create_queue(QueueName="orders.fifo", Attributes={"FifoQueue": "true"})
    print(json.dumps([key["AccessKeyId"], key["SecretAccessKey"]]))
else:
    messages = sqs.receive_message(QueueUrl=url + "/123456789012/orders.fifo", MaxNumberOfMessages=10)
    print(json.dumps([m["Body"] for m in messages.get("Messages", [])]))
