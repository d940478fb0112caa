# Runs this project on Kubernetes; see docs/guides/kubernetes.md. Upload sources/, consumers/ and
# the cluster's secrets with deploy/kubernetes/upload.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ebb
resources:
  - deploy/kubernetes/base
components: [] # any other directory of deploy/kubernetes, such as deploy/kubernetes/hpa-cpu
images:
  - { name: ebb, newName: ebb, newTag: "local" }
configMapGenerator:
  - name: ebb
    behavior: merge
    literals:
      - EBB_BROKERS=kafka:9092
      - EBB_REGISTRY_URL=http://registry:8080/apis/ccompat/v7
      - EBB_CONNECT_URL=http://connect:8083 # leave it empty to run without Debezium
      - EBB_ALLOW_PRIVATE=1 # destinations may have private addresses; narrow it to a range such as 10.0.0.0/8
