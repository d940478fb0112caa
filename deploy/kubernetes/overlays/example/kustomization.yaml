# An example overlay with a custom image and addresses, autoscaling, Strimzi, Prometheus Operator
# and default-deny network policies.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ebb
resources:
  - namespace.yaml
  - ../../base
  - order-topic.yaml
components:
  - ../../sample
  - ../../strimzi
  - ../../hpa
  - ../../monitoring
  - ../../network
images:
  - name: ebb
    newName: registry.example.com/ebb
    newTag: 0.1.0
configMapGenerator:
  - name: ebb
    behavior: merge
    literals:
      - EBB_BROKERS=kafka-kafka-bootstrap:9092
      - EBB_REGISTRY_URL=http://registry:8080/apis/ccompat/v7
      - EBB_CONNECT_URL=http://ebb-connect-connect-api:8083
      - EBB_ALLOW_PRIVATE=10.0.0.0/8 # allow destinations in this private range
patches:
  - target: { kind: KafkaConnect }
    patch: |
      - op: add
        path: /spec/template/connectContainer/env/-
        value:
          name: EBB_CDC_PASSWORD_ORDER
          valueFrom: { secretKeyRef: { name: ebb-source-env, key: EBB_CDC_PASSWORD_ORDER } }
