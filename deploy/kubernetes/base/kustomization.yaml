# All Ebb services and the setup Job. To install, see docs/guides/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../consumers
  - ../../../sources
  - serviceaccount.yaml
  - setup.yaml
  - apply.yaml
  - producer.yaml
  - console.yaml
  - consumers.yaml
  - compensator.yaml
  - monitor.yaml
  - relay.yaml
configMapGenerator:
  # Default addresses. Override them in an overlay.
  - name: ebb
    options:
      labels: { ebb/stage: setup }
    literals:
      - EBB_NAMESPACE= # for installations that share Kafka; see docs/guides/deploy.md
      - EBB_BROKERS=kafka:9092
      - EBB_REGISTRY_URL=http://registry:8080/apis/ccompat/v7
      - EBB_CONNECT_URL=http://connect:8083
      - EBB_LOG_JSON=true
  # API URLs of the bundled destinations. Other destinations can set the URL in their file.
  - name: ebb-destination-urls
    literals:
      - INVENTORY_URL=https://inventory.example.com
      - FRAUDCHECK_URL=https://fraudcheck.example.com
      - SHIPPING_URL=https://shipping.example.com
      - BILLING_URL=https://billing.example.com
      - NOTIFICATIONS_URL=https://notifications.example.com
labels:
  - pairs: { app.kubernetes.io/name: ebb }
    includeSelectors: true
images:
  - name: ebb
    newTag: local
patches:
  # Settings shared by all services, by those that call destinations, and by those that connect to
  # the databases of sources.
  - path: patches/common.yaml
    target: { kind: Deployment }
  - path: patches/caller.yaml
    target: { kind: Deployment, labelSelector: "ebb/service in (consumer, compensator)" }
  - path: patches/source-access.yaml
    target: { kind: Deployment, labelSelector: "ebb/service in (apply, monitor, relay)" }
