env:
  EBB_BROKERS: { valueFrom: { configMapKeyRef: { name: kafka, key: brokers } } }
  EBB_REGISTRY_URL: { valueFrom: { configMapKeyRef: { name: kafka, key: registry } } }
secrets:
  roles:
    owner: { name: ebb-app, key: uri }
    console: { name: generated, dsn: "host=db dbname=ebb" }
  sources:
    variables:
      SHOP_DSN: { valueFrom: { secretKeyRef: { name: shop-app, key: uri } } }
console:
  usersSecret: users
  ingress: { host: ebb.example.com, tlsEndsUpstream: true }
handlers:
  books:
    image: "books:1"
    destinations: [invoices, credits]
    env:
      ADDRESS: 0.0.0.0:9000
      EBB_REGISTRY_URL: { valueFrom: { secretKeyRef: { name: books, key: registry } } }
externalHandlers: [seats]
resources:
  migrate: { limits: { memory: 1Gi } }
commonLabels: { team: payments }
podLabels: { team: payments }
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: rack }]
podSecurityContext: { runAsUser: null, fsGroup: 1000650000 }
securityContext: { runAsGroup: 7 }
extraVolumes: [{ name: socket, emptyDir: {} }]
extraVolumeMounts: [{ name: socket, mountPath: /socket }]
extraContainers: [{ name: proxy, image: "proxy:1" }]
extraInitContainers: [{ name: prepare, image: "prepare:1" }]
jobDeadlineSeconds: 300
components:
  migrate: { jobDeadlineSeconds: 1000000, imagePullPolicy: Never }
  relay: { extraContainers: [], nodeSelector: { pool: streams }, securityContext: { readOnlyRootFilesystem: false } }
