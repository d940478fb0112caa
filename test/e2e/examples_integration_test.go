package e2e

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/test/doctest"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/testkit"
)

// These tests run the parts of examples that a flow cannot express, against `ebb up`.

const (
	exampleToken  = "0123456789abcdef0123456789abcdef"
	exampleOutbox = `CREATE TABLE public.outbox (id bigserial PRIMARY KEY, aggregate_id text NOT NULL, event_type text NOT NULL,
		payload jsonb NOT NULL, created_at timestamptz NOT NULL DEFAULT clock_timestamp())`
	// psqlInEbb runs psql in the database of `ebb up`.
	psqlInEbb = `psql -qAt "$(grep -m1 -o 'postgres:[^"]*' .ebb/run.json)"`
	// tableIsRead is the part of `ebb status` that shows a running stream.
	tableIsRead = "…\n…outbox, read by …\n…"
)

func writeIn(t *testing.T, sh *doctest.Shell, name, text string) {
	t.Helper()
	path := filepath.Join(sh.Dir, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o750))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

// startWithToken starts Ebb with one user, whose token is exampleToken, and exports CONSOLE.
func startWithToken(t *testing.T, sh *doctest.Shell, permissions string) {
	t.Helper()
	users := fmt.Sprintf("users: [{name: shop, %s, token_sha256: %x}]", permissions, sha256.Sum256([]byte(exampleToken)))
	writeIn(t, sh, "users.yaml", users)
	sh.Start("ebb up --users users.yaml")
	sh.Await("ebb status", tableIsRead)
	sh.Run(`export CONSOLE=http://$EBB_HTTP`)
}

// respondAsCheckout answers the calls of examples/checkout. The card's token decides the payment.
func respondAsCheckout(r fakeapi.Request) fakeapi.Response {
	switch {
	case r.Target == "/reservations":
		return respondWith(http.StatusOK, `{"id":"res_1","status":"reserved"}`)
	case strings.HasSuffix(r.Target, "/release"):
		return respondWith(http.StatusOK, `{"status":"released"}`)
	case r.Target == "/labels":
		return respondWith(http.StatusOK, `{"id":"label_1","status":"purchased"}`)
	case strings.Contains(r.Body, "tok_declined"):
		return respondWith(http.StatusPaymentRequired, `{"error":"card_declined"}`)
	case strings.Contains(r.Body, "tok_3ds"), r.Target == "/payments/pay_2":
		return respondWith(http.StatusOK, `{"id":"pay_2","status":"requires_action","redirectUrl":"https://bank.example/2"}`)
	}
	return respondWith(http.StatusOK, `{"id":"pay_1","status":"authorized"}`)
}

func TestExample_AnswerSynchronously(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql", "python3")
	api := startFakeAPI(t, respondAsCheckout)
	sh := newExampleReader(t, "answer-synchronously")
	sh.Env = append(sh.Env, "STOCK_URL="+api.url, "PAYMENTS_URL="+api.url, "SHIPPING_URL="+api.url, "SHOP_URL="+api.url,
		"SHOP_WEBHOOK_SECRET=whsec_c2VjcmV0", "OUTCOMES_TOKEN="+exampleToken)
	startWithToken(t, sh, "role: outcomes, sources: [order]")

	// pay returns the first page other than the one that asks again.
	pay := func(order, card string) string {
		id := sh.Output(fmt.Sprintf(psqlInEbb+` <<'SQL'
INSERT INTO shop.outbox (order_id, event_type, payload) VALUES ('%s', 'order.placed', '{"orderId": "%[1]s", "attemptId": "%s",
"cardToken": "%[2]s", "skus": ["mug"], "total": 1250, "currency": "EUR", "country": "DE"}') RETURNING id
SQL`, order, card))
		const script = `python3 -c 'import checkout
while (page := checkout.next_page("%s", "%s")) == "/processing": pass
print(page, end="")' 2>/dev/null`
		return sh.Output(fmt.Sprintf(script, order, strings.TrimSpace(id)))
	}
	require.Equal(t, "/try-again", pay("eu/1", "tok_declined"))
	require.Equal(t, "/thank-you", pay("eu/1", "tok_valid"))
	require.Equal(t, "https://bank.example/2", pay("eu/2", "tok_3ds"))

	refused := sh.Output(`OUTCOMES_TOKEN=wrong python3 -c 'import checkout; print(checkout.next_page("eu/1", "1"))' 2>/dev/null`)
	require.Equal(t, "/processing\n", refused, "an error says nothing about the payment")
}

func TestExample_ForwardWebhooks(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql", "python3")
	var isPaid atomic.Bool
	respond := make(chan struct{})
	api := startFakeAPI(t, func(r fakeapi.Request) fakeapi.Response {
		if r.Method == http.MethodGet && isPaid.Load() {
			return respondWith(http.StatusOK, `{"id":"pay_1","status":"authorized"}`)
		}
		return fakeapi.Response{Body: `{"id":"pay_1","status":"open"}`, Hold: respond}
	})
	sh := newExampleReader(t, "forward-webhooks")
	server := startEmptyServer(t)
	server.Exec("ebb", exampleOutbox)
	sh.Env = append(sh.Env, "PAYMENTS_URL="+api.url, "SHOP_DSN="+server.DSN(), "SITE=eu", "CALLBACK_TOKEN="+exampleToken)
	// Only a webhook can then cause a poll.
	sh.Run(`sed 's/^retry: .*/retry: { base: 1h, max: 1h }\ntimeout: 5m/' consumers/payments.yaml >edited && mv edited consumers/payments.yaml`)
	startWithToken(t, sh, "role: callback, destinations: [payments]")
	forward := func(payment string) string {
		return `python3 -c 'import webhooks; print(webhooks.forward(` + payment + `))' 2>/dev/null`
	}
	const own = `{"id": "pay_1", "metadata": {"site": "eu"}}`

	server.Exec("ebb", `INSERT INTO outbox (aggregate_id, event_type, payload)
		VALUES ('1001', 'order.placed', '{"site": "eu", "total": 1250, "currency": "EUR"}')`)
	testkit.Eventually(t, func() (bool, string) { return len(api.Calls("", "")) > 0, "no payment" })
	require.Contains(t, api.Calls("", "")[0].Body, `"metadata":{"site":"eu"}`)
	require.Equal(t, "503\n", sh.Output(forward(own)), "the webhook has overtaken the response")
	require.Equal(t, "200\n", sh.Output(forward(`{"id": "pay_9", "metadata": {"site": "us"}}`)))
	require.Equal(t, "200\n", sh.Output(forward(`{"id": "pay_8", "metadata": None}`)))

	isPaid.Store(true)
	close(respond)
	sh.Await(forward(own), "200")
	sh.Await("ebb saga list --json", `…"COMPLETED"…`)
	polled := api.targets("", "")
	require.Equal(t, []string{"POST /payments", "GET /payments/pay_1"}, polled)

	require.Equal(t, "200\n", sh.Output(forward(own)), "a repeated webhook")
	testkit.Eventually(t, func() (bool, string) { return len(api.Calls("", "")) > len(polled), "no further poll" })
	require.Equal(t, append(polled, "GET /payments/pay_1"), api.targets("", ""))
}

// mysqlRecord returns a record like those of Debezium 3.7's MySQL connector, with the example's configuration.
func mysqlRecord(id, key, eventType, payload string, createdAt time.Time) *kgo.Record {
	return &kgo.Record{Topic: "shop.orders", Key: []byte(key), Value: []byte(payload), Headers: []kgo.RecordHeader{
		{Key: "__debezium.context.connectorName", Value: []byte("mysql")},
		{Key: "id", Value: []byte(id + "-04de-11f2-ae5c-02fc00000001")},
		{Key: "eventType", Value: []byte(eventType)},
		{Key: "createdAt", Value: []byte(createdAt.UTC().Format("2006-01-02T15:04:05.000000Z"))},
	}}
}

func TestExample_MySQL(t *testing.T) {
	t.Parallel()
	api := startFakeAPI(t, func(fakeapi.Request) fakeapi.Response { return respondWith(http.StatusOK, "{}") })
	sh := newReader(t)
	sh.Run("ebb init .")
	sh.Start("ebb up")
	sh.Await("ebb saga list", "")
	running, err := runfile.Read(runfile.Path(filepath.Join(sh.Dir, ".ebb")))
	require.NoError(t, err)
	kafka, err := kgo.NewClient(kgo.SeedBrokers(running.Brokers...))
	require.NoError(t, err)
	defer kafka.Close()
	_, err = kadm.NewClient(kafka).CreateTopic(t.Context(), 1, 1, nil, "shop.orders")
	require.NoError(t, err)
	writeIn(t, sh, "sources/order.yaml", readExampleFile(t, "mysql", "sources/order.yaml"))
	writeIn(t, sh, "consumers/payments.yaml", paymentsFile(api.url))
	sh.Run("ebb apply")

	placed := mysqlRecord("08bf95d2", "1002", "order.placed", `{"attemptId": "1002/1", "total": 12345678901234567.90}`, time.Now())
	redelivered := *placed
	fromSnapshot := mysqlRecord("07000000", "7", "order.placed", `{"attemptId": "7/1", "total": 1}`, time.Now().Add(-14*time.Hour))
	require.NoError(t, kafka.ProduceSync(t.Context(), fromSnapshot, placed, &redelivered).FirstErr())
	sh.Await("ebb saga list --json", `…"COMPLETED"…`)
	canceled := mysqlRecord("08c9e43f", "1002", "order.canceled", `{"attemptId": "1002/1"}`, time.Now())
	require.NoError(t, kafka.ProduceSync(t.Context(), canceled).FirstErr())
	sh.Await("ebb saga list --json", `…"COMPENSATED"…`)

	require.Equal(t, []string{"POST /payments", "POST /refunds"}, api.targets("", ""))
	require.Equal(t, `{"amount":12345678901234567.90}`, api.Calls("1002", "")[0].Body)
	require.Contains(t, sh.Output("ebb dlq list --json"), "doubtful_event")
	require.Contains(t, sh.Output("ebb source show order"), "08c9e43f-04de-11f2-ae5c-02fc00000001")
}

// paymentsFile returns a destination that charges on order.placed.
func paymentsFile(baseURL string) string {
	return fmt.Sprintf(`destination: payments
on: order.placed
base_url: %q
idempotent: true
request: { url: /payments, body: { amount: "{{ event.total }}" } }
result: &ok [{ succeeded: status == 200 }]
undo: { method: POST, url: /refunds, result: *ok }
`, baseURL)
}

// shopSite is a service's database and the APIs that its installation calls.
type shopSite struct {
	db                 *databaseServer
	payments, outcomes *fakeAPI
}

// startShopSite starts a site whose payment API is down for the order "open".
func startShopSite(t *testing.T) shopSite {
	t.Helper()
	respond := func(r fakeapi.Request) fakeapi.Response {
		if r.Aggregate == "open" {
			return respondWith(http.StatusServiceUnavailable, "{}")
		}
		return respondWith(http.StatusOK, "{}")
	}
	return shopSite{db: startEmptyServer(t), payments: startFakeAPI(t, respond), outcomes: startFakeAPI(t, respond)}
}

// place writes an order, with an event of the given ID.
func (s shopSite) place(eventID int, order string) {
	s.db.exec(`WITH o AS (INSERT INTO orders VALUES ($2) RETURNING id)
		INSERT INTO outbox SELECT $1, id, 'order.placed', '{"total": 5}' FROM o`, eventID, order)
}

func (s shopSite) awaitOutcomes(t *testing.T, n int) {
	t.Helper()
	testkit.Eventually(t, func() (bool, string) { return len(s.outcomes.Calls("", "")) >= n, "too few outcomes" })
}

// startProduction runs Ebb for a site, in a project that is a Git repository.
func startProduction(t *testing.T, site shopSite) *doctest.Shell {
	t.Helper()
	site.db.Exec("ebb", "CREATE TABLE orders (id text PRIMARY KEY)", exampleOutbox)
	sh := newReader(t)
	sh.Run("ebb init .")
	writeIn(t, sh, "sources/order.yaml", readExampleFile(t, "copy-to-staging", "sources/order.yaml"))
	// Otherwise, the order "open" would park and report an outcome on a slow machine.
	const keepRetrying = "retry: { max_attempts: 100 }\n"
	writeIn(t, sh, "consumers/payments.yaml", readExampleFile(t, "copy-to-staging", "consumers/payments.yaml")+keepRetrying)
	writeIn(t, sh, "secrets/sources.env", fmt.Sprintf("SHOP_DSN='%s'\nSHOP_URL=%s\n", site.db.DSN(), site.outcomes.url))
	writeIn(t, sh, "secrets/destinations.env", "PAYMENTS_URL="+site.payments.url+"\n")
	sh.Start("set -a && . secrets/sources.env && . secrets/destinations.env && ebb up")
	sh.Await("ebb status", tableIsRead)
	sh.Run("git init --quiet && git add . && git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm files")
	require.NotRegexp(t, `(?m)^(secrets/\w|\.env|\.ebb/)`, sh.Output("git ls-files -- ':!*/.gitkeep'"))
	return sh
}

func TestExample_CopyToStaging(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "pg_dump", "pg_restore", "psql", "git")
	production := startShopSite(t)
	project := startProduction(t, production)
	production.place(1, "paid")
	production.awaitOutcomes(t, 1)
	production.place(2, "open")

	staging := startShopSite(t)
	sh := newExampleReader(t, "copy-to-staging")
	sh.Env = append(sh.Env, "PRODUCTION_DSN="+production.db.DSN(), "STAGING_DSN="+staging.db.DSN(), "REPOSITORY="+project.Dir)
	sh.Replace = []string{
		"postgres://app@staging-db/shop", "'" + staging.db.DSN() + "'",
		"https://staging.shop.example", staging.outcomes.url, "https://sandbox.payments.example", staging.payments.url,
	}
	sh.Follow(filepath.Join(sh.Dir, "README.md"))
	require.Equal(t, "open\npaid\n", sh.Output(`psql "$STAGING_DSN" -Atc 'SELECT id FROM orders ORDER BY id'`))

	staging.db.exec(`INSERT INTO outbox VALUES (3, 'paid', 'order.canceled', '{}')`)
	staging.place(4, "new")
	production.place(4, "new")
	staging.awaitOutcomes(t, 1)
	production.awaitOutcomes(t, 2)
	sh.Await("ebb dlq list --json", "…unmatched_cancel…")

	require.Equal(t, []string{"POST /payments"}, staging.payments.targets("", ""), "only the new order")
	require.Equal(t, []string{"POST /payments"}, production.payments.targets("paid", ""))
	require.Equal(t, []string{"POST /payments"}, production.payments.targets("new", ""))
	require.NotEqual(t, production.payments.Calls("new", "")[0].Key, staging.payments.Calls("new", "")[0].Key)
	require.Len(t, production.outcomes.Calls("", ""), 2)
}
