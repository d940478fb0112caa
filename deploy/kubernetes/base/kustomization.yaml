# Ebb's services and the setup Job. They need the ConfigMaps and Secrets that ../upload creates. To
# install, see docs/guides/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - serviceaccount.yaml
  - setup.yaml
  - apply.yaml
  - console.yaml
  - consumers.yaml
  - compensator.yaml
  - monitor.yaml
  - relay.yaml
components:
  - common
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
patches:
  # For the services that call destinations, and those that own Ebb's tables and read the source and
  # destination files.
  - path: patches/caller.yaml
    target: { kind: Deployment, labelSelector: "ebb/service in (consumer, compensator)" }
  - path: patches/owner.yaml
    target: { kind: Deployment, labelSelector: "ebb/service in (apply, monitor)" }
