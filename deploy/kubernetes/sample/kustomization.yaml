# The sample order service. It needs PRODUCER_DSN in database.env, SAMPLE_DSN in sources.env, the URLs
# of the bundled destinations in destinations.env, and the Secret ebb-users. It can read only the
# files in ebb-shared-secrets; see ../upload. deploy/postgres/sample.sh shows its database and roles.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - producer
patches:
  - path: setup.yaml
