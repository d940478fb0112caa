# Runs the stack without Kafka Connect and Debezium, so that Ebb's relay streams every source. Use it for a new stack,
# and not with scale.yml. An existing stack must first switch readers, as docs/guides/managed-services.md describes.

x-without-connect: &without-connect
  environment:
    EBB_CONNECT_URL: ""

services:
  connect:
    profiles: [debezium]
  migrate: *without-connect
  apply: *without-connect
  relay: *without-connect
  console: *without-connect
  consumers: *without-connect
  compensator: *without-connect
  monitor: *without-connect
