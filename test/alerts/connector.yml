# Input for `promtool test rules`: a connector that fails repeatedly, and a sample that is not ready.
rule_files: [../../deploy/prometheus/alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: ebb_connector_restarts_total{job="ebb", service="monitor"}
        values: 0x10 1+1x5 6x60
      - series: ebb_ready{job="ebb", service="monitor", check="postgres"}
        values: 1x10 0x10 1x50
    alert_rule_test:
      - eval_time: 10m
        alertname: EbbConnectorRestarts
      - eval_time: 20m
        alertname: EbbConnectorRestarts
        exp_alerts:
          - exp_labels: { severity: ticket, job: ebb, service: monitor }
            exp_annotations:
              summary: "The connector was restarted 6 times in 30 minutes: run `ebb status` for details"
              runbook: docs/reference/monitoring.md#ebbconnectorrestarts
      - eval_time: 60m
        alertname: EbbConnectorRestarts
      - eval_time: 15m
        alertname: EbbNotReady
        exp_alerts:
          - exp_labels: { severity: page, service: monitor, check: postgres }
            exp_annotations:
              summary: "monitor is not ready: postgres. Run `ebb admin ready` in its container for details"
              runbook: docs/reference/monitoring.md#ebbnotready
