//go:build prometheus

package alerts

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/harness/child"
	"github.com/ebbline/ebb/test/testkit"
)

// prometheus is a running server.
type prometheus struct {
	t    *testing.T
	base string
}

// targets returns scrape addresses by service name. As with discovery in Compose, a service that
// has exited is no longer a target.
type targets func() map[string]string

const config = `
global: { scrape_interval: 1s, evaluation_interval: 1s }
rule_files: [%s]
scrape_configs:
  - job_name: ebb
    http_sd_configs: [{ url: %q, refresh_interval: 1s }]
`

// startPrometheus starts a server with the shipped rules.
func startPrometheus(t *testing.T, find targets) *prometheus {
	t.Helper()
	discovery := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		groups := []map[string]any{}
		for service, address := range find() {
			groups = append(groups, map[string]any{"targets": []string{address}, "labels": map[string]string{"service": service}})
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(groups)
	}))
	t.Cleanup(discovery.Close)
	dir := t.TempDir()
	rules, err := os.ReadFile("../../deploy/prometheus/alerts.yml")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "alerts.yml"), []byte(faster(string(rules))), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), fmt.Appendf(nil, config, "alerts.yml", discovery.URL), 0o600))
	p := &prometheus{t, fmt.Sprintf("127.0.0.1:%d", testkit.Port(t))}
	harness.StartProgram(t, "prometheus", []string{
		"--config.file=" + filepath.Join(dir, "prometheus.yml"), "--storage.tsdb.path=" + dir, "--web.listen-address=" + p.base,
	})
	testkit.Eventually(t, func() (bool, string) {
		err := child.Probe(t.Context(), "http://"+p.base+"/-/ready")
		return err == nil, fmt.Sprint("Prometheus: ", err)
	})
	return p
}

var (
	duration = regexp.MustCompile(`\b(\d+)([mh])\b`)
	limit    = regexp.MustCompile(`([<>] )(\d{2,}|\de\d+)\b`)
)

// faster divides the durations and thresholds in rules by 60, so minutes become seconds and hours
// become minutes.
func faster(rules string) string {
	rules = duration.ReplaceAllStringFunc(rules, func(s string) string {
		return s[:len(s)-1] + map[string]string{"m": "s", "h": "m"}[s[len(s)-1:]]
	})
	return limit.ReplaceAllStringFunc(rules, func(s string) string {
		n, err := strconv.ParseFloat(s[2:], 64)
		if err != nil {
			panic(err) // the pattern matches only numbers
		}
		return s[:2] + strconv.FormatFloat(n/60, 'f', -1, 64)
	})
}

// get calls the Prometheus API and decodes the data field of the response.
func (p *prometheus) get(path string, query url.Values, into any) {
	p.t.Helper()
	resp, err := http.Get("http://" + p.base + "/api/v1/" + path + "?" + query.Encode())
	require.NoError(p.t, err)
	defer resp.Body.Close()
	answer := struct {
		Error string
		Data  any
	}{Data: into}
	require.NoError(p.t, json.NewDecoder(resp.Body).Decode(&answer))
	require.Empty(p.t, answer.Error, query)
}

// alert is a firing or pending alert.
type alert struct {
	Labels, Annotations map[string]string
	State               string
}

func (a alert) String() string { return a.Labels["alertname"] + ": " + a.Annotations["summary"] }

// firing returns the alerts that are firing.
func (p *prometheus) firing() (out []alert) {
	p.t.Helper()
	var data struct{ Alerts []alert }
	p.get("alerts", nil, &data)
	for _, a := range data.Alerts {
		if a.State == "firing" {
			out = append(out, a)
		}
	}
	return out
}

// rules returns the names of all alerts.
func (p *prometheus) rules() (names []string) {
	p.t.Helper()
	var data struct {
		Groups []struct{ Rules []struct{ Name string } }
	}
	p.get("rules", nil, &data)
	for _, g := range data.Groups {
		for _, r := range g.Rules {
			names = append(names, r.Name)
		}
	}
	return names
}

// sample is one series in a query result.
type sample struct {
	Metric map[string]string
	Value  [2]any // time, value
}

// query evaluates expr and returns the series that currently have a value.
func (p *prometheus) query(expr string) (out []sample) {
	p.t.Helper()
	var data struct{ Result []sample }
	p.get("query", url.Values{"query": {strings.ReplaceAll(expr, "$__rate_interval", "30s")}}, &data)
	for _, s := range data.Result {
		if s.Value[1] != "NaN" {
			out = append(out, s)
		}
	}
	return out
}
