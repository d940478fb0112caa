# An example overlay without operators. Kafka and Kafka Connect are external, Ebb creates the
# topics and the connectors, and autoscaling uses CPU.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ebb
resources:
  - ../../base
  - producer-hpa.yaml
components:
  - ../../sample
  - ../../hpa-cpu
images:
  - name: ebb
    newName: registry.example.com/ebb
    newTag: 0.1.0
patches:
  - target: { kind: Deployment, name: ebb-producer }
    patch: |
      - op: remove
        path: /spec/replicas
