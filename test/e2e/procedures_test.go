package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// liveShop is a shop that changes its files while orders are open. They are variants of those in examples/move-a-call.
type liveShop struct {
	*harness.Installation
	t                     *testing.T
	cluster               *testkit.Cluster
	sources, destinations string // directories
	// ledger holds each order's requests, such as "old /charges".
	ledger fakeapi.Ledger
	// oldIsClosed makes the provider "old" refuse its credentials.
	oldIsClosed atomic.Bool
	// finished is the number of sagas that have been awaited.
	finished int
}

func newLiveShop(t *testing.T) *liveShop {
	t.Helper()
	testkit.Slow(t)
	t.Parallel()
	s := &liveShop{t: t, sources: t.TempDir(), destinations: t.TempDir()}
	s.cluster = testkit.StartCluster(t, testkit.Databases{"shop": nil, "ebb": nil})
	s.cluster.Exec("shop", exampleOutbox)
	var results fakeapi.Results
	process := results.Idempotent(func(r fakeapi.Request) fakeapi.Response {
		s.ledger.Add(r.Aggregate, r.Destination+" "+r.Path)
		return fakeapi.JSON(200, fmt.Sprintf(`{"id": "ch_%s"}`, r.Destination))
	})
	api := startFakeAPI(t, func(r fakeapi.Request) fakeapi.Response {
		if s.oldIsClosed.Load() && strings.HasPrefix(r.Destination, "old") {
			return fakeapi.JSON(401, "{}")
		}
		return process(r)
	})
	s.Installation = harness.NewInstallation(t, harness.StartKafka(t)...).With(
		"EBB_DSN="+s.cluster.DSN("ebb"), "SHOP_DSN="+s.cluster.DSN("shop"), "PAYMENTS_URL="+api.url, "EBB_ALLOW_PRIVATE=1",
		"EBB_SOURCES="+s.sources, "EBB_DESTINATIONS="+s.destinations)
	s.Run(0, "admin", "migrate", "--partitions", "1")
	s.saveSource()
	return s
}

// exampleFile returns a file of the example, after replacing pairs of texts in it.
func (s *liveShop) exampleFile(path string, replacements ...string) string {
	s.t.Helper()
	content, err := os.ReadFile(filepath.Join(examplesDir, "move-a-call", path))
	require.NoError(s.t, err)
	for i := 0; i < len(replacements); i += 2 {
		require.Contains(s.t, string(content), replacements[i])
	}
	return strings.NewReplacer(replacements...).Replace(string(content))
}

// saveSource saves the example's source file, after replacing pairs of texts in it.
func (s *liveShop) saveSource(replacements ...string) {
	s.t.Helper()
	const outbox = `{ table: public.outbox, database: "${env:SHOP_DSN}" }` + "\nfields: { key: aggregate_id, type: event_type }"
	replacements = append(replacements, "{ table: shop.outbox }", outbox)
	save(s.t, s.sources, "order", s.exampleFile("sources/order.yaml", replacements...))
}

// saveAs saves one of the example's destination files under a name, after replacing pairs of texts in it.
func (s *liveShop) saveAs(name, original string, replacements ...string) {
	s.t.Helper()
	replacements = append(replacements, "destination: "+original, "destination: "+name)
	save(s.t, s.destinations, name, s.exampleFile("consumers/"+original+".yaml", replacements...))
}

func (s *liveShop) apply() {
	s.t.Helper()
	s.Run(0, "apply", "--partitions", "1")
}

// open applies the first files, and starts the services.
func (s *liveShop) open() {
	s.t.Helper()
	s.apply()
	s.LaunchServices("relay", "consumer", "compensator", "monitor").AwaitReady()
}

func (s *liveShop) write(order, eventType string) {
	s.t.Helper()
	s.cluster.Exec("shop", fmt.Sprintf(`INSERT INTO outbox (aggregate_id, event_type, payload)
		VALUES ('%s', '%s', '{"total": 50, "returnId": "r-1", "amount": 5}')`, order, eventType))
}

// play writes an event, and waits until its saga has finished.
func (s *liveShop) play(order, eventType string) {
	s.t.Helper()
	s.write(order, eventType)
	s.awaitNextSaga()
}

func (s *liveShop) awaitNextSaga() {
	s.t.Helper()
	s.finished++
	s.AwaitCLI(func(out string, code int) bool {
		return code == 0 && strings.Count(out, "\n") == s.finished
	}, "saga", "list", "--state", "FINISHED", "--json")
}

// cancel writes a cancel event, which has no saga of its own, and waits until the order is undone.
func (s *liveShop) cancel(order, eventType string) {
	s.t.Helper()
	s.write(order, eventType)
	s.AwaitCLI(func(out string, code int) bool { return code == 0 && out != "" }, "saga", "list", order, "--status", "undone", "--json")
}

func (s *liveShop) requireRequests(order string, want ...string) {
	s.t.Helper()
	require.Equal(s.t, want, s.ledger.Effects(order), "order %s", order)
}

// eitherCharge is the expression with which the example's refund finds the charge.
const eitherCharge = "has(from.prepay) ? from.prepay.id : from.postpay.id"

// This follows "Switch to another account or provider" in docs/guides/changes.md to its end. The names have
// hyphens, like those of the ready-made destinations.
func TestProviderSwitch_RefundsALateReturn(t *testing.T) {
	s := newLiveShop(t)
	saveCharge := func(provider, when string) {
		s.saveAs(provider+"-charge", "prepay", "when: true", "when: "+when, "${env:PAYMENTS_URL}", "${env:PAYMENTS_URL}/"+provider)
	}
	saveRefund := func(provider, when string) {
		s.saveAs(provider+"-refund", "refund", "on_rejected:", "when: "+when+"\non_rejected:",
			eitherCharge, "from['"+provider+"-charge'].id", "${env:PAYMENTS_URL}", "${env:PAYMENTS_URL}/"+provider)
	}
	saveCharge("old", "true")
	saveRefund("old", "true")
	s.open()
	s.play("late", "order.placed")
	s.play("too-late", "order.placed")

	saveCharge("new", `'!has(from["old-charge"])'`)
	require.Contains(t, s.Run(harness.ExitUsage, "check", s.sources, s.destinations), "has(from.`old-charge`)")
	saveCharge("new", "'!has(from.`old-charge`)'")
	saveRefund("new", "has(from.`new-charge`)")
	saveRefund("old", "has(from.`old-charge`)")
	s.apply()
	saveCharge("old", fmt.Sprintf("timestamp(meta.createdAt) < timestamp(%q)", time.Now().UTC().Format(time.RFC3339)))
	s.apply()

	s.play("new", "order.placed")
	s.play("new", "item.returned")
	s.play("late", "item.returned")
	s.requireRequests("new", "new-charge /new/charges", "new-refund /new/charges/ch_new-charge/refunds")
	s.requireRequests("late", "old-charge /old/charges", "old-refund /old/charges/ch_old-charge/refunds")

	s.oldIsClosed.Store(true)
	s.write("too-late", "item.returned")
	s.AwaitCLI(func(out string, code int) bool { return code != 0 && strings.Contains(out, "old-refund") }, "status")
	s.play("newer", "order.placed")
	s.requireRequests("newer", "new-charge /new/charges")
	s.requireRequests("too-late", "old-charge /old/charges")
}

// This follows examples/move-a-call to its end, first to charge later and then to charge earlier.
func TestMoveExample_ChargesABackOrderOnce(t *testing.T) {
	s := newLiveShop(t)
	s.saveAs("prepay", "prepay")
	s.saveAs("refund", "refund", eitherCharge, "from.prepay.id")
	s.open()
	s.play("prepaid", "order.placed")

	s.saveAs("postpay", "postpay")
	s.saveAs("refund", "refund")
	s.apply()
	s.saveAs("prepay", "prepay", "when: true", "when: false")
	s.apply()
	s.play("unpaid", "order.placed")
	s.play("prepaid", "order.shipped")
	s.play("prepaid", "item.returned")
	s.requireRequests("prepaid", "prepay /charges", "refund /charges/ch_prepay/refunds")

	s.saveAs("prepay", "prepay")
	s.apply()
	s.play("unpaid", "order.shipped")
	s.play("unpaid", "item.returned")
	s.requireRequests("unpaid", "postpay /charges", "refund /charges/ch_postpay/refunds")
}

// This follows "Skipped" in docs/guides/troubleshoot.md.
func TestWrongCondition_ListsTheSkippedCalls(t *testing.T) {
	s := newLiveShop(t)
	s.saveAs("prepay", "prepay", "when: true", "when: event.total > 100")
	s.open()
	s.play("skipped", "order.placed")
	s.saveAs("prepay", "prepay")
	s.apply()
	s.play("charged", "order.placed")

	plan := s.Run(0, "replay", "prepay", "--since", "1h", "--dry-run")
	require.Contains(t, plan, "ebb saga list --destination prepay --step SKIPPED")
	listed := s.Run(0, "saga", "list", "--destination", "prepay", "--step", "SKIPPED", "--since", "1h", "--json")
	require.Contains(t, listed, `"aggregateId":"skipped"`)
	require.NotContains(t, listed, `"aggregateId":"charged"`)
	s.requireRequests("skipped")
	s.requireRequests("charged", "prepay /charges")
}

// This follows "Rename an event" in docs/reference/source-files.md for a create, a cancel and a follow-up.
func TestRenameAnEvent_KeepsOpenOrders(t *testing.T) {
	s := newLiveShop(t)
	saveDestinations := func(creates, returns string) {
		s.saveAs("prepay", "prepay", "order.placed", creates)
		s.saveAs("refund", "refund", "item.returned", returns, eitherCharge, "from.prepay.id")
	}
	saveDestinations("order.placed", "item.returned")
	s.open()
	for _, order := range []string{"returned", "canceled", "returned-later", "canceled-later"} {
		s.play(order, "order.placed")
	}

	// The service is deployed before the files.
	s.write("early", "order.created")
	s.AwaitCLI(func(out string, _ int) bool { return strings.Contains(out, "order.created") }, "dlq", "list")
	saveDestinations("order.created", "item.returned")
	out, code := s.CLI("apply")
	require.NotZero(t, code, out)
	require.Contains(t, out, "source-files.md#rename-an-event")

	const newRules = "unique_by:\n  order.created: once\n  order.voided: once\n  return.received: $.returnId"
	saveDestinations("[order.placed, order.created]", "[item.returned, return.received]")
	s.saveSource("created_by: order.placed", "created_by: [order.placed, order.created]",
		"canceled_by: order.canceled", "canceled_by: [order.canceled, order.voided]", "unique_by:", newRules)
	s.apply()
	s.Run(0, "dlq", "retry", "--cause", "unmentioned", "--reason", "renamed", "--yes", "--wait")
	s.awaitNextSaga()
	s.play("old-service", "order.placed")
	s.play("new-service", "order.created")
	s.write("new-service", "order.created") // a repeat
	s.play("new-service", "item.returned")
	s.play("returned", "return.received")
	s.cancel("canceled", "order.voided")

	saveDestinations("order.created", "return.received")
	s.saveSource("order.placed", "order.created", "order.canceled", "order.voided", "item.returned", "return.received")
	s.apply()
	s.play("returned-later", "return.received")
	s.cancel("canceled-later", "order.voided")

	for _, order := range []string{"early", "old-service"} {
		s.requireRequests(order, "prepay /charges")
	}
	for _, order := range []string{"new-service", "returned", "returned-later"} {
		s.requireRequests(order, "prepay /charges", "refund /charges/ch_prepay/refunds")
	}
	for _, order := range []string{"canceled", "canceled-later"} {
		s.requireRequests(order, "prepay /charges", "prepay /charges/ch_prepay/refunds")
	}
	s.AwaitCLI(func(_ string, code int) bool { return code == 0 }, "status")
}
