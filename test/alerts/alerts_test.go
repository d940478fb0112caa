//go:build prometheus

package alerts

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { harness.Main(m) }

// fault is a failure that triggers an alert. All faults of a phase are active at the same time.
type fault struct {
	alert   string
	label   string // value of one of the alert's labels
	cause   func()
	resolve func(a alert) // follows the alert's summary and runbook
}

// TestAlerts_FireAndResolve triggers each alert, follows its instructions, and waits for it to
// resolve.
func TestAlerts_FireAndResolve(t *testing.T) {
	s := start(t)
	s.quiet()
	s.dashboard()
	tested := []string{"EbbConnectorRestarts", "EbbNotReady", "EbbRecoverySlow"} // connector.yml
	for _, phase := range [][]fault{s.destinationFaults(), {s.fileFault()}, s.serviceFaults(), {s.killFault("monitor")}} {
		for _, f := range phase {
			tested = append(tested, f.alert)
			f.cause()
		}
		var fired []alert
		for _, f := range phase {
			fired = append(fired, s.fires(f))
		}
		for i, f := range phase {
			f.resolve(fired[i])
			s.resolves(f)
		}
		s.quiet()
	}
	slices.Sort(tested)
	require.ElementsMatch(t, s.prometheus.rules(), slices.Compact(tested))
}

// destinationFaults returns the faults that affect individual orders and destinations.
func (s *stack) destinationFaults() []fault {
	return []fault{
		{"EbbWarning", "destination.paused", func() { s.ebb("ebb destination pause paused --reason TEXT") }, s.runFixes},
		{"EbbPipelineFailing", "destination.held", func() {
			s.respond("strict", http.StatusUnprocessableEntity)
			// The success of an earlier order can interrupt a run of rejections, so no fixed number is enough.
			testkit.Eventually(s.t, func() (bool, string) {
				s.order(fmt.Sprint("rejected-", s.created))
				status := s.ebb("ebb status --json")
				return strings.Contains(status, `"destination.held"`), status
			})
		}, func(a alert) {
			s.respond("strict", http.StatusOK)
			s.runFixes(a)
		}},
		{"EbbActionNeeded", "destination late", func() {
			s.respond("late", http.StatusServiceUnavailable)
			s.order("kim")
		}, func(a alert) {
			require.Contains(s.t, s.follow(a), "API down. late returned 503")
			s.respond("late", http.StatusOK)
		}},
		{"EbbActionNeeded", "saga.parked", func() {
			s.respond("hasty", http.StatusServiceUnavailable)
			s.order("kim")
		}, func(a alert) {
			s.respond("hasty", http.StatusOK)
			s.runFixes(a)
		}},
		{"EbbPipelineFailing", "service.unready", func() {
			s.save("new", strings.Replace(fmt.Sprintf(file, "new", ""), "DESTINATION_URL", "NEW_URL", 1))
		}, func(a alert) {
			require.Contains(s.t, s.follow(a), "${env:NEW_URL}")
			s.save("new", fmt.Sprintf(file, "new", ""))
		}},
		{"EbbActionNeeded", "dlq.open", func() {
			client, _ := s.infra.Kafka()
			require.NoError(s.t, client.ProduceSync(testkit.Context(s.t), &kgo.Record{Topic: testkit.TopicOrder, Value: []byte("{}")}).FirstErr())
		}, func(a alert) {
			require.Contains(s.t, s.follow(a), "header id is missing")
			s.ebb("ebb dlq dismiss --reason TEXT")
		}},
	}
}

// fileFault returns the fault of an invalid file. It needs a phase of its own, because it holds back
// the corrections of other files.
func (s *stack) fileFault() fault {
	return fault{"EbbActionNeeded", "file.unapplied", func() { s.save("invalid", "destination: [") }, func(a alert) {
		require.Contains(s.t, s.follow(a), "invalid.yaml")
		s.save("invalid", fmt.Sprintf(file, "invalid", ""))
	}}
}

// killFault returns a fault that kills a service. Killing the monitor silences the other alerts.
func (s *stack) killFault(service string) fault {
	return fault{"EbbServiceDown", service, func() { s.services[service].Kill() }, func(a alert) {
		s.follow(a)
		s.services[service].Restart()
	}}
}

// serviceFaults returns the faults in which no events are read from PostgreSQL or Kafka.
func (s *stack) serviceFaults() []fault {
	return []fault{
		s.dead("consumers", "service consumer"),
		s.dead("relay", "service relay"),
	}
}

// dead returns a fault that kills a service on which the monitor reports.
func (s *stack) dead(service, subject string) fault {
	return fault{"EbbPipelineFailing", subject, func() { s.services[service].Kill() }, func(a alert) {
		require.Contains(s.t, s.follow(a), "has died")
		s.services[service].Restart()
	}}
}

// runFixes runs the commands that the status suggests for an alert's code, until no finding has it.
func (s *stack) runFixes(a alert) {
	s.t.Helper()
	testkit.Eventually(s.t, func() (bool, string) {
		var status health.Status
		require.NoError(s.t, json.Unmarshal([]byte(s.ebb("ebb status --json 2>/dev/null")), &status))
		solved := true
		for _, f := range status.Findings {
			if string(f.Code) == a.Labels["code"] {
				solved = false
				s.ebb(suggest.Line(f.Fix.Args))
			}
		}
		return solved, fmt.Sprint(status.Findings)
	})
}

// stack is a pipeline with one process per service and destinations with scripted responses.
type stack struct {
	t          *testing.T
	infra      *harness.Ebb
	prometheus *prometheus
	orders     *harness.Orders
	created    int
	api        fakeapi.API

	mu       sync.Mutex
	services map[string]*harness.Process // by service
}

const file = `destination: %s
on: OrderCreated
base_url: "${env:DESTINATION_URL}"
idempotent: true
request: { url: /%[1]s, body: { customer: "{{ event.customerId }}" } }
result:
  - succeeded: status == 200
  - rejected: status == 422
undo: none
retry: { base: 100ms, max: 1s }
breaker: { probe: 100ms, probe_max: 1s }
%[2]s
`

func start(t *testing.T) *stack {
	s := &stack{t: t, services: map[string]*harness.Process{}}
	s.api.Handler = func(fakeapi.Request) fakeapi.Response { return fakeapi.Response{} }
	apiURL := s.api.Start(t)
	files := map[string]string{}
	for name, more := range map[string]string{
		"late": "", "paused": "", "hasty": "",
		"strict": "compensation_hold: { count: 1 }",
	} {
		files[name] = fmt.Sprintf(file, name, more)
	}
	files["hasty"] = strings.Replace(files["hasty"], "retry: {", "retry: { max_elapsed: 1s,", 1)
	s.infra = harness.StartInfra(t, harness.Options{
		Embedded: true, Destinations: harness.WriteDestinations(t, files), Partitions: 1, Env: []string{"DESTINATION_URL=" + apiURL},
	})
	for _, service := range []string{"producer", "consumers", "compensator", "relay", "monitor"} {
		s.services[service] = s.infra.LaunchServices(strings.TrimSuffix(service, "s"))[0]
	}
	for _, r := range s.services {
		r.AwaitReady()
	}
	s.orders = harness.OrdersAt(s.infra, s.services["producer"])
	s.prometheus = startPrometheus(t, s.find)
	return s
}

// find returns the addresses of the running services.
func (s *stack) find() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := map[string]string{}
	for service, r := range s.services {
		if address := r.Ops(); r.Running() && address != "" {
			out[service] = strings.TrimPrefix(address, "http://")
		}
	}
	return out
}

// respond sets the status of a destination's responses. A 422 applies only to the customer "rejected".
func (s *stack) respond(destination string, status int) {
	s.api.Inject("", "POST /"+destination, func(r fakeapi.Request, accept fakeapi.Handler) fakeapi.Response {
		if status == http.StatusUnprocessableEntity && !strings.Contains(r.Body, "rejected") {
			return accept(r)
		}
		return fakeapi.Response{Status: status}
	})
}

// save writes a destination file and applies it.
func (s *stack) save(destination, text string) {
	s.t.Helper()
	dir := s.infra.Destinations()
	require.NoError(s.t, os.WriteFile(filepath.Join(dir, destination+".yaml"), []byte(text), 0o600))
	s.ebb("ebb apply --sources= --destinations " + dir + " || true") // an invalid file is one of the faults
}

func (s *stack) order(customer string) {
	s.t.Helper()
	s.created++
	s.orders.Create(harness.ClientKey("order", s.created), harness.Order{Customer: customer})
}

// ebb runs a command line as an operator would and returns its output. It tolerates the exit codes
// that indicate a problem or that there is nothing left to do.
func (s *stack) ebb(command string) string {
	s.t.Helper()
	command = needsConfirmation.ReplaceAllString(command, "$0 --yes")
	cmd := exec.CommandContext(testkit.Context(s.t), "bash",
		"-c", `ebb() { "$EBB_BINARY" "$@"; }; `+strings.ReplaceAll(command, "TEXT", "drill"))
	cmd.Env = append(os.Environ(), "EBB_BINARY="+harness.Build(s.t), "EBB_DATA="+s.infra.Data())
	out, err := cmd.CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && slices.Contains([]int{1, 5}, exit.ExitCode()) {
		err = nil
	}
	require.NoError(s.t, err, "%s\n%s", command, out)
	return string(out)
}

// needsConfirmation matches the commands that prompt an operator; the test has no terminal.
var needsConfirmation = regexp.MustCompile(`ebb (replay|dlq (retry|dismiss)|saga (retry|cancel|resolve))\b`)

var quoted = regexp.MustCompile("`(ebb [^`]+)`")

// command returns the command suggested by the alert.
func (s *stack) command(a alert) string {
	s.t.Helper()
	found := quoted.FindStringSubmatch(a.Annotations["summary"])
	require.NotNil(s.t, found, "no command in: %s", a)
	return found[1]
}

// follow runs the command suggested by the alert.
func (s *stack) follow(a alert) string {
	s.t.Helper()
	return s.ebb(s.command(a))
}

// alerts returns the firing alerts that match f.
func (s *stack) alerts(f fault) []alert {
	s.t.Helper()
	return slices.DeleteFunc(s.prometheus.firing(), func(a alert) bool {
		about := []string{a.Labels["service"], a.Labels["code"], a.Labels["subject"], ""}
		return a.Labels["alertname"] != f.alert || !slices.Contains(about, f.label)
	})
}

// fires waits until the alert fires.
func (s *stack) fires(f fault) (a alert) {
	s.t.Helper()
	testkit.Eventually(s.t, func() (bool, string) {
		found := s.alerts(f)
		if len(found) > 0 {
			a = found[0]
		}
		return len(found) > 0, fmt.Sprintf("%s is not firing for %q; firing: %v", f.alert, f.label, s.prometheus.firing())
	})
	s.t.Log(a)
	return a
}

// resolves waits until the alert resolves.
func (s *stack) resolves(f fault) {
	s.t.Helper()
	testkit.Eventually(s.t, func() (bool, string) {
		found := s.alerts(f)
		return len(found) == 0, fmt.Sprint("still active: ", found)
	})
}

// quiet waits until no alert fires.
func (s *stack) quiet() {
	s.t.Helper()
	testkit.Eventually(s.t, func() (bool, string) {
		found := s.prometheus.firing()
		return len(found) == 0 && len(s.prometheus.query("ebb_sagas")) > 0, fmt.Sprint("still active: ", found)
	})
}
