# Runbooks are in docs/reference/monitoring.md. `make alerts` triggers each alert and resolves it by
# following its runbook.
groups:
  - name: ebb
    rules:
      # A service has no series if it is unreachable or has no containers. The monitor also omits
      # ebb_sagas while it cannot read the database, which would silence the alerts below.
      - alert: EbbServiceDown
        expr: >-
          absent(ebb_ready{job="ebb", service="producer"}) or absent(ebb_ready{job="ebb", service="consumers"})
          or absent(ebb_ready{job="ebb", service="compensator"}) or absent(ebb_sagas{job="ebb", service="monitor"})
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.service }} is down: start it, then check the backlog with `ebb status`"
          runbook: docs/reference/monitoring.md#ebbservicedown
      - alert: EbbNotReady
        expr: min by (service, check) (ebb_ready) == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.service }} is not ready: {{ $labels.check }}. Run `ebb admin ready` in its container for details"
          runbook: docs/reference/monitoring.md#ebbnotready
      - alert: EbbSlotLag
        expr: >-
          ebb_slot_lag_bytes > 1e9 or ebb_slot_lag_bytes and ebb_slot_seconds_to_loss < 3600
          or max by (source) (ebb_source_slot_lag_bytes) > 1e9
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "PostgreSQL is retaining {{ $value | humanize1024 }}B of WAL for the replication slot: run `ebb status --all` for details"
          runbook: docs/reference/monitoring.md#ebbslotlag
      - alert: EbbConnectorRestarts
        expr: increase(ebb_connector_restarts_total[30m]) > 3 or increase(ebb_source_connector_restarts_total[30m]) > 3
        labels: { severity: ticket }
        annotations:
          summary: "The connector was restarted {{ $value | humanize }} times in 30 minutes: run `ebb status --all` for details"
          runbook: docs/reference/monitoring.md#ebbconnectorrestarts
      - alert: EbbEventsMissing
        expr: ebb_reconcile_missing > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} committed events are missing from Kafka: run `ebb recover --dry-run`"
          runbook: docs/reference/monitoring.md#ebbeventsmissing
      - alert: EbbNotReading
        expr: max by (destination) (ebb_unread_records) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} events for {{ $labels.destination }} are not being consumed: start `ebb run consumer`"
          runbook: docs/reference/monitoring.md#ebbnotreading
      - alert: EbbDestinationBehind
        expr: max by (destination) (ebb_oldest_step_seconds) > 300 unless on (destination) max by (destination) (ebb_destination_paused) == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.destination }} is {{ $value | humanizeDuration }} behind: run `ebb status` for details"
          runbook: docs/reference/monitoring.md#ebbdestinationbehind
      - alert: EbbDestinationPaused
        expr: max by (destination) (ebb_destination_paused) == 1
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.destination }} is still paused: run `ebb destination resume {{ $labels.destination }} --reason TEXT`"
          runbook: docs/reference/monitoring.md#ebbdestinationpaused
      - alert: EbbCompensationOnHold
        expr: max by (destination) (ebb_destination_on_hold) == 1
        labels: { severity: page }
        annotations:
          summary: >-
            Compensation is on hold because too many orders failed at {{ $labels.destination }}. Retry valid orders as the
            runbook describes. If the failures are legitimate, run
            `ebb saga resolve --destination {{ $labels.destination }} --step HELD --compensate --reason TEXT`
          runbook: docs/reference/monitoring.md#ebbcompensationonhold
      - alert: EbbDecisionNeeded
        expr: max(ebb_sagas{state="attention"}) > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} orders require operator action: run `ebb status` for next steps"
          runbook: docs/reference/monitoring.md#ebbdecisionneeded
      - alert: EbbDeadLetters
        expr: max(ebb_dead_letters) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} records were dead-lettered: run `ebb dlq list --groups`"
          runbook: docs/reference/monitoring.md#ebbdeadletters
      - alert: EbbFileNotApplied
        expr: max by (kind) (ebb_apply_problems) > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "A {{ $labels.kind }} could not be applied: run `ebb status` for the file and the reason"
          runbook: docs/reference/monitoring.md#ebbfilenotapplied
