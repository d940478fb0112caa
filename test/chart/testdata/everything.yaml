imagePullSecrets: [registry]
imagePullPolicy: Always
env: { EBB_CONNECT_URL: "http://ebb:$(PASSWORD)@connect:8083", EBB_HOSTS: callbacks.example.com }
secrets:
  database: database
  shared: { env: shared, files: shared-files }
  encryption: { env: encryption, files: encryption-files }
  sources: { env: sources, files: sources-files }
  destinations: { env: destinations, files: destinations-files }
consumers:
  autoscaling: { enabled: true }
compensator: { replicas: 3 }
console:
  usersSecret: users
  ingress: { host: ebb.example.com, className: traefik, tlsSecret: tls, annotations: { example.com/issuer: public } }
handlers:
  invoices:
    image: "invoices:1"
    secrets: { env: invoices, files: invoices-files }
    ports: { http: 9000, grpc: 9090 }
    resources: { limits: { memory: 2Gi } }
  paused: { image: "paused:1", replicas: 0 }
resources:
  relay: { limits: { memory: 1Gi } }
monitoring: { podMonitor: true, alerts: true, labels: { release: prometheus } }
networkPolicy:
  enabled: true
  consoleFrom: [{ podSelector: { matchLabels: { app: shop } } }]
  handlersFrom: [{ podSelector: { matchLabels: { app: gateway } } }]
  metricsFrom: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } } }]
serviceAccountName: ebb
podAnnotations: { example.com/owner: payments }
podLabels: { team: payments }
nodeSelector: { pool: orders }
tolerations: [{ key: orders, operator: Exists }]
priorityClassName: high
