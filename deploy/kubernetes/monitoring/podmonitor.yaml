# Targets pods rather than Services so that every replica is scraped. The labels match
# deploy/prometheus/prometheus.yml, which the alerts and the dashboard depend on. The operator adds
# `namespace`, which the autoscaling rule requires.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: ebb
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: ebb }
  podMetricsEndpoints:
    - port: ops
      path: /metrics
      interval: 10s
      relabelings:
        - { targetLabel: job, replacement: ebb }
        - { sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], targetLabel: service }
