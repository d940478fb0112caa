# Run `make` to list the targets.
GO            ?= go
# `make lint` runs vet.
GO_TEST_FLAGS ?= -vet=off -count=1 -timeout 45m
# All packages share one PostgreSQL server and one binary. The linker and the tests are short-lived, and
# collecting their garbage less often saves about a quarter of their processor time.
WITH_SERVER    = GOGC=400 $(GO) run ./test/setup
# Parallelism exceeds the core count by one because tests often wait for leases and child processes.
TESTS          = $(WITH_SERVER) $(GO) test -p $$(( $$(getconf _NPROCESSORS_ONLN) + 1 )) $(GO_TEST_FLAGS)
# `go test ./...` would also print a line for each package without tests.
PACKAGES       = $$($(GO) list -e -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...)
# Skip VCS stamping if git is missing or the clone belongs to another user.
VCS            = $(shell git rev-parse HEAD >/dev/null 2>&1 || echo -buildvcs=false)
# The version that `make image` stamps. The image's build context has no Git history.
VERSION       ?= $(shell git describe --tags --always --dirty 2>/dev/null)
GOLANGCI_LINT ?= $(GO) run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0
ACTIONLINT    ?= $(GO) run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
GOVULNCHECK   := golang.org/x/vuln/cmd/govulncheck@v1.11.0
GORELEASER    ?= $(GO) run github.com/goreleaser/goreleaser/v2@v2.11.2
MODULES       := . examples test/benchmark test/browser test/chart test/contract test/vendors
IMAGE         := ebb:local
CHART_DIR     ?= bin/chart
DEMO          ?= 20
ORDERS        ?= 100
CHAOS_FLAGS   ?=
FAULTS_FLAGS  ?=
SCHEDULES     ?= 20
TEST_FLAGS    ?=
E2E_PACKAGES  ?= $(PACKAGES)
E2E_FLAGS     ?=
UP_FLAGS      ?=
UPGRADE_FLAGS ?=

# Every target compiles with the flags of a release, so that each package is compiled once, even for
# several checkouts. Only the race detector needs a C compiler.
export CGO_ENABLED = 0
export GOFLAGS    := $(filter-out -trimpath,$(shell $(GO) env GOFLAGS)) -trimpath

.DEFAULT_GOAL := help

##@ Everyday

.PHONY: help
help: ## List the commands
	@awk -F ':.*## ' '/^##@ / {printf "\n%s\n", substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  %-25s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: run
run: build ## Run the whole pipeline in one process, with a demo of 20 orders
	@set -ae; for f in secrets/destinations.env secrets/handlers/inventory.env secrets/encryption.env; do [ ! -f $$f ] || . ./$$f; done; \
	exec ./bin/ebb up --demo $(DEMO) $(UP_FLAGS)

.PHONY: checkout
checkout: build ## Take seven orders through examples/checkout, on free ports and with temporary data
	@cd examples/checkout && $(GO) run ./demo -ebb ../../bin/ebb

.PHONY: build
build: ## Build bin/ebb
	@mkdir -p bin 2>/dev/null && test -w bin || { echo 'cannot write to bin: remove it if another user owns it, or copy the project to a writable directory' >&2; exit 1; }
	$(GO) build $(VCS) -o bin/ebb ./cmd/ebb

# Without -count=1, Go reuses the results of the packages that an edit cannot affect.
# The property tests get a fixed seed, so that only an edit can make them fail. The other targets draw fresh ones.
.PHONY: test
test: GO_TEST_FLAGS = -vet=off -timeout 45m
test: export RAPID_SEED ?= 1
test: export EBB_TEST_BINARY ?= $(CURDIR)/bin/ebb
test: build ## Run the unit, PostgreSQL and smoke tests
	@$(TESTS) -short $(TEST_FLAGS) $(PACKAGES)
	@echo 'To run the slow tests too: make test-e2e. CONTRIBUTING.md lists the other suites.'

.PHONY: test-e2e
test-e2e: export EBB_TEST_BINARY ?= $(CURDIR)/bin/ebb
test-e2e: build ## Run those tests and the slow ones: end-to-end tests and the exhaustive model check
	@$(TESTS) $(E2E_PACKAGES) $(E2E_FLAGS)

# With -trimpath, the linter would reuse another checkout's findings, whose paths match no exclusion.
.PHONY: lint
lint: export GOLANGCI_LINT_CACHE ?= $(CURDIR)/bin/lint-cache
lint: ## Check style and import rules in every module
	$(GO) run ./test/style
	for module in $(MODULES); do (cd $$module && $(GOLANGCI_LINT) run --build-tags browser,chaos,compose,containers,bench,kubernetes,languages,prometheus,schemathesis ./...) || exit 1; done
	@if git grep -nE '[<>]=? *clock_timestamp\(\)' -- '*.go' '*.sql' ':!*_test.go'; then echo 'PostgreSQL uses no index to compare with clock_timestamp(): write statement_timestamp()' >&2; exit 1; fi

.PHONY: clean
clean: ## Remove build output and `make run` data
	rm -rf bin .ebb

##@ Docker Compose

.PHONY: compose-up
compose-up: ## Start the Docker Compose stack and wait until it is healthy
	docker compose up --detach --build --wait

.PHONY: compose-demo
compose-demo: ## Send 100 orders through the stack and verify each outcome
	docker compose run --rm -T demo --orders $(ORDERS)

.PHONY: compose-down
compose-down: ## Stop the stack and keep its data
	docker compose down

##@ Test the engine

.PHONY: model
model: ## Explore every state of the saga model, and play random histories of 20,000 larger worlds
	GOGC=400 $(GO) test $(GO_TEST_FLAGS) -timeout 3h ./internal/saga -rapid.checks 20000

SIMULATE_FLAGS ?= -seeds 30 -reach

.PHONY: simulate
simulate: ## Search for orders that break a promise; SIMULATE_FLAGS='-seed 0 -for 10m' tries fresh seeds
	GOGC=400 $(GO) test $(GO_TEST_FLAGS) -timeout 0 -v ./test/simulation $(SIMULATE_FLAGS)

.PHONY: race
race: export CGO_ENABLED = 1
race: ## Test concurrent code with the race detector; requires a C compiler
	@$(TESTS) -race $$(printf '%s\n' $(PACKAGES) | grep -vE '/(cmd/ebb|internal/saga|test/.*)$$')
	@$(GO) test -race $(GO_TEST_FLAGS) -run TestCLI_RunningPipeline ./cmd/ebb

# The cases mostly wait for Ebb's deadlines and intervals.
FAULT_TESTS = $(WITH_SERVER) $(GO) test $(GO_TEST_FLAGS) -timeout 3h -parallel $$(( 4 * $$(getconf _NPROCESSORS_ONLN) )) ./test/faults -faults

.PHONY: faults
faults: export EBB_TEST_BINARY ?= $(CURDIR)/bin/ebb
faults: build ## Cause each fault of the table, and repair it as Ebb suggests; FAULTS_FLAGS='-run Table/source_slot'
	$(FAULT_TESTS) $(FAULTS_FLAGS)

# These tests of test/faults promote, restore, restart or copy a database. Slots survive a failover only on PostgreSQL 17 or later.
FAILOVERS = Table/(standby_promoted|switchover|base_backup_restored|own_server_crashes|copy_runs)|^Test(Successor|Outage)_|^TestRunAll_.*Recover

.PHONY: failovers
failovers: ## Run only the failovers of `make faults`; PostgreSQL 17 or later must be in PATH
	@postgres --version | grep -qE '\) (1[7-9]|[2-9][0-9])' || \
		{ echo 'put the bin directory of PostgreSQL 17 or later first in PATH' >&2; exit 1; }
	$(MAKE) faults FAULTS_FLAGS="-run '$(FAILOVERS)' -outage 60s $(FAULTS_FLAGS)"

# Each case starts a JVM. Debezium does not read Ebb's own outbox, so the failovers of that database are not repeated.
.PHONY: failovers-debezium
failovers-debezium: ## Run those of a source's database with Debezium instead of the relay, in containers
	$(MAKE) failovers FAILOVERS='Table/source_(lagging_standby_promoted|switchover|base_backup_restored)' \
		FAULTS_FLAGS="-parallel 2 -debezium $$(sed -n 's/^CONNECT_IMAGE=//p' .env) $(FAULTS_FLAGS)"

.PHONY: chaos
chaos: export EBB_TEST_BINARY ?= $(CURDIR)/bin/ebb
chaos: build ## Send 10,000 orders to faulty APIs while killing processes, then overlap faults; CHAOS_FLAGS='-for 5m -seed 42' SCHEDULES=5
	$(GO) test -tags chaos $(GO_TEST_FLAGS) -v -timeout 3h ./test/chaos $(CHAOS_FLAGS)
	[ $(SCHEDULES) = 0 ] || $(FAULT_TESTS) -run Overlap -seed 0 -schedules $(SCHEDULES) -overlap 3 $(FAULTS_FLAGS)

.PHONY: upgrade-test
upgrade-test: export EBB_TEST_BINARY ?= $(CURDIR)/bin/ebb
upgrade-test: build ## Upgrade from a Git revision to the working tree under load, and roll back: FROM=REF
	@test/upgrade/run '$(FROM)' $(GO_TEST_FLAGS) $(UPGRADE_FLAGS)

.PHONY: stored-data-test
stored-data-test: export EBB_TEST_BINARY ?= $(CURDIR)/bin/ebb
stored-data-test: COMMITS ?= $(shell cat test/upgrade/released)
stored-data-test: build ## Open and restore the data that each commit in test/upgrade/released writes
	@for commit in $(COMMITS); do \
		test/upgrade/run $$commit $(GO_TEST_FLAGS) -run StoredData $(UPGRADE_FLAGS) || exit 1; \
	done

##@ Test what users touch

.PHONY: quickstart
quickstart: ## Follow the README's quickstart and check each result
	test/quickstart/run

.PHONY: examples
examples: export EBB_TEST_BINARY ?= $(CURDIR)/bin/ebb
examples: build ## Test the examples module, and examples/other-languages; requires Python, Java, Maven and Node
	cd examples && $(GO) test $(GO_TEST_FLAGS) ./...
	$(GO) test -tags languages $(GO_TEST_FLAGS) ./test/languages

.PHONY: vendors
vendors: export EBB_TEST_BINARY ?= $(CURDIR)/bin/ebb
vendors: build ## Test the ready-made destinations against third-party validators; requires Python
	test/vendors/run

.PHONY: browser
browser: ## Test the console in Chromium, installing it if missing
	test/browser/run

.PHONY: api-fuzz
api-fuzz: export EBB_TEST_BINARY ?= $(CURDIR)/bin/ebb
api-fuzz: build ## Fuzz the HTTP API with Schemathesis; requires Python; FUZZ_FLAGS='-seed 7 -examples 200'
	test/apifuzz/run $(FUZZ_FLAGS)

.PHONY: alerts
alerts: ## Trigger each deploy/prometheus alert, resolve it as documented and check dashboard queries
	test/alerts/run

##@ Test the deployments

.PHONY: contract
contract: ## Run relay and client contract tests against Debezium, Kafka and Schema Registry containers
	cd test/contract && $(GO) test -tags containers $(GO_TEST_FLAGS) -v $(CONTRACT_FLAGS) ./...

# Each of these targets starts a temporary stack on ephemeral ports.
COMPOSE_TESTS = cd test/contract && EBB_TEST_BINARY=$${EBB_TEST_BINARY:-$(CURDIR)/bin/ebb} $(GO) test -tags compose ./compose $(GO_TEST_FLAGS) -v -timeout 90m

.PHONY: compose-test
compose-test: build ## Test the Docker Compose stacks of a new project and of the sample
	$(COMPOSE_TESTS) -run 'TestProject|TestStack' $(COMPOSE_TEST_FLAGS)

.PHONY: compose-recover-test
compose-recover-test: build ## Test backup, restore and deploy/compose/recover
	$(COMPOSE_TESTS) -run TestRecover $(COMPOSE_TEST_FLAGS)

.PHONY: compose-one-process-test
compose-one-process-test: build ## Test the guide to running Ebb as one program, and the override all.yml
	$(COMPOSE_TESTS) -run TestOneProcess $(COMPOSE_TEST_FLAGS)

.PHONY: compose-secure-test
compose-secure-test: build ## Test the stack with TLS and authentication, and verify access controls
	$(COMPOSE_TESTS) -run TestSecure $(COMPOSE_TEST_FLAGS)

.PHONY: compose-scale-test
compose-scale-test: build ## Test the stack with three brokers and two Connect workers, killing one of each
	$(COMPOSE_TESTS) -run TestScale $(COMPOSE_TEST_FLAGS)

.PHONY: chart-test
chart-test: export EBB_TEST_BINARY ?= $(CURDIR)/bin/ebb
chart-test: build ## Test the Helm chart of a new project; requires Helm, but no cluster
	cd test/chart && $(GO) test $(GO_TEST_FLAGS) ./...

.PHONY: kubernetes-test
kubernetes-test: export EBB_TEST_BINARY ?= $(CURDIR)/bin/ebb
kubernetes-test: build $(if $(EBB_TEST_IMAGE),,image) ## Follow the Kubernetes guide on a cluster; see test/kubernetes/doc.go
	$(GO) test -tags kubernetes $(GO_TEST_FLAGS) -v -timeout 90m $(KUBERNETES_TEST_FLAGS) ./test/kubernetes

##@ Measure

.PHONY: bench
bench: ## Run benchmark scenarios: SCENARIO=NAME or all; BENCH_FLAGS=--list lists them
	cd test/benchmark && $(GO) run . $(BENCH_FLAGS) $(SCENARIO)

.PHONY: bench-cdc
bench-cdc: ## Compare relay latency, throughput and cost with Debezium, in containers
	cd test/contract && $(GO) test -tags containers,bench $(GO_TEST_FLAGS) -timeout 60m -run TestBenchmark -v ./...

.PHONY: bench-test
bench-test: ## Test the benchmark tool and run each scenario briefly
	cd test/benchmark && $(GO) test $(GO_TEST_FLAGS) ./...
	$(MAKE) bench SCENARIO=all BENCH_FLAGS=--quick

##@ Release

.PHONY: image
image: ## Build the container image ebb:local
	docker build --build-arg VERSION='$(VERSION)' --tag $(IMAGE) .

# The package's default image is RELEASE_IMAGE.
.PHONY: chart
chart: ## Package the Helm chart in bin/chart; VERSION=v0.3.0 RELEASE_IMAGE=NAME:TAG
	$(if $(RELEASE_IMAGE),,$(error set RELEASE_IMAGE to the image that the chart deploys))
	rm -rf '$(CHART_DIR)/ebb'
	mkdir -p '$(CHART_DIR)'
	cp -RL deploy/chart '$(CHART_DIR)/ebb'
	sed 's|$(IMAGE)|$(RELEASE_IMAGE)|' deploy/chart/values.yaml >'$(CHART_DIR)/ebb/values.yaml'
	helm package '$(CHART_DIR)/ebb' --destination '$(CHART_DIR)' --version '$(VERSION:v%=%)' --app-version '$(VERSION)'

.PHONY: screenshots
screenshots: ## Take the screenshots in docs/images during a simulated incident
	EBB_TEST_SCREENSHOTS=$(CURDIR)/bin/screenshots test/browser/run -run 'TestIncident|TestButtons'
	cp bin/screenshots/buttons-status.png docs/images/incident.png
	cp bin/screenshots/incident-status-light.png docs/images/overview.png
	cp bin/screenshots/incident-refund-blocked-light.png docs/images/order.png

.PHONY: lint-workflows
lint-workflows: ## Check the GitHub Actions workflows with actionlint
	$(ACTIONLINT) .github/workflows/*.yml

# Uses a file, not a pipe, so that a failed scan fails the target.
.PHONY: vulncheck
vulncheck: ## Scan for known vulnerabilities; SECURITY.md lists the exceptions
	@mkdir -p bin
	$(GO) run $(GOVULNCHECK) -format json $(VULNCHECK_FLAGS) ./... >bin/govulncheck.json
	$(GO) run ./test/vulncheck <bin/govulncheck.json

.PHONY: release-check
release-check: ## Check .goreleaser.yaml and build the release binary for this platform
	$(GORELEASER) check
	$(GORELEASER) build --snapshot --clean --single-target --output bin/ebb-release
	bin/ebb-release --version | grep -E '^ebb v[0-9]+[.][0-9]+[.][0-9]+-SNAPSHOT'

# Run by the release workflow, which sets RELEASE_IMAGE and GITHUB_TOKEN.
.PHONY: release
release:
	$(GORELEASER) release --clean
