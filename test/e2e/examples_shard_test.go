package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// shardedShop is a service whose outbox several installations read.
type shardedShop struct {
	t       *testing.T
	cluster *testkit.Cluster
	shared  *harness.Installation // the settings of all installations
	ledger  ledger
	isDown  atomic.Bool // whether the API is
	orders  int
}

// shard is one installation.
type shard struct {
	*harness.Installation
	sources, destinations string // directories
	consumer              *harness.Process
}

func startShardedShop(t *testing.T) *shardedShop {
	t.Helper()
	s := &shardedShop{t: t, cluster: testkit.StartCluster(t, testkit.Databases{"shop": nil, "shard1": nil, "shard2": nil})}
	s.cluster.Exec("shop", "CREATE TABLE orders (id text PRIMARY KEY)", exampleOutbox)
	api := startFakeAPI(t, func(r fakeapi.Request) fakeapi.Response {
		if s.isDown.Load() {
			return respondWith(429, "{}")
		}
		return s.ledger.respond(r)
	})
	s.shared = harness.NewInstallation(t, harness.StartKafka(t)...).
		With("SHOP_DSN="+s.cluster.DSN("shop"), "WORLD_URL="+api.url, "FIELD_TOKEN=token", "EBB_ALLOW_PRIVATE=1")
	return s
}

func (s *shardedShop) startShard(name, source, limits string) shard {
	sh := shard{sources: s.t.TempDir(), destinations: s.t.TempDir()}
	sh.Installation = s.shared.With("EBB_NAMESPACE="+name, "EBB_DSN="+s.cluster.DSN(name),
		"EBB_SOURCES="+sh.sources, "EBB_DESTINATIONS="+sh.destinations)
	sh.Run(0, "admin", "migrate", "--partitions", "1")
	s.apply(sh, source, limits)
	sh.consumer = sh.NewService("consumer")
	sh.consumer.Restart()
	sh.LaunchServices("relay", "compensator", "monitor").AwaitReady()
	return sh
}

func (s *shardedShop) apply(sh shard, source, limits string) {
	const charge = "headers: { X-Request-Key: \"{{ key }}\" }\nrequest: { url: /charges }\n"
	save(s.t, sh.sources, "order", source)
	save(s.t, sh.destinations, "charge", destinationFile("charge", "order.placed", charge+undoAt("POST", "/refunds")+limits))
	sh.Run(0, "apply", "--partitions", "1")
}

func (s *shardedShop) requireRefused(sh shard, source, reason string) {
	s.t.Helper()
	save(s.t, sh.sources, "order", source)
	out, code := sh.CLI("apply")
	require.NotZero(s.t, code, out)
	require.Contains(s.t, out, reason)
}

func (s *shardedShop) place(orders int) {
	s.cluster.Exec("shop", fmt.Sprintf(`INSERT INTO orders SELECT generate_series(%[1]d, %[2]d);
		INSERT INTO outbox (aggregate_id, event_type, payload) SELECT generate_series(%[1]d, %[2]d), 'order.placed', '{}'`,
		s.orders+1, s.orders+orders))
	s.orders += orders
}

// awaitEffects waits until the API has had exactly these effects for every order.
func (s *shardedShop) awaitEffects(want ...string) {
	s.t.Helper()
	for order := 1; order <= s.orders; order++ {
		testkit.Eventually(s.t, func() (bool, string) {
			got := s.ledger.Effects(fmt.Sprint(order))
			return slices.EqualFunc(got, want, strings.HasPrefix), fmt.Sprintf("order %d has the effects %q", order, got)
		})
	}
}

func TestExample_ShardAnOutbox(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const example = "shard-an-outbox"
	addColumn := readExampleFile(t, example, "add-column.sql")
	splitOrders := readExampleFile(t, example, "split-orders.sql")
	firstSource := readExampleFile(t, example, "sources/order.yaml")
	secondSource := readExampleFile(t, example, "sources-shard-2/order.yaml")
	limits := regexp.MustCompile(`(?m)^rate_limit: .*\n`).FindString(readExampleFile(t, example, "consumers/payments.yaml"))
	require.NotEmpty(t, limits)

	shop := startShardedShop(t)
	const firstShardLines = "aggregate_value: shard-1\nignore: [shard-2]\n"
	unsharded := strings.NewReplacer(firstShardLines, "", ", aggregate: shard", "").Replace(firstSource)
	first := shop.startShard("shard1", unsharded, "")
	shop.place(2)
	shop.awaitEffects("/charges")

	// An order is placed between any two steps, and stays open.
	shop.isDown.Store(true)
	shop.place(1)
	shop.cluster.Exec("shop", addColumn)
	shop.requireRefused(first, secondSource, "rows that it now delivers")
	require.Zero(t, first.consumer.Stop()) // so that it reads a record of the old mapping with the new one
	shop.place(1)
	shop.apply(first, firstSource, limits)
	first.consumer.Restart()
	shop.place(1)
	second := shop.startShard("shard2", secondSource, limits)
	shop.place(1)
	shop.cluster.Exec("shop", splitOrders)
	shop.requireRefused(first, unsharded, "rows that it now ignores")
	shop.requireRefused(first, secondSource, "rows that it now ignores")
	shop.requireRefused(first, strings.Replace(secondSource, "shard-2", "shard-3", 1), "rows that it now delivers")
	shop.apply(first, firstSource, limits)
	shop.place(40) // enough for both shards to get some
	shop.isDown.Store(false)
	shop.awaitEffects("/charges")

	shop.cluster.Exec("shop", "INSERT INTO outbox (aggregate_id, event_type, payload) SELECT id, 'order.canceled', '{}' FROM orders")
	shop.awaitEffects("/charges", "/refunds")
	for _, sh := range []shard{first, second} {
		sh.Run(0, "recover", "--source", "order", "--reason", "compare the whole table")
		sh.AwaitCLI(func(_ string, code int) bool { return code == 0 }, "status")
	}
	shop.awaitEffects("/charges", "/refunds")
}
