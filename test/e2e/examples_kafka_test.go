package e2e

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

const kafkaSagaDir = examplesDir + "/kafka-saga"

// The test plays both services. It reads every command in turn, so one that should not have been sent fails it.
func TestExample_KafkaSaga(t *testing.T) {
	t.Parallel()
	k := startKafkaSaga(t, "worker.after-response.credit=pause@1")

	t.Log("a reply overtakes the record of its command")
	credit := k.place("early")
	k.reply(credit, "done")
	k.awaitAnswer(http.StatusServiceUnavailable)
	k.program.WaitLine("failpoint worker.after-response.credit: pause")
	resume(k.program)
	payment := k.expect("payment request early")
	k.reply(payment, "done")
	k.awaitState("early", "COMPLETED")

	t.Log("repeated and foreign replies change nothing, and do not block the next order")
	k.reply(credit, "done")
	k.reply(payment, "done")
	k.reply(kafkaCommand{service: "credit", CommandID: uuid.NewString(), Type: "request"}, "refused")
	k.reply(kafkaCommand{service: "credit", CommandID: "of-another-client", Type: "request"}, "done")
	k.publish("credit.replies", "not JSON")
	k.reply(k.place("over-limit"), "refused")
	k.awaitState("over-limit", "COMPENSATED")

	t.Log("a declined payment releases the credit")
	credit = k.place("declined")
	k.reply(credit, "done")
	k.reply(k.expect("payment request declined"), "refused")
	release := k.expectCancel(credit)
	k.awaitPending("declined", "credit", "undo")
	k.awaitState("declined", "COMPENSATING")
	k.reply(credit, "done") // a repeat that arrives during the undo
	k.reply(release, "done")
	k.awaitState("declined", "COMPENSATED")

	t.Log("a cancel waits for the pending payment, and refunds it")
	credit = k.place("canceled")
	k.reply(credit, "done")
	payment = k.expect("payment request canceled")
	k.write("canceled", "order.canceled")
	k.awaitState("canceled", "COMPENSATING")
	k.reply(payment, "done")
	k.reply(k.expectCancel(payment), "done")
	k.reply(k.expectCancel(credit), "done")
	k.awaitState("canceled", "COMPENSATED")

	t.Log("the program dies with a reply that it has read but not delivered")
	credit = k.place("restarted")
	k.awaitPending("restarted", "credit", "do")
	k.misrouted.Store(true)
	k.reply(credit, "done")
	k.until(func() (bool, string) { return k.misroutedRequests.Load() >= 2, "the reply has not been retried" })
	k.program.Kill()
	k.misrouted.Store(false)
	k.program.Launch("EBB_FAILPOINTS=worker.after-response.payment=kill")
	payment = k.expect("payment request restarted")

	t.Log("the program dies with a command that it has sent but not recorded")
	k.program.AwaitKilled("worker.after-response.payment")
	k.reply(payment, "done")
	k.program.Launch("EBB_FAILPOINTS=")
	k.awaitState("restarted", "COMPLETED")
	require.Equal(t, "0", k.text("SELECT count(*)::text FROM ebb.sagas WHERE attention <> ''"))

	t.Log("a refused cancel needs action")
	k.write("restarted", "order.canceled")
	k.reply(k.expect("payment cancel restarted"), "refused")
	k.awaitText("restarted", "SELECT coalesce(max(aggregate_id), '') FROM ebb.sagas WHERE attention <> ''")
	require.Zero(t, k.program.Stop())
}

// kafkaSaga is the running project of examples/kafka-saga. Its program reaches the console through a proxy.
type kafkaSaga struct {
	*stack
	program  *harness.Process
	kafka    *kgo.Client
	commands map[string]bool // the IDs that have been read

	answers           sync.Map    // the statuses that the console has returned
	misrouted         atomic.Bool // makes the proxy answer 404 by itself
	misroutedRequests atomic.Int64
}

type kafkaCommand struct {
	CommandID, Type, Cancels, OrderID string
	Order                             json.RawMessage

	service string
}

func startKafkaSaga(t *testing.T, firstRun string) *kafkaSaga {
	program := buildKafkaSaga(t)
	k := &kafkaSaga{stack: &stack{t: t}, commands: map[string]bool{}}
	k.startEbb()

	topics := map[string]int32{"credit.commands": 1, "credit.replies": 1, "payment.commands": 1, "payment.replies": 1}
	brokers := testkit.KafkaCluster(t, topics).ListenAddrs()
	var err error
	k.kafka, err = kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics("credit.commands", "payment.commands"))
	require.NoError(t, err)
	t.Cleanup(k.kafka.Close)

	k.program = harness.StartProgram(t, program, nil, "EBB_DATA="+k.ebb.Data(), "EBB_POOL_SIZE=4",
		"KAFKA_BROKERS="+strings.Join(brokers, ","), "CONSOLE_URL="+k.startProxy(), "CONSOLE_TOKEN="+exampleToken, "EBB_FAILPOINTS="+firstRun)
	return k
}

// buildKafkaSaga compiles the example's files in this module, whose packages are already in the build cache.
func buildKafkaSaga(t *testing.T) (program string) {
	files, err := filepath.Glob(kafkaSagaDir + "/*.go")
	require.NoError(t, err)
	program = filepath.Join(t.TempDir(), "kafka-saga")
	args := append([]string{"build", "-buildvcs=false", "-o", program}, files...)
	out, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}

func (k *kafkaSaga) startEbb() {
	dir := k.t.TempDir()
	require.NoError(k.t, os.CopyFS(dir, os.DirFS(kafkaSagaDir)))
	users := fmt.Sprintf("users: [{name: saga, role: callback, destinations: [credit, payment], token_sha256: %x}]",
		sha256.Sum256([]byte(exampleToken)))
	require.NoError(k.t, os.WriteFile(dir+"/users.yaml", []byte(users), 0o600))
	k.ebb = harness.New(k.t, harness.Options{
		DSN: testkit.FreshDB(k.t, sagastore.Migrate), Slot: testkit.Name(k.t, "slot"), Partitions: 1,
		Destinations: dir + "/consumers", Args: []string{"--sources", dir + "/sources", "--users", dir + "/users.yaml"},
	})
	_, err := k.ebb.DB().Exec(k.t.Context(), readExampleFile(k.t, "kafka-saga", "sources/dev.sql"))
	require.NoError(k.t, err)
	k.ebb.Restart()
	k.awaitText("2", "SELECT count(DISTINCT name)::text FROM ebb.destinations WHERE name IN ('credit', 'payment')")
}

func (k *kafkaSaga) startProxy() (address string) {
	console, err := url.Parse(k.ebb.API())
	require.NoError(k.t, err)
	proxy := &httputil.ReverseProxy{
		Transport: &http.Transport{DisableKeepAlives: true},
		Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(console) },
		ModifyResponse: func(r *http.Response) error {
			k.answers.Store(r.StatusCode, true)
			return nil
		},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if k.misrouted.Load() {
			k.misroutedRequests.Add(1)
			http.NotFound(w, r)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	k.t.Cleanup(server.Close)
	return server.URL
}

func (k *kafkaSaga) write(order, eventType string) {
	k.t.Helper()
	_, err := k.ebb.DB().Exec(k.t.Context(), `INSERT INTO public.order_outbox (aggregateid, type, payload)
		VALUES ($1, $2, '{"customerId": "ada", "total": 5450, "currency": "EUR"}')`, order, eventType)
	require.NoError(k.t, err)
}

// place places an order, and returns its request for credit.
func (k *kafkaSaga) place(order string) kafkaCommand {
	k.t.Helper()
	k.write(order, "order.placed")
	return k.expect("credit request " + order)
}

// expect returns the next command with a new ID. want is its service, its type and its order.
func (k *kafkaSaga) expect(want string) kafkaCommand {
	k.t.Helper()
	ctx := testkit.Context(k.t)
	for {
		fetches := k.kafka.PollRecords(ctx, 1)
		require.NoError(k.t, fetches.Err(), "waiting for %s", want)
		for _, record := range fetches.Records() {
			c := kafkaCommand{service: strings.TrimSuffix(record.Topic, ".commands")}
			require.NoError(k.t, json.Unmarshal(record.Value, &c))
			if k.commands[c.CommandID] {
				continue
			}
			k.commands[c.CommandID] = true
			require.Equal(k.t, want, c.service+" "+c.Type+" "+c.OrderID)
			require.JSONEq(k.t, `{"customerId": "ada", "amount": 5450, "currency": "EUR"}`, string(c.Order))
			return c
		}
	}
}

func (k *kafkaSaga) expectCancel(request kafkaCommand) kafkaCommand {
	k.t.Helper()
	cancel := k.expect(request.service + " cancel " + request.OrderID)
	require.Equal(k.t, request.CommandID, cancel.Cancels)
	return cancel
}

func (k *kafkaSaga) reply(c kafkaCommand, status string) {
	k.t.Helper()
	k.publish(c.service+".replies", fmt.Sprintf(`{"commandId": %q, "type": %q, "status": %q}`, c.CommandID, c.Type, status))
}

func (k *kafkaSaga) publish(topic, value string) {
	k.t.Helper()
	require.NoError(k.t, k.kafka.ProduceSync(testkit.Context(k.t), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
}

func (k *kafkaSaga) awaitAnswer(status int) {
	k.t.Helper()
	k.until(func() (bool, string) {
		_, answered := k.answers.Load(status)
		return answered, fmt.Sprint("the console has not answered ", status)
	})
}

func (k *kafkaSaga) awaitState(order, state string) {
	k.t.Helper()
	k.awaitRows(1, "ebb.sagas WHERE aggregate_id = $1 AND state = $2", order, state)
}

func (k *kafkaSaga) awaitPending(order, destination, direction string) {
	k.t.Helper()
	k.awaitRows(1, `ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id
		WHERE s.aggregate_id = $1 AND t.destination = $2 AND t.direction = $3 AND t.state = 'RESOLVING'`, order, destination, direction)
}
