# The chart's defaults. An upgrade replaces this file, so put your settings in one of your own, such as
# values.production.yaml. Helm stores all values in the release record: never put a secret in them.

# Ebb's image, as NAME:TAG or NAME@DIGEST. Give each build its own tag, or the pods are not replaced.
image: "ebb:local"
# The names of the Secrets with which to pull images.
imagePullSecrets: []

# The environment variables of every pod; see docs/reference/configuration.md. EBB_BROKERS is required, and so is
# EBB_REGISTRY_URL unless EBB_EVENT_FORMAT is json. Set EBB_CONNECT_URL to stream your sources with Debezium instead of the relay.
# Each value is a string, or has the form { valueFrom: { configMapKeyRef: { name: kafka, key: brokers } } }.
#
# To use fewer database connections, set EBB_POOL_SIZE here or in a handler's `env`. The number that Helm prints does not
# count a size that is set in a Secret or in Go code, nor the server's other clients, such as your own program's pool.
env: {}

# The number of partitions of each new topic. Existing topics keep theirs.
partitions: 12

# The names of existing Secrets in the release's namespace. The chart creates none.
#
# In each group, the keys of `env` become environment variables, and the keys of `files` become files in
# /etc/ebb/secrets/GROUP. For example, a destination file reads ${env:NAME} and ${file:secrets/destinations/NAME}.
#
# A group can also take single `variables` from other Secrets, such as one that a database operator generates:
#
#   sources:
#     variables:
#       SHOP_DSN: { valueFrom: { secretKeyRef: { name: shop-app, key: uri } } }
secrets:
  # Has one connection string for each database role: OWNER_DSN, PIPELINE_DSN, CONSOLE_DSN and CDC_DSN. Each pod
  # receives only that of its own role.
  database: ebb-database
  # Gives owner, pipeline, console or cdc a Secret of its own instead. Name the `key` that has the connection string.
  # If the Secret has only the keys `username` and `password`, give the rest of the connection string as `dsn`. That
  # password cannot contain a single quote or a backslash.
  #
  #   owner: { name: ebb-app, key: uri }
  #   console: { name: ebb-console, dsn: "host=ebb-rw dbname=ebb sslmode=verify-full" }
  roles: {}
  # For every pod, such as Kafka's password and the certificates of your authorities.
  shared: { env: "", files: "" }
  # The key that encrypts stored data. For every pod but the relay.
  encryption: { env: "", files: "" }
  # What the source files refer to. Not for the console, the consumers or the Go handlers.
  sources: { env: "", files: "" }
  # What the destination files refer to. Only for the consumers, the compensator and the Job that checks the files.
  destinations: { env: "", files: "" }

# Source and destination files by name, in addition to those in sources/ and consumers/. These are for a packaged
# chart, which has no such directories, as in `--set-file files.consumers.crm=consumers/crm.yaml`.
files:
  sources: {}
  consumers: {}

# Stops every service, so that you can restore and recover Ebb's database. Only the pod for the CLI keeps running,
# and no migrations are applied.
maintenance: false

# Set replicas only here. After `kubectl scale`, an upgrade stops halfway with a conflict on .spec.replicas, and must be
# repeated with --force-conflicts. With the default pool, each replica of a consumer or compensator needs 22 database
# connections during an upgrade, and each replica of a Go handler needs 24. Autoscaled consumers count with maxReplicas.
consumers:
  replicas: 2
  # Sets the number of replicas by CPU usage, in place of `replicas`. Requires the Metrics Server. All replicas share a
  # destination's `concurrency` limit, so more of them do not speed up a slow API. To turn it off again with Helm 4,
  # pass --force-conflicts once.
  autoscaling:
    enabled: false
    minReplicas: 2
    maxReplicas: 6
    # The target usage, as a percentage of the CPU request.
    cpuPercent: 150

compensator:
  replicas: 2

console:
  replicas: 1
  # The name of a Secret with the key users.yaml; see docs/guides/security.md#list-your-users. Its keys become files in
  # /etc/ebb/users. With it, the console requires sign-in and has a Service. Without it, the console is reachable only
  # with `kubectl port-forward`, and anyone who may run that has full access.
  usersSecret: ""
  ingress:
    # The console's public hostname. Setting it creates an Ingress, and requires usersSecret.
    host: ""
    className: ""
    # The name of the Secret with the host's certificate.
    tlsSecret: ""
    # Allows an Ingress without tlsSecret, because a load balancer or the controller's default certificate provides TLS.
    tlsEndsUpstream: false
    annotations: {}

# Your programs with Go handlers, by name; see docs/guides/go-consumer.md. Each receives PIPELINE_DSN, the groups
# `shared` and `encryption`, and its own `secrets`, whose files are in /etc/ebb/secrets/handlers/NAME. For example:
#
#   invoices:
#     image: registry.example.com/invoices:1.4.0
#     destinations: [invoices, credit-notes] # those that the program serves; defaults to its name
#     secrets: { env: ebb-invoices, files: ebb-invoices-files }
#     env: { ADDRESS: "0.0.0.0:9000" } # in the form of `env` above, which it overrides
#     ports: { http: 9000 } # the TCP ports of the program's own API, for the Service RELEASE-handler-NAME
#     replicas: 2
#     resources: { limits: { memory: 1Gi } }
#
# A pod receives requests as soon as it has called client.Run, so listen before that. It keeps receiving them during an
# outage of Kafka or of Ebb's database, and its orders wait in the outbox. `maintenance` stops the whole program, so if
# your API must stay up during a restore, deploy it apart from the handlers.
handlers: {}
# The destinations whose Go handlers you deploy without this chart. A release fails if nothing serves a Go destination.
#
# A release is refused while a destination that is still in use lacks its secret or its handler. If the secret is gone for
# good, give it a placeholder value. If the handler is, list the destination here, so that the release fails only at its
# end. Then prune, and skip the waiting calls, as in "Abandon the destination" in docs/guides/kubernetes.md.
externalHandlers: []

# The resources of each container. An entry with the name of a component overrides parts of the default. The components
# are cli, compensator, console, consumers, monitor and relay, and the Jobs migrate, check-sources,
# check-destinations, apply and verify.
resources:
  default:
    requests: { cpu: 100m, memory: 128Mi }
    limits: { memory: 512Mi }

# How long each Job may take, including its retries and the pull of its image. Kubernetes then stops the Job, and the
# release fails. Keep this below Helm's --timeout. To give a long migration more time, raise both that flag and
# components.migrate.jobDeadlineSeconds. The minimum is 180, because verify waits up to two minutes for the handlers.
# A Job that has reached its deadline has no pod left, but `kubectl get events` shows whether that pod could start.
jobDeadlineSeconds: 840

# These resources require Prometheus Operator.
monitoring:
  # Scrapes every service.
  podMonitor: false
  # Adds Ebb's alert rules, limited to this namespace. They rely on the labels that the PodMonitor sets.
  alerts: false
  # The labels by which your Prometheus selects these resources.
  labels: {}

# Denies all traffic of Ebb's pods, except DNS, calls to destinations and the following. Requires a network plugin
# that enforces policies.
networkPolicy:
  enabled: false
  # The TCP ports of PostgreSQL, Kafka, the schema registry, Kafka Connect, and any identity provider or trace
  # collector. They are open to any host. For a server in the cluster, list the port of its pods, not of its Service.
  egressPorts: [443, 4318, 5432, 8080, 8083, 9092]
  # Who may reach the console, such as your ingress controller and the services that query outcomes. The Go
  # handlers always may. For example:
  #
  #   - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: ingress } }
  consoleFrom: []
  # Who may reach the `ports` of the Go handlers, in the same form. The consumers, the compensator and the handlers
  # always may.
  handlersFrom: []
  # Who may read the metrics, in the same form.
  metricsFrom: []

# The name of an existing service account for every pod, such as one with an AWS role for Amazon MSK. No pod uses
# the Kubernetes API.
serviceAccountName: ""

# The labels of every resource and pod.
commonLabels: {}

# These apply to every pod.
imagePullPolicy: IfNotPresent
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
affinity: {}
# Set a key to null to remove it. OpenShift, for example, assigns the three IDs itself.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
extraVolumes: []
extraVolumeMounts: []
extraInitContainers: []
# These run as sidecars, such as a database proxy. They start before Ebb and stop after it, also in Jobs.
extraContainers: []

# Overrides serviceAccountName, jobDeadlineSeconds, or any of the above values for every pod, for one component or
# handler-NAME. Maps are merged, and lists are replaced. A volume with the destinations' secrets must also reach
# check-destinations.
#
#   console:
#     nodeSelector: { pool: web }
components: {}
