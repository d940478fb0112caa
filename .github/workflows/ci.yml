name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  make:
    name: make ${{ matrix.args }}
    # The runner image includes PostgreSQL, Docker, kind, Helm, Chrome, npm, Python and a C compiler.
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        args:
          - lint lint-workflows
          - vulncheck
          - release-check
          - run UP_FLAGS=--exit
          - quickstart
          - test TEST_FLAGS=-count=1
          - test-e2e
          - simulate
          - race
          - examples chart-test
          - faults
          - failovers-debezium
          - chaos CHAOS_FLAGS='-for 2m' SCHEDULES=0
          - upgrade-test FROM="$(test/upgrade/previous-release)"
          - stored-data-test
          - vendors
          - api-fuzz
          - browser
          - alerts
          - bench-test
          - contract
          - compose-test
          - compose-recover-test
          - compose-one-process-test
          - compose-secure-test
          - compose-scale-test
          - kubernetes-test
    steps:
      - uses: actions/checkout@v5
        with:
          # Only the tests of upgrades need the history and the tags.
          fetch-depth: ${{ (startsWith(matrix.args, 'upgrade-test') || matrix.args == 'stored-data-test') && '0' || '1' }}
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          # Use the latest patch release. The minimum version in go.mod lacks security fixes.
          go-version: "1.27"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      # Replication slots survive a failover only on PostgreSQL 17 or later, and the runner's server is older.
      - name: Install PostgreSQL 17
        if: contains(fromJSON('["test-e2e", "faults", "failovers-debezium", "contract"]'), matrix.args)
        run: |
          sudo /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh -y
          sudo apt-get install -y postgresql-17
          echo /usr/lib/postgresql/17/bin >>"$GITHUB_PATH"
      - name: Install Prometheus
        if: matrix.args == 'alerts'
        run: sudo apt-get update && sudo apt-get install -y prometheus
      - name: Create a Kubernetes cluster
        if: matrix.args == 'kubernetes-test'
        run: |
          kind create cluster --kubeconfig "$RUNNER_TEMP/kubeconfig" --wait 5m
          echo "KUBECONFIG=$RUNNER_TEMP/kubeconfig" >>"$GITHUB_ENV"
          echo 'EBB_TEST_LOAD_IMAGE=kind load docker-image' >>"$GITHUB_ENV"
      - run: make ${{ matrix.args }}
