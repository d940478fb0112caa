# Runbooks are in docs/reference/monitoring.md. `make alerts` triggers each alert and resolves it by
# following its runbook.
groups:
  - name: ebb
    rules:
      # The monitor reports on Ebb's other services, but not on itself.
      - alert: EbbServiceDown
        expr: absent(ebb_ready{job="ebb", service="monitor"})
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.service }} is down: start it, then check the backlog with `ebb status`"
          runbook: docs/reference/monitoring.md#ebbservicedown
      # `ebb run all` also has the checks of the other services, whose failures are findings.
      - alert: EbbNotReady
        expr: >-
          min by (service, check) (ebb_ready{service="monitor", check=~"postgres|database identity|resume|first checks"}) == 0
          unless on () ebb_findings{code="recovery.running", subject="database"}
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.service }} is not ready: {{ $labels.check }}. Run `ebb admin ready` in its container for details"
          runbook: docs/reference/monitoring.md#ebbnotready
      # Every finding raises one of the next four alerts. An error pages within minutes unless it is listed here.
      - alert: EbbPipelineFailing
        expr: >-
          max by (code, subject) (ebb_findings{severity="error",
          code!~"destination.(paused|misconfigured|failing|behind)|saga.(parked|retrying)|(cancel|dlq|file).+|source.unused|recovery.running"})
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.subject }} has the problem {{ $labels.code }}: run `ebb status` for the fix"
          runbook: docs/reference/monitoring.md#ebbpipelinefailing
      # A running recovery needs nobody, but events wait for it.
      - alert: EbbRecoverySlow
        expr: max by (subject) (ebb_findings{code="recovery.running"})
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "The recovery of {{ $labels.subject }} has been running for 15 minutes: check its log for progress"
          runbook: docs/reference/monitoring.md#ebbrecoveryslow
      - alert: EbbActionNeeded
        expr: >-
          max by (code, subject) (ebb_findings{severity="error",
          code=~"destination.(misconfigured|failing|behind)|saga.(parked|retrying)|(cancel|dlq|file).+|source.unused"})
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.subject }} has the problem {{ $labels.code }}: run `ebb status` for the fix"
          runbook: docs/reference/monitoring.md#ebbactionneeded
      - alert: EbbWarning
        expr: max by (code, subject) (ebb_findings{severity="warning"} or ebb_findings{code="destination.paused"})
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.subject }} still has the problem {{ $labels.code }}: run `ebb status` for the fix"
          runbook: docs/reference/monitoring.md#ebbwarning
      - alert: EbbConnectorRestarts
        expr: increase(ebb_connector_restarts_total[30m]) > 3
        labels: { severity: ticket }
        annotations:
          summary: "The connector of {{ $labels.source }} was restarted {{ $value | humanize }} times in 30 minutes: run `ebb status` for details"
          runbook: docs/reference/monitoring.md#ebbconnectorrestarts
