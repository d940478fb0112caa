# What to do about each alert is in docs/operations/alerts.md. `make alerts` causes each of them, and ends it as that page says.
groups:
  - name: ebb
    rules:
      # A role has no series when it does not answer, and when no container of it is left. The monitor has no ebb_sagas either while it
      # cannot read the database: then the alerts below would be silent.
      - alert: EbbServiceDown
        expr: >-
          absent(ebb_ready{job="ebb", service="producer"}) or absent(ebb_ready{job="ebb", service="consumers"})
          or absent(ebb_ready{job="ebb", service="compensator"}) or absent(ebb_sagas{job="ebb", service="monitor"})
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.service }} does not report: start it. `ebb status` says what waits"
          runbook: docs/operations/alerts.md#ebbservicedown
      - alert: EbbNotReady
        expr: min by (service, check) (ebb_ready) == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.service }} is not ready: {{ $labels.check }}. `ebb health` in its container says why"
          runbook: docs/operations/alerts.md#ebbnotready
      - alert: EbbSlotLag
        expr: ebb_slot_lag_bytes > 1e9 or ebb_slot_lag_bytes and ebb_slot_seconds_to_loss < 3600
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "PostgreSQL keeps {{ $value | humanize1024 }}B of WAL for the replication slot: `ebb doctor` says why"
          runbook: docs/operations/alerts.md#ebbslotlag
      - alert: EbbConnectorRestarts
        expr: increase(ebb_connector_restarts_total[30m]) > 3
        labels: { severity: ticket }
        annotations:
          summary: "The connector was restarted {{ $value | humanize }} times in half an hour: `ebb doctor` says why"
          runbook: docs/operations/alerts.md#ebbconnectorrestarts
      - alert: EbbEventsMissing
        expr: ebb_reconcile_missing > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} committed events are not in Kafka: `ebb recover --dry-run`"
          runbook: docs/operations/alerts.md#ebbeventsmissing
      - alert: EbbNotReading
        expr: max by (destination) (ebb_unread_records) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} events for {{ $labels.destination }} are in Kafka, and no consumer reads them: `ebb consumer`"
          runbook: docs/operations/alerts.md#ebbnotreading
      - alert: EbbDestinationBehind
        expr: max by (destination) (ebb_oldest_step_seconds) > 300 unless on (destination) max by (destination) (ebb_destination_paused) == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "Orders have waited for {{ $labels.destination }} for {{ $value | humanizeDuration }}: `ebb status` says why"
          runbook: docs/operations/alerts.md#ebbdestinationbehind
      - alert: EbbDestinationPaused
        expr: max by (destination) (ebb_destination_paused) == 1
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.destination }} is still paused: `ebb destination resume {{ $labels.destination }} --reason TEXT`"
          runbook: docs/operations/alerts.md#ebbdestinationpaused
      - alert: EbbCompensationOnHold
        expr: max by (destination) (ebb_destination_on_hold) == 1
        labels: { severity: page }
        annotations:
          summary: >-
            Too many orders fail because of {{ $labels.destination }}. Once that is right, `ebb destination compensate {{ $labels.destination }} --reason TEXT`
            undoes them
          runbook: docs/operations/alerts.md#ebbcompensationonhold
      - alert: EbbDecisionNeeded
        expr: max(ebb_sagas{state="attention"}) > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} orders wait for a person: `ebb status` names the command for each cause"
          runbook: docs/operations/alerts.md#ebbdecisionneeded
      - alert: EbbDeadLetters
        expr: max(ebb_dead_letters) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} records could not be read: `ebb dlq --groups`"
          runbook: docs/operations/alerts.md#ebbdeadletters
