package main

import (
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/cmd/internal/demo"
	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

var update = flag.Bool("update", false, "write golden files")

// pipeline is an `ebb up` in a child process. It and the commands that read its run file set
// environment variables, so they cannot share the test's process.
type pipeline struct {
	t     *testing.T
	child *harness.Ebb
	slot  string
	run   runfile.File
	store *sagastore.Store
}

func startPipeline(t *testing.T, destinations string, flags ...string) *pipeline {
	t.Helper()
	p := newPipeline(t, harness.Options{BuiltinSim: true, Destinations: destinations, Args: flags})
	p.start()
	var err error
	p.store, err = sagastore.Open(sagastore.Config{Env: testkit.Env(p.child.DB()), Encoder: dial.NoEncoder{}})
	require.NoError(t, err)
	return p
}

func newPipeline(t *testing.T, o harness.Options) *pipeline {
	t.Helper()
	child := harness.New(t, o)
	return &pipeline{t: t, child: child, slot: child.Slot()}
}

// start starts the pipeline, which must shut down cleanly when the test finishes.
func (p *pipeline) start() {
	p.t.Helper()
	p.child.Restart()
	p.run, _ = p.child.Addresses()
	p.t.Cleanup(func() {
		require.Equal(p.t, exitOK, p.child.Stop())
		http.DefaultClient.CloseIdleConnections()
	})
}

// ebb runs a command against the pipeline.
func (p *pipeline) ebb(args ...string) (status int, stdout, stderr string) {
	p.t.Helper()
	r := p.child.Exec(args...)
	checkTextForPeople(p.t, args, r.Stdout+r.Stderr)
	return r.Code, r.Stdout, r.Stderr
}

// mustRun runs a command that must succeed and returns its output.
func (p *pipeline) mustRun(args ...string) string {
	p.t.Helper()
	out, stderr := p.requireExit(exitOK, args...)
	require.Empty(p.t, stderr, args)
	return out
}

// requireExit runs a command and requires the given exit code.
func (p *pipeline) requireExit(status int, args ...string) (stdout, stderr string) {
	p.t.Helper()
	got, stdout, stderr := p.ebb(args...)
	require.Equal(p.t, status, got, "%v\n%s%s", args, stdout, stderr)
	return stdout, stderr
}

// status returns the output of `ebb status`, and checks that the exit code agrees with it.
func (p *pipeline) status(flags ...string) string {
	p.t.Helper()
	code, stdout, stderr := p.ebb(append([]string{"status"}, flags...)...)
	want := exitFailed
	if strings.Contains(stdout, "No problems found") {
		want = exitOK
	}
	require.Equal(p.t, want, code, stdout+stderr)
	require.NotEmpty(p.t, stdout, stderr)
	return stdout
}

// runJSON runs a command with --json and returns its documents.
func (p *pipeline) runJSON(args ...string) []map[string]any {
	p.t.Helper()
	return parseJSONLines(p.t, p.mustRun(append(args, "--json")...))
}

// createOrder creates an order and returns its ID.
func (p *pipeline) createOrder(customer, amount string) string {
	p.t.Helper()
	o, err := demo.Client{URL: p.run.HTTP, HTTP: http.DefaultClient}.Create(testkit.Context(p.t), rand.Text(),
		demo.NewOrder{CustomerID: customer, TotalAmount: json.Number(amount), Currency: "USD", ShippingType: "domestic"})
	require.NoError(p.t, err)
	return strconv.FormatInt(o.ID, 10)
}

// finishOrder creates an order and waits until its saga finishes or requires operator action.
func (p *pipeline) finishOrder(customer, amount string) demo.Result {
	p.t.Helper()
	id, err := strconv.ParseInt(p.createOrder(customer, amount), 10, 64)
	require.NoError(p.t, err)
	end, err := demo.Await(testkit.Context(p.t), p.store.Views, demo.Order{ID: id})
	require.NoError(p.t, err)
	return end
}

func parseJSONLines(t *testing.T, text string) (out []map[string]any) {
	t.Helper()
	for line := range strings.Lines(text) {
		dec := json.NewDecoder(strings.NewReader(line))
		dec.UseNumber()
		var v map[string]any
		require.NoError(t, dec.Decode(&v), "each line must be a JSON document: %s", text)
		out = append(out, v)
	}
	return out
}

// volatilePatterns lists patterns that vary between runs and their replacements. Order matters.
var volatilePatterns = []struct {
	pattern *regexp.Regexp
	by      string
}{
	{regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}`), "<id>"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\dT[0-9:.]+Z`), "<time>"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ`), "<time>"},
	{regexp.MustCompile(`\+?-?\b[0-9.]+(µs|ms|s)\b`), "<duration>"},
	{regexp.MustCompile(`127\.0\.0\.1:\d+`), "<address>"},
	{regexp.MustCompile(`[0-9.]+ per second`), "<rate> per second"},
	{regexp.MustCompile(` {2,}`), "  "},
}

// golden compares command output with testdata/golden/NAME, ignoring values that vary between runs.
func golden(t *testing.T, name, got string) {
	t.Helper()
	for _, c := range volatilePatterns {
		got = c.pattern.ReplaceAllString(got, c.by)
	}
	path := filepath.Join("testdata", "golden", name)
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(want), got, "run go test ./cmd/ebb -update to regenerate %s", path)
}

// shape returns the field names and types of JSON documents, one per line. This is the structure
// that scripts depend on.
func shape(docs ...map[string]any) string {
	members := map[string]string{}
	for _, d := range docs {
		shapeOf("", d, members)
	}
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(members)) {
		fmt.Fprintf(&b, "%s: %s\n", name, members[name])
	}
	return b.String()
}

func shapeOf(at string, v any, into map[string]string) {
	note := func(kind string) {
		if into[at] == "" || into[at] == "null" {
			into[at] = kind
		}
	}
	switch v := v.(type) {
	case map[string]any:
		if len(v) == 0 {
			note("object")
		}
		for name, member := range v {
			shapeOf(strings.TrimPrefix(at+"."+name, "."), member, into)
		}
	case []any:
		if len(v) == 0 {
			note("list")
		}
		for _, item := range v {
			shapeOf(at+"[]", item, into)
		}
	case string:
		note("string")
	case json.Number:
		note("number")
	case bool:
		note("bool")
	default:
		note("null")
	}
}

func TestCLI_RunningPipeline(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	destinations, err := filepath.Abs("testdata/destinations")
	require.NoError(t, err)
	p := startPipeline(t, destinations)

	t.Run("finished order", func(t *testing.T) {
		p.finishOrder("c-1", "99.90")
		golden(t, "saga-list", p.mustRun("saga", "list"))
		golden(t, "saga-show", p.mustRun("saga", "show", "1"))
		golden(t, "saga-list.shape", shape(p.runJSON("saga", "list")...))
	})
	t.Run("cancel and undo", func(t *testing.T) {
		require.Regexp(t, `(?s)billing +undo +1 .*inventory +undo +1 .*
order 1: refund CHARGE\S+, release STOCK\S+
orders: 1  order total 99.90 USD
Plan: Cancel 1 order\. [^\n]+
$`, p.mustRun("saga", "cancel", "1", "--dry-run"))
		require.Len(t, p.runJSON("saga", "cancel", "--customer", "c-1", "--since", "1h", "--dry-run")[0]["aggregates"], 1)
		operation := p.runJSON("saga", "cancel", "1", "--yes", "--reason", "changed my mind")[0]["id"].(json.Number).String()
		testkit.Eventually(t, func() (bool, string) {
			text := p.mustRun("operation", "show", operation)
			return strings.Contains(text, "Finished") && strings.Contains(text, "1 succeeded"), text
		})
		require.Contains(t, p.mustRun("saga", "cancel", "1", "--reason", "again"), "Nothing to do")
		testkit.Eventually(t, func() (bool, string) {
			text := p.mustRun("saga", "show", "1")
			return strings.Contains(text, "  Undone\n"), text
		})
		golden(t, "simulator-ledger", p.mustRun("run", "simulator", "ledger", "1"))
		golden(t, "simulator-ledger.shape", shape(p.runJSON("run", "simulator", "ledger", "1")...))
		require.Equal(t, "no violations\n", p.mustRun("run", "simulator", "ledger", "--check"))
	})
	t.Run("waiting order", func(t *testing.T) { p.testWaitingOrder(t) })
	t.Run("retry parked step", func(t *testing.T) { p.testParkedStep(t) })
	t.Run("status", func(t *testing.T) {
		text, _ := p.requireExit(exitFailed, "status", "--json")
		// These members depend on how far the audit has come.
		transient := regexp.MustCompile(`coverage\[\]\.(reason|until): string\n`)
		golden(t, "status.shape", transient.ReplaceAllString(shape(parseJSONLines(t, text)...), ""))
		text, _ = p.requireExit(exitFailed, "status")
		require.Regexp(t, `^1 order needs action, with an order total of 7.00 USD\n\nNeeds action\n  .* billing has no route for the event\.\n`+
			`    1 order, order total 7.00 USD, for .*\n`+
			`    next: ebb saga retry order/3 --destination billing --code no_route --reason TEXT`, text)
		require.Regexp(t, `\nDestinations\n  billing +Up +1 needs action\n  inventory +Up\n\nSources\n  order .*\n`, text)
		require.Regexp(t, `\nPipeline\n  Database reachable\n  Change capture up to date\n  Kafka reachable .*\n  1 service ready\n`+
			`  Unfinished events: 1 \(the oldest, of order 3, for .*\n  Finished in the last .*: 2 `, text)
		require.Contains(t, p.status("--brokers", unreachableAddr), "events are not reaching destinations: ")
	})
	t.Run("dead letters", func(t *testing.T) { p.testDeadLetters(t) })
	t.Run("rates", func(t *testing.T) { p.testSimulator(t) })
	t.Run("setup is idempotent", func(t *testing.T) {
		for name, args := range map[string][]string{
			"migrate": {"admin", "migrate", "--slot", p.slot, "--partitions", "1"}, "apply": {"apply", "--destinations", destinations},
		} {
			docs := p.runJSON(args...)
			golden(t, name+".shape", shape(docs...))
			text := p.mustRun(args...)
			require.NotEmpty(t, text)
			require.NotContains(t, text, "created")
			require.NotContains(t, text, "added")
		}
		require.Equal(t, "unchanged", p.runJSON("apply", "--destinations", destinations, "--dry-run")[0]["action"])
	})
	t.Run("missing destination file", func(t *testing.T) {
		part := t.TempDir()
		text, err := os.ReadFile("testdata/destinations/inventory.yaml")
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(part, "inventory.yaml"), text, 0o600))
		require.Contains(t, p.mustRun("apply", "--destinations", part), "destination billing has no file and stays active")
		require.NotContains(t, p.mustRun("apply", "--dry-run", "--destinations", part), "be removed")
		require.Contains(t, p.mustRun("apply", "--prune", "--dry-run", "--destinations", part), "billing would be removed")
		require.Equal(t, "unchanged", p.runJSON("apply", "--destinations", destinations)[0]["action"])
	})
	t.Run("operator guides", func(t *testing.T) { p.testOperatorGuides(t) })
	t.Run("nothing to do", func(*testing.T) {
		p.mustRun("admin", "erase", "--customer", "nobody", "--reason", "x")
		p.mustRun("saga", "undo-held", "--destination", "billing", "--reason", "x")
		for _, action := range []string{"pause", "pause", "resume", "resume"} {
			p.mustRun("destination", action, "billing", "--reason", "ticket of customer-77")
		}
		p.requireExit(exitUsage, "admin", "erase", "--customer", "customer-77", "--reason", "x") // the audit log would change
	})
	t.Run("not found", func(t *testing.T) {
		for _, args := range [][]string{{"saga", "show", "999"}, {"dlq", "show", "999"}} {
			_, stderr := p.requireExit(exitNotFound, args...)
			require.Contains(t, stderr, "ebb: ")
		}
		for _, args := range [][]string{{"destination", "pause"}, {"destination", "resume"}} {
			_, stderr := p.requireExit(exitNotFound, append(args, "biling", "--reason", "x")...)
			require.Contains(t, stderr, `"biling"; did you mean billing?`)
		}
		_, stderr := p.requireExit(exitNotFound, "saga", "show", "999", "--json")
		require.Equal(t, json.Number("4"), parseJSONLines(t, stderr)[0]["exit"], "JSON errors")
	})
}

// testWaitingOrder delays inventory's response so that billing has to wait for it.
func (p *pipeline) testWaitingOrder(t *testing.T) {
	p.mustRun("run", "simulator", "rates", "--latency", "inventory=1h")
	order := p.createOrder("c-4", "7")
	testkit.Eventually(t, func() (bool, string) { // either consumer may read the event first
		_, text, stderr := p.ebb("saga", "show", order)
		return strings.Contains(text, "waits for inventory.") &&
			strings.Contains(text, "Calling inventory."), text + stderr
	})
	p.mustRun("run", "simulator", "rates", "--latency", "inventory=0s")
	testkit.Eventually(t, func() (bool, string) {
		text := p.mustRun("saga", "show", order)
		return strings.Contains(text, "  Completed\n"), text
	})
	steps := p.runJSON("saga", "show", order)[0]["steps"].([]any)
	for _, s := range steps {
		if step := s.(map[string]any); step["destination"] == "inventory" {
			require.Equal(t, "SUCCEEDED", step["attempts"].([]any)[0].(map[string]any)["outcome"], "every attempt is shown with its outcome")
		}
	}
}

// testParkedStep creates an order for which billing has no route, which parks the step.
func (p *pipeline) testParkedStep(t *testing.T) {
	parked := p.finishOrder("c-5", "7").Saga
	require.NotEmpty(t, parked.Attention)
	id := parked.ID
	golden(t, "saga-show-parked", p.mustRun("saga", "show", id))
	golden(t, "saga-show.shape", shape(p.runJSON("saga", "show", id)...))
	golden(t, "saga-list-attention", p.mustRun("saga", "list", "--status", "needs-action"))
	require.Regexp(t, `billing +call +1 `, p.mustRun("saga", "retry", id, "--dry-run"))
	operation := p.runJSON("saga", "retry", id, "--yes", "--reason", "confirmed with the vendor")[0]["id"].(json.Number).String()
	testkit.Eventually(t, func() (bool, string) {
		text := p.mustRun("operation", "show", operation)
		return strings.Contains(text, "Finished") && strings.Contains(text, "1 failed"), text
	}) // the destination file is unchanged

	p.mustRun("destination", "pause", "billing", "--reason", "a test")
	testWaitingOrder := p.runJSON("saga", "retry", id, "--yes", "--reason", "reconfirmed with the vendor")[0]["id"].(json.Number).String()
	testkit.Eventually(t, func() (bool, string) {
		text := p.mustRun("operation", "show", testWaitingOrder)
		return strings.Contains(text, "paused billing") && strings.Contains(text, "a test"), text
	})
	p.mustRun("destination", "resume", "billing", "--reason", "tested")
	testkit.Eventually(t, func() (bool, string) {
		text := p.mustRun("operation", "show", testWaitingOrder)
		return strings.Contains(text, "Finished"), text
	})
	require.Contains(t, p.mustRun("saga", "retry", id, "--destination", "inventory", "--reason", "confirmed with the vendor"), "Nothing to do")
	p.requireExit(exitNotFound, "saga", "retry", "77777", "--yes", "--reason", "confirmed with the vendor")
	p.requireExit(exitUsage, "saga", "retry", "--yes", "--reason", "confirmed with the vendor")
	require.Regexp(t, `^DESTINATION +EFFECT +STEPS +REASON\nbilling +already done +\d+ +-\nNothing to do.\n$`,
		p.mustRun("replay", "billing", "--since", "1h", "--dry-run"))
	require.Regexp(t, `billing +skip +\d+ +destination file has not changed`,
		p.mustRun("replay", "billing", "--mode", "redo", "--since", "1h", "--dry-run"))
	p.requireExit(exitUsage, "replay", "billing", "--yes", "--reason", "confirmed with the vendor")
	p.requireExit(exitNotFound, "replay", "nobody", "--since", "1h", "--dry-run")
	p.requireExit(exitRejected, "operation", "pause", operation, "--reason", "too late")
}

// testDeadLetters writes a record that cannot be decoded.
func (p *pipeline) testDeadLetters(t *testing.T) {
	require.Equal(t, "no dead letters\n", p.mustRun("dlq", "list", "--topic", testkit.TopicOrder))
	client, err := kgo.NewClient(kgo.SeedBrokers(p.run.Brokers...))
	require.NoError(t, err)
	defer client.Close()
	require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{
		Topic: testkit.TopicOrder, Key: []byte("42"), Value: []byte{0, 0xff, 'x'},
		Headers: []kgo.RecordHeader{{Key: "ident", Value: []byte("not an id")}, {Key: "none"}},
	}).FirstErr())
	var letter map[string]any
	testkit.Eventually(t, func() (bool, string) {
		found := p.runJSON("dlq", "list", "--topic", testkit.TopicOrder)
		if len(found) == 1 {
			letter = found[0]
		}
		return letter != nil, "no dead letter yet"
	})
	id := letter["id"].(json.Number).String()
	full := p.runJSON("dlq", "show", id)[0]
	golden(t, "dlq-show.shape", shape(full))
	require.Equal(t, map[string]any{"base64": "AP94"}, full["value"], "binary data is only base64-encoded")
	require.Equal(t, map[string]any{"base64": "NDI=", "utf8": "42"}, full["key"])
	golden(t, "dlq-groups", p.mustRun("dlq", "list", "--groups", "--topic", testkit.TopicOrder))
	golden(t, "dlq-groups.shape", shape(p.runJSON("dlq", "list", "--groups", "--topic", testkit.TopicOrder)...))
	require.Equal(t, "\x00\xffx", p.mustRun("dlq", "show", id, "--raw"))
	text := p.mustRun("dlq", "show", id)
	require.Contains(t, text, "base64:AP94")
	require.Contains(t, text, "header:   none = null")
	require.Contains(t, text, "position: "+testkit.TopicOrder+" partition 0 offset ")

	p.requireExit(exitUsage, "dlq", "retry", id)
	require.Contains(t, p.mustRun("dlq", "retry", id, "--dry-run"), "header id is missing")
	golden(t, "dlq-dismiss.shape", shape(p.runJSON("dlq", "dismiss", id, "--yes", "--reason", "a test record")...))
	require.Contains(t, p.mustRun("dlq", "show", id), "resolved: dismissed")
	require.Contains(t, p.mustRun("dlq", "dismiss", id, "--reason", "a test record"), "Nothing to do")
	p.requireExit(exitNotFound, "dlq", "dismiss", "0", "--yes", "--reason", "0 does not mean all")
}

func (p *pipeline) testSimulator(t *testing.T) {
	for _, bad := range [][]string{
		{"run", "simulator", "rates", "billing.charge=2"},
		{"run", "simulator", "rates", "nobody.charge=0.5"},
	} {
		p.requireExit(exitUsage, bad...)
	}
	now := p.runJSON("run", "simulator", "rates", "billing.charge=0.3", "--reject", "billing=0.1", "--latency", "billing=2ms")[0]
	require.Equal(t, "0.3", now["rates"].(map[string]any)["billing.charge"])
	shown := p.mustRun("run", "simulator", "rates")
	p.mustRun("run", "simulator", "rates", "--quiet", "--latency", "billing=0s") // reset for later subtests
	golden(t, "simulator-rates", shown)
}
