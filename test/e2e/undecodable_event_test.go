package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// fees is a destination for another service's events. Its API may be called multiple times per
// order.
const fees = `destination: fees
on: FeeDue
on_rejected: compensate
base_url: "${env:FRAUDCHECK_URL}"
idempotent: true
timeout: 5s
request:
  method: POST
  url: /api/fraud/check
  body: { orderId: "{{ event.orderId }}", totalAmount: "{{ event.amount }}" }
result: [ { succeeded: status == 200 } ]
undo: none
`

const feeDue = `{"type":"record","name":"FeeDue","namespace":"shop","fields":[{"name":"orderId","type":"long"},{"name":"amount","type":"long"}]}`

// startFees starts a pipeline that includes the fees destination, with additional lines in its file.
func startFees(t *testing.T, lines ...string) *stack {
	t.Helper()
	f := chain()
	files := f.texts()
	files["fees.yaml"] = fees + strings.Join(lines, "\n")
	sourceDir := harness.WriteDestinations(t, map[string]string{"orders": sampleSourceWith(t, "FeeDue")})
	s := startFiles(t, files, "EBB_SOURCES="+sourceDir)
	s.sourceDir = sourceDir
	return s
}

// feeEvent returns the record for an order's nth fee, with amount n.
func feeEvent(order, n int, schema int) *kgo.Record {
	headers := cdcHeaders(stream.EventID(int64(10*order+n)), "FeeDue")
	headers[2].Value = strconv.AppendInt(nil, int64(n), 10)
	return &kgo.Record{
		Topic: testkit.TopicOrder, Key: []byte(strconv.Itoa(order)), Headers: headers, Value: framed(schema, varints(order, n)),
	}
}

// charged returns the amounts sent for an order, in call order.
func (s *stack) charged(order int) string {
	out := ""
	for _, c := range s.calls(strconv.Itoa(order), simulator.FraudCheck, simulator.Do) {
		_, amount, _ := strings.Cut(string(c.Body), `"totalAmount":`)
		out += strings.TrimRight(amount, "}") + " "
	}
	return out
}

// Events whose schema is missing from the registry wait, in sequence per order, and are eventually
// parked with that reason. Once the schema is registered, a single command sends them all, even if
// the pipeline is killed midway. Other orders are not blocked.
func TestRetry_SendsEventsAfterSchemaRegistered(t *testing.T) {
	t.Parallel()
	s := startFees(t)
	schema := s.register("counting", `{"type":"record","name":"Other","fields":[]}`) + 1
	const orders, each = 5, 3
	for n := 1; n <= each; n++ {
		for order := 901; order <= 900+orders; order++ {
			s.write(feeEvent(order, n, schema))
		}
	}
	s.awaitCompleted(s.create(), 1)
	const steps = "ebb.steps WHERE destination = 'fees' AND state = $1"
	s.awaitRows(orders*(each-1), steps, "WAITING")
	s.awaitRows(orders, steps+" AND epoch > 0", "READY")
	// The steps are retried automatically, so expire their retry window early. Repeat the update
	// because an in-flight attempt may overwrite it.
	s.until(func() (bool, string) {
		_, err := s.ebb.DB().Exec(t.Context(), `UPDATE ebb.steps SET first_attempt_at = now() - interval '1 hour', next_attempt_at = now()
			WHERE destination = 'fees' AND state = 'READY' AND first_attempt_at > now() - interval '1 hour'`)
		require.NoError(t, err)
		parked := s.text("SELECT count(*)::text FROM ebb.steps WHERE destination = 'fees' AND state = 'PARKED'")
		return parked == strconv.Itoa(orders), parked + " steps are PARKED"
	})
	reason := fmt.Sprintf("failed to decode event: schema ID %d is not in the registry", schema)
	require.Contains(t, s.text(`SELECT min(reason) FROM ebb.steps WHERE destination = 'fees' AND state = 'PARKED'`), reason)
	require.Empty(t, s.charged(901))

	require.Equal(t, schema, s.register("fees", feeDue))
	s.exits(0, "saga", "retry", "--destination", "fees", "--error", "unreadable_event",
		"--yes", "--reason", "the schema is registered")
	s.kill()
	s.ebb.Launch("EBB_FAILPOINTS=sagastore.read.after-commit=kill@2")
	s.awaitKilled("sagastore.read.after-commit")
	s.restart()
	s.awaitRows(orders*each, steps, "SUCCEEDED")
	for order := 901; order <= 900+orders; order++ {
		require.Equal(t, "1 2 3 ", s.charged(order), "order %d", order)
	}
	require.Equal(t, "0", s.text(`SELECT count(*)::text FROM ebb.dead_letters`))
}

// A record with its ID in an unexpected header becomes a dead letter.
// Once a source file names the header, `ebb dlq retry` charges each record once, even if it is rerun or
// killed. Records that are still unreadable remain until they are dismissed.
func TestRetryDeadLetters_ProcessesDeadLettersOnce(t *testing.T) {
	t.Parallel()
	s := startFees(t, "aggregate: fee")
	const topic = "outbox.event.fee"
	client, _ := s.ebb.Kafka()
	require.NoError(t, topics.EnsureDefault(t.Context(), client, names.Default, topic))
	const source = "aggregate: fee\nunique_by: {FeeDue: id}\ntopic: " + topic
	save(t, s.sourceDir, "fee", source)
	s.awaitRows(1, "ebb.destinations WHERE name = 'fees'")
	schema := s.register("fees", feeDue)
	var list []*kgo.Record
	for order := 901; order <= 903; order++ {
		r := feeEvent(order, 1, schema)
		r.Topic = topic
		r.Headers[0].Key = "event_id"
		list = append(list, r)
	}
	lost := feeEvent(904, 1, schema)
	lost.Topic = topic
	lost.Headers[0].Key = "event_id"
	lost.Key = nil
	s.write(append(list, lost)...)
	letters := func() string { return s.text(`SELECT count(*)::text FROM ebb.dead_letters WHERE resolution = ''`) }
	s.until(func() (bool, string) { return letters() == "4", letters() + " dead letters" })

	out := s.exits(0, "dlq", "list", "--groups")
	require.Contains(t, out, "header id is missing")
	out = s.exits(0, "dlq", "retry", "--yes", "--reason", "not yet")
	require.Contains(t, out, "skip")
	require.Equal(t, "4", letters())

	file := filepath.Join(t.TempDir(), "fee.yaml")
	require.NoError(t, os.WriteFile(file, []byte(source+"\nfields: {id: event_id}\n"), 0o600))
	s.applySource(file)
	retry := []string{"dlq", "retry", "--yes", "--reason", "custom header name"}
	out = s.exits(0, "dlq", "retry", "--dry-run")
	require.Regexp(t, `outbox\.event\.fee +3 +retry +fees`, out)
	require.Equal(t, "4", letters())
	_, code := s.ebb.CLIWith([]string{"EBB_FAILPOINTS=sagastore.retry.after-commit=kill@2"}, retry...)
	require.Equal(t, -1, code, "killed")
	require.Equal(t, "2", letters())
	for range 2 {
		out = s.exits(0, retry...)
		require.Contains(t, out, "record key is missing")
	}
	s.until(func() (bool, string) {
		done := s.charged(901) + s.charged(902) + s.charged(903)
		return done == "1 1 1 ", "charged: " + done
	})
	s.exits(0, "dlq", "dismiss", "--cause", "header id", "--yes", "--reason", "republished with a key")
	require.Equal(t, "0", letters())
	require.Equal(t, "4", s.text(`SELECT count(*)::text FROM ebb.operator_actions WHERE target LIKE 'dead letter %'`))
	require.Empty(t, s.charged(904))
}
