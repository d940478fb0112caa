// Package alerts tests deploy/prometheus and deploy/grafana with a real Prometheus that scrapes a
// running pipeline, with one process per service. The tests require the prometheus build tag;
// `test/alerts/run` downloads Prometheus and runs them.
//
// This package is not a supported API, and can change in any release.
//
// # Rules
//
// Every alert is triggered externally, as it would be in production. The test then follows the
// alert's summary and docs/reference/monitoring.md and waits for the alert to resolve. An alert
// without a test case fails the test. The only exception is the Debezium connector alert, which
// connector.yml tests with promtool.
//
// The tests use the shipped rules sped up 60 times, so hours become minutes and minutes become
// seconds.
package alerts
