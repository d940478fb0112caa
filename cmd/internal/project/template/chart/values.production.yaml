# This project's settings on Kubernetes; see docs/guides/kubernetes.md. values.yaml explains every value.
# Never put a secret here, because Helm stores these values in the release record.
image: "ebb:local"

env:
  EBB_BROKERS: kafka:9092
  # The format cannot change after the first start. With JSON, only an Avro source needs a schema registry:
  EBB_EVENT_FORMAT: json
  # EBB_REGISTRY_URL: http://registry:8080/apis/ccompat/v7
  # To stream your sources with Debezium instead of Ebb's relay:
  # EBB_CONNECT_URL: http://connect:8083
  # Destinations may have private addresses. Narrow this to a range, such as 10.0.0.0/8.
  EBB_ALLOW_PRIVATE: "1"

# The names of the Secrets that you have created.
secrets:
  database: ebb-database
  sources: { env: ebb-sources }
  destinations: { env: ebb-destinations }
