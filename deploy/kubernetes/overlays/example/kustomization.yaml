# An example overlay with a custom image and addresses, autoscaling, Strimzi, Prometheus Operator
# and default-deny network policies.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ebb
resources:
  - namespace.yaml
  - ../../base
components:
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
  - name: ebb-destination-urls
    behavior: merge
    literals:
      - BILLING_URL=https://billing.internal.example.com
      - EBB_ALLOW_PRIVATE=10.0.0.0/8 # allow destinations in this private range
