# Policies are additive. This one denies everything except DNS. Kubelet probes are unaffected.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ebb-shut
  labels: { ebb/stage: setup }
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: ebb }
  policyTypes: [Ingress, Egress]
  egress:
    - ports:
        - { protocol: UDP, port: 53 }
        - { protocol: TCP, port: 53 }
---
# Egress for all Ebb pods, by target pod port: the database, Kafka, the schema registry and Kafka
# Connect.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ebb-stack
  labels: { ebb/stage: setup }
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: ebb }
  policyTypes: [Egress]
  egress:
    - ports:
        - { protocol: TCP, port: 5432 }
        - { protocol: TCP, port: 9092 }
        - { protocol: TCP, port: 8080 }
        - { protocol: TCP, port: 8083 }
        - { protocol: TCP, port: 4318 } # traces
---
# Consumers and the compensator may call any address except cloud metadata services.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ebb-destinations
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: ebb }
    matchExpressions: [{ key: ebb/service, operator: In, values: [consumer, compensator] }]
  policyTypes: [Egress]
  egress:
    - to:
        - ipBlock: { cidr: 0.0.0.0/0, except: [169.254.0.0/16] }
        - ipBlock: { cidr: "::/0", except: ["fe80::/10", "fd00:ec2::254/128"] }
---
# Clients of a port named http, such as the console's with console-service: pods with this label in
# this namespace, or any pod in a namespace that has it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ebb-clients
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: ebb }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: { ebb/client: "true" }
        - namespaceSelector:
            matchLabels: { ebb/client: "true" }
      ports:
        - { protocol: TCP, port: http }
---
# Prometheus.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ebb-metrics
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: ebb }
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: monitoring }
      ports:
        - { protocol: TCP, port: ops }
