package examples

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers"
)

// maxExpiredLeases is the number of leases that may expire in a row before Ebb parks a step.
const maxExpiredLeases = 5

const paymentsFile = `destination: payments
on: OrderCreated
after: ledger
handler: go
timeout: 1s
find: { consistency_delay: 1s }
retry: { base: 100ms, max: 250ms }
breaker: { after: 1000 }
redact: { body: [$.token] }
`

// TestMain runs the test binary as the payments handler if PAYMENTS_DSN is set.
func TestMain(m *testing.M) {
	dsn := os.Getenv("PAYMENTS_DSN")
	if dsn == "" {
		os.Exit(runTests(m))
	}
	db, err := pgxpool.New(context.Background(), dsn)
	if err == nil {
		client := consumers.NewClient(consumers.Config{})
		consumers.Add(client, "payments", payments{db})
		err = client.Run(context.Background())
	}
	panic(err)
}

type order struct {
	OrderID     int64
	CustomerID  string
	TotalAmount json.Number
}

type charge struct {
	ID    int64  `json:"id"`
	Token string `json:"token"`
}

// captured has an ID that float64 cannot represent.
var captured = charge{ID: 1<<53 + 1, Token: "tok-secret"}

// payments does not deduplicate, so a repeated call shows up as a second row. The customer ID
// selects a failure.
type payments struct{ db *pgxpool.Pool }

func (p payments) record(call consumers.Call[order], kind string) error {
	_, err := p.db.Exec(context.Background(), "INSERT INTO payments (key, customer, entry) VALUES ($1, $2, $3)",
		call.IdempotencyKey, call.Input.CustomerID, kind+" "+call.Input.TotalAmount.String())
	return err
}

func (p payments) Do(_ context.Context, call consumers.Call[order]) (charge, error) {
	switch call.Input.CustomerID {
	case "declined":
		return charge{}, consumers.Reject(errors.New("card declined"))
	case "poison":
		die()
	case "overdue": // ignores its context until the test releases the lock
		_, _ = p.db.Exec(context.Background(), "SELECT pg_advisory_xact_lock(1)")
	case "lost": // the first attempt has no effect
		if _, err := p.db.Exec(context.Background(), "CREATE TABLE lost_once ()"); err == nil {
			return charge{}, errors.New("connection reset")
		}
	}
	err := p.record(call, "charge")
	switch call.Input.CustomerID {
	case "killed":
		die()
	case "panics":
		panic("after the charge")
	}
	return captured, err
}

// die kills the process.
func die() {
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {}
}

func (p payments) Undo(_ context.Context, call consumers.Call[order], c charge) error {
	if c != captured || call.Input.CustomerID == "nonrefundable" {
		return consumers.Reject(errors.New("cannot refund"))
	}
	want := consumers.Event{
		ID: call.Event.ID, Type: "OrderCreated", AggregateType: "order", AggregateID: fmt.Sprint(call.Input.OrderID),
		CreatedAt: call.Event.CreatedAt,
	}
	if call.Event != want || call.Event.CreatedAt.IsZero() || call.UndoReason.Cause != consumers.CauseCanceled {
		return consumers.Reject(fmt.Errorf("unexpected call: %+v", call))
	}
	return p.record(call, "refund")
}

func (p payments) Find(ctx context.Context, call consumers.Call[order]) (charge, error) {
	tag, err := p.db.Exec(ctx, "SELECT FROM payments WHERE key = $1", call.IdempotencyKey)
	if err == nil && tag.RowsAffected() == 0 {
		return charge{}, consumers.ErrNotFound
	}
	return captured, err
}

func TestHandler_EndToEnd(t *testing.T) {
	t.Parallel()
	p := startPipeline(t)
	const charged, refunded = "charge 99.90", "charge 99.90, refund 99.90"
	const entries = "SELECT coalesce(string_agg(entry, ', ' ORDER BY entry), '') FROM payments WHERE customer = $1"
	ids := map[string]string{}
	expect := func(customer, status, want string) {
		t.Helper()
		p.awaitIn(p.orders, status, "SELECT status FROM orders.orders WHERE id::text = $1", ids[customer])
		require.Equal(t, want, p.query(entries, customer), customer)
	}
	create := func(customer, currency string) {
		p.post("", fmt.Sprintf(`{"customerId":%q,"totalAmount":99.90,"currency":%q,"shippingType":"domestic"}`, customer, currency))
		var id string
		require.NoError(t, p.orders.QueryRow(t.Context(), "SELECT max(id)::text FROM orders.orders").Scan(&id))
		ids[customer] = id
	}
	cancel := func(customer string) { p.post("/"+ids[customer]+"/cancel", `{"reason":"test"}`) }

	require.Contains(t, p.ebb("status"), "no process serves the Go handler payments")
	p.serve(filepath.Join(p.bin, "ledger"))
	first := p.serve(os.Args[0])
	for _, customer := range []string{"ada", "declined", "panics", "nonrefundable"} {
		create(customer, "USD")
	}
	create("foreign", "GBP")
	expect("ada", "CONFIRMED", charged)
	expect("declined", "REJECTED", "")
	expect("foreign", "REJECTED", "") // rejected by the ledger
	expect("panics", "CONFIRMED", charged)
	expect("nonrefundable", "CONFIRMED", charged)
	require.NotRegexp(t, "[Nn]o process serves", p.ebb("status"))

	cancel("ada")
	expect("ada", "CANCELED", refunded)
	require.Equal(t, "true", p.query(`SELECT (canceled_at > (SELECT max(at) FROM payments WHERE customer = 'ada'))::text
		FROM accounting.entries WHERE document = $1`, "order-"+ids["ada"]), "steps are undone in reverse order")
	cancel("nonrefundable")
	p.await("payments undo", "SELECT destination || ' ' || direction FROM ebb.steps WHERE state = 'PARKED'")

	create("killed", "USD")
	p.await(charged, entries, "killed")
	require.EqualError(t, first.Wait(), "signal: killed")
	p.serve(os.Args[0])
	p.serve(os.Args[0])
	expect("killed", "CONFIRMED", charged)
	cancel("killed")
	expect("killed", "CANCELED", refunded)

	// "lost" starts later and is retried after "not found", so "overdue" would have been retried
	// too.
	p.query("SELECT pg_advisory_lock(1)::text")
	create("overdue", "USD")
	const step = " FROM ebb.steps t JOIN ebb.sagas s ON s.id = saga_id WHERE aggregate_id = $1 AND destination = 'payments'"
	p.await("true", "SELECT (t.doubt <> '')::text"+step, ids["overdue"])
	cancel("overdue")
	create("lost", "USD")
	expect("lost", "CONFIRMED", charged)
	require.Equal(t, "true", p.query("SELECT (t.doubt <> '')::text"+step, ids["overdue"]))
	p.query("SELECT pg_advisory_unlock(1)::text")
	expect("overdue", "CANCELED", refunded)

	require.Equal(t, "0", p.query("SELECT (count(*) - count(DISTINCT key))::text FROM payments"), "Undo has its own key")
	shown := p.ebb("saga", "show", ids["ada"], "--json")
	require.Contains(t, shown, "payments")
	require.NotContains(t, shown, captured.Token)
}

func TestHandler_WaitsWhileItsFileIsMiswired(t *testing.T) {
	t.Parallel()
	p := startPipeline(t)
	p.serve(filepath.Join(p.bin, "ledger"))
	p.serve(os.Args[0])
	setAmountKey := func(key string) {
		input := fmt.Sprintf(`input: { orderId: 1, customerId: ada, %s: "{{ event.totalAmount }}" }`, key)
		require.NoError(t, os.WriteFile(filepath.Join(p.cmd.Dir, "consumers", "payments.yaml"), []byte(paymentsFile+input), 0o600))
	}

	setAmountKey("totalAmont")
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		require.Regexp(c, `(?s)input\.totalAmont.*"TotalAmount"`, p.ebb("status"))
		require.Regexp(c, `(?s)\nledger +\d+ +order +Up .*\npayments +\d+ +order +Down `, p.ebb("destination", "list"))
	}, limit/3, time.Second)
	p.post("", `{"customerId":"ada","totalAmount":99.90,"currency":"USD","shippingType":"domestic"}`)
	p.await("SUCCEEDED", "SELECT state FROM ebb.steps WHERE destination = 'ledger'")

	setAmountKey("totalAmount")
	p.awaitIn(p.orders, "CONFIRMED", "SELECT status FROM orders.orders")
	require.Equal(t, "charge 99.90", p.query("SELECT string_agg(entry, ', ') FROM payments"))
}

func TestHandler_ParksEventThatKillsItsProcess(t *testing.T) {
	t.Parallel()
	p := startPipeline(t)
	const entries = "SELECT count(*)::text FROM payments WHERE customer = $1"
	const poisonStep = " WHERE destination = 'payments' AND saga_id IN (SELECT id FROM ebb.sagas WHERE aggregate_id = '1')"
	create := func(customer string) {
		p.post("", fmt.Sprintf(`{"customerId":%q,"totalAmount":99.90,"currency":"USD","shippingType":"domestic"}`, customer))
	}
	p.serve(filepath.Join(p.bin, "ledger"))
	create("poison")
	require.EqualError(t, p.serve(os.Args[0]).Wait(), "signal: killed")

	// The next process dies of the retry.
	create("ada")
	require.EqualError(t, p.serve(os.Args[0]).Wait(), "signal: killed")

	// Skip to the last death, because each one takes a lease.
	require.Equal(t, "1", p.query("SELECT expired_leases::text FROM ebb.steps"+poisonStep))
	_, err := p.db.Exec(t.Context(), "UPDATE ebb.steps SET expired_leases = $1"+poisonStep, maxExpiredLeases-1)
	require.NoError(t, err)
	p.serve(os.Args[0])
	p.await("PARKED", "SELECT state FROM ebb.steps"+poisonStep)
	require.Contains(t, p.ebb("status"), "Ebb crashed or froze 5 times")

	p.awaitIn(p.orders, "CONFIRMED", "SELECT status FROM orders.orders WHERE customer_id = 'ada'")
	require.Equal(t, "1", p.query(entries, "ada"))
	require.Equal(t, "0", p.query(entries, "poison"))
}

// pipeline is a running `ebb up`.
type pipeline struct {
	*script
	addr struct {
		DSN, HTTP string
		Variables map[string]string
	}
	db     *pgx.Conn // Ebb's database
	orders *pgx.Conn // the sample's
}

func startPipeline(t *testing.T) *pipeline {
	const encryptKey = "EBB_ENCRYPTION_KEY=MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	dir := exampleDir(t)
	require.NoError(t, os.CopyFS(filepath.Join(dir, "consumers"), os.DirFS("ledger")))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "consumers", "payments.yaml"), []byte(paymentsFile), 0o600))
	p := &pipeline{script: start(t, dir, encryptKey+` ebb up --no-simulator --http 127.0.0.1:0 &
		until [ -f .ebb/run.json ]; do kill -0 $!; sleep 0.1; done
		echo ready; read -r; kill $!; wait`)}
	p.until("ready")
	t.Cleanup(p.finish)
	text, err := os.ReadFile(filepath.Join(dir, ".ebb", "run.json"))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &p.addr))
	p.cmd.Env = append(p.cmd.Env, encryptKey, "DATABASE_URL="+p.addr.DSN, "PAYMENTS_DSN="+p.addr.DSN)
	p.db, err = pgx.Connect(t.Context(), p.addr.DSN)
	require.NoError(t, err)
	t.Cleanup(func() { _ = p.db.Close(context.Background()) })
	p.orders, err = pgx.Connect(t.Context(), p.addr.Variables["SAMPLE_DSN"])
	require.NoError(t, err)
	t.Cleanup(func() { _ = p.orders.Close(context.Background()) })
	_, err = p.db.Exec(t.Context(), "CREATE TABLE payments (key text, customer text, entry text, at timestamptz DEFAULT now())")
	require.NoError(t, err)
	return p
}

// serve starts a handler program, which is killed when the test finishes.
func (p *pipeline) serve(program string) *exec.Cmd {
	cmd := exec.CommandContext(p.t.Context(), program)
	cmd.Env = p.cmd.Env
	cmd.Stderr = p.t.Output()
	require.NoError(p.t, cmd.Start())
	p.t.Cleanup(func() { _ = cmd.Wait() })
	return cmd
}

// ebb returns the output of a command, regardless of its exit status.
func (p *pipeline) ebb(args ...string) string {
	cmd := exec.CommandContext(p.t.Context(), filepath.Join(p.bin, "ebb"), args...)
	cmd.Env = p.cmd.Env
	out, _ := cmd.CombinedOutput()
	return string(out)
}

func (p *pipeline) post(path, body string) {
	p.t.Helper()
	req, err := http.NewRequestWithContext(p.t.Context(), http.MethodPost, p.addr.HTTP+"/api/orders"+path, strings.NewReader(body))
	require.NoError(p.t, err)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", fmt.Sprint(time.Now().UnixNano()))
	require.EventuallyWithT(p.t, func(c *assert.CollectT) { // the service responds with 503 while it starts
		req.Body = io.NopCloser(strings.NewReader(body))
		resp, err := http.DefaultClient.Do(req)
		require.NoError(c, err)
		defer resp.Body.Close()
		require.Less(c, resp.StatusCode, 300)
	}, limit/3, 50*time.Millisecond)
}

func (p *pipeline) query(sql string, args ...any) (value string) {
	p.t.Helper()
	require.NoError(p.t, p.db.QueryRow(p.t.Context(), sql, args...).Scan(&value))
	return value
}

func (p *pipeline) await(want, sql string, args ...any) {
	p.t.Helper()
	p.awaitIn(p.db, want, sql, args...)
}

func (p *pipeline) awaitIn(db *pgx.Conn, want, sql string, args ...any) {
	p.t.Helper()
	require.EventuallyWithT(p.t, func(c *assert.CollectT) {
		var got string
		require.NoError(c, db.QueryRow(p.t.Context(), sql, args...).Scan(&got))
		require.Equal(c, want, got)
	}, limit/3, 50*time.Millisecond)
}
