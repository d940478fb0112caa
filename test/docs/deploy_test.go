package docs

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/project"
)

// goSource returns the concatenated source of all Go test files, or of all non-test files if tests
// is false.
func goSource(t *testing.T, tests bool) string {
	t.Helper()
	var b strings.Builder
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && strings.HasPrefix(d.Name(), "."):
			return fs.SkipDir // .ebb changes while Ebb runs, and may belong to another user
		case d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") != tests:
			return nil
		}
		text, err := os.ReadFile(path)
		b.Write(text)
		return err
	})
	require.NoError(t, err)
	return b.String()
}

var (
	reported  = regexp.MustCompile(`(?:Name: |NewDesc\(|Registerer, )"(ebb_[a-z_]+)"`)
	metric    = regexp.MustCompile(`\bebb_[a-z_]+`)
	histogram = regexp.MustCompile(`_(bucket|count|sum)$`)
	alert     = regexp.MustCompile(`- alert: (\w+)`)
)

// An alert on a metric that is not exported would never fire.
func TestMetrics_ExistAndAreDocumented(t *testing.T) {
	t.Parallel()
	exists := map[string]bool{}
	page := read(t, "docs/reference/monitoring.md")
	for _, m := range reported.FindAllStringSubmatch(goSource(t, false), -1) {
		exists[m[1]] = true
		requireContains(t, "docs/reference/monitoring.md", page, "`"+m[1])
	}
	for _, file := range []string{"deploy/prometheus/alerts.yml", "deploy/grafana/dashboards/ebb.json", "docs/reference/monitoring.md"} {
		for _, name := range metric.FindAllString(read(t, file), -1) {
			require.True(t, exists[histogram.ReplaceAllString(name, "")], "%s uses unknown metric %s", file, name)
		}
	}
}

func TestAlerts_HaveRunbooks(t *testing.T) {
	t.Parallel()
	rules := read(t, "deploy/prometheus/alerts.yml")
	page := read(t, "docs/reference/monitoring.md")
	alerts := alert.FindAllStringSubmatch(rules, -1)
	require.NotEmpty(t, alerts)
	for _, m := range alerts {
		requireContains(t, "deploy/prometheus/alerts.yml", rules, "\n          runbook: docs/reference/monitoring.md#"+strings.ToLower(m[1])+"\n")
		requireContains(t, "docs/reference/monitoring.md", page, "\n### "+m[1]+"\n")
	}
}

var variable = regexp.MustCompile(`\$\{([A-Z_]+)`)

// TestCompose_DefinesAllVariables checks that every Compose variable is set in .env, and that the
// variables referenced by connectors are set on the Connect worker.
func TestCompose_DefinesAllVariables(t *testing.T) {
	t.Parallel()
	compose := read(t, "deploy/compose/ebb.yml") + read(t, "deploy/compose/sample.yml")
	env := read(t, ".env")
	for _, m := range variable.FindAllStringSubmatch(compose, -1) {
		if m[1] == "EBB_CDC_" || m[1] == "VERSION" || m[1] == "USER" { // in a comment, or has a default
			continue
		}
		if m[1] == "COMPOSE_PROJECT_NAME" { // Compose sets it
			continue
		}
		requireContains(t, ".env", "\n"+env, "\n"+m[1]+"=")
	}
	options := read(t, "debezium/connector.json") + fmt.Sprint(localConnector(t))
	references := regexp.MustCompile(`\$\{env:([A-Z_]+)\}`).FindAllStringSubmatch(options, -1)
	require.NotEmpty(t, references)
	for _, m := range references {
		requireContains(t, "the Compose files", compose, "${EBB_NAMESPACE}_}"+m[1]+"=")
	}
}

// TestCompose_ConfiguresDestinationsAndServices checks that every shipped destination has a URL
// variable and that Prometheus discovers every service by name.
func TestCompose_ConfiguresDestinationsAndServices(t *testing.T) {
	t.Parallel()
	files, err := fs.Glob(project.Files, "consumers/*.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	compose := read(t, "deploy/compose/ebb.yml") + read(t, "deploy/compose/sample.yml")
	for _, f := range files {
		const defaults = "deploy/compose/simulator.env"
		requireContains(t, defaults, read(t, defaults), strings.ToUpper(strings.TrimSuffix(path.Base(f), ".yaml"))+"_URL=")
	}
	for _, role := range []string{"relay", "console", "consumers", "compensator", "monitor"} {
		requireContains(t, "the Compose files", compose, "\n  "+role+":\n")
		requireContains(t, "deploy/prometheus/prometheus.yml", read(t, "deploy/prometheus/prometheus.yml"), role)
		if role == "monitor" { // the monitor reports on the others
			requireContains(t, "deploy/prometheus/alerts.yml", read(t, "deploy/prometheus/alerts.yml"), `{job="ebb", service="`+role+`"})`)
		}
		requireContains(t, "deploy/compose/scale.yml", read(t, "deploy/compose/scale.yml"), "\n  "+role+":\n    <<: *brokers\n")
	}
}

var shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")

// TestReadme_ComposeCommandsAreTested checks that a test runs every Compose command in the README.
func TestReadme_ComposeCommandsAreTested(t *testing.T) {
	t.Parallel()
	_, section, ok := strings.Cut(read(t, "README.md"), "## Run with Docker Compose\n")
	require.True(t, ok)
	section, _, _ = strings.Cut(section, "\n## ")
	const dir = "test/contract/compose"
	tests := read(t, dir+"/stack_test.go") + read(t, dir+"/compose_test.go")
	lines := 0
	for _, block := range shellBlock.FindAllStringSubmatch(section, -1) {
		for line := range strings.Lines(block[1]) {
			command, _, _ := strings.Cut(line, " #")
			requireContains(t, dir, tests, `"`+strings.TrimSpace(command)) // in a string literal
			lines++
		}
	}
	require.Positive(t, lines)
}
