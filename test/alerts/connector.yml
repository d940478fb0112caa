# Input for `promtool test rules`: a connector that fails repeatedly, a monitor that is not ready, and a slow recovery.
rule_files: [../../deploy/prometheus/alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: ebb_connector_restarts_total{job="ebb", service="monitor", source="order"}
        values: 0x10 1+1x5 6x60
      - series: ebb_ready{job="ebb", service="monitor", check="postgres"}
        values: 1x10 0x10 1x50
    alert_rule_test:
      - eval_time: 10m
        alertname: EbbConnectorRestarts
      - eval_time: 20m
        alertname: EbbConnectorRestarts
        exp_alerts:
          - exp_labels: { severity: ticket, job: ebb, service: monitor, source: order }
            exp_annotations:
              summary: "The connector of order was restarted 6 times in 30 minutes: run `ebb status` for details"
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
  # One process lacks a destination's secret, for which the separate monitor would not page either.
  - interval: 1m
    input_series:
      - series: ebb_ready{job="ebb", service="monitor", check="destination settings"}
        values: 0x10
    alert_rule_test:
      - { eval_time: 10m, alertname: EbbNotReady }
  # The recovery runs for 20 minutes, and then stops at a decision.
  - interval: 1m
    input_series:
      - series: ebb_ready{job="ebb", service="monitor", check="database identity"}
        values: 0x30
      - series: ebb_findings{code="recovery.running", subject="database", severity="error"}
        values: 1x19 stale
      - series: ebb_findings{code="database.rejected", subject="database", severity="error"}
        values: _x20 1x10
    alert_rule_test:
      - { eval_time: 10m, alertname: EbbNotReady }
      - { eval_time: 10m, alertname: EbbPipelineFailing }
      - { eval_time: 10m, alertname: EbbRecoverySlow }
      - eval_time: 16m
        alertname: EbbRecoverySlow
        exp_alerts:
          - exp_labels: { severity: page, subject: database }
            exp_annotations:
              summary: "The recovery of database has been running for 15 minutes: check its log for progress"
              runbook: docs/reference/monitoring.md#ebbrecoveryslow
      - { eval_time: 23m, alertname: EbbRecoverySlow }
      - eval_time: 23m
        alertname: EbbPipelineFailing
        exp_alerts:
          - exp_labels: { severity: page, code: database.rejected, subject: database }
            exp_annotations:
              summary: "database has the problem database.rejected: run `ebb status` for the fix"
              runbook: docs/reference/monitoring.md#ebbpipelinefailing
