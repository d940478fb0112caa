//go:build kubernetes

package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	shopSQL = infra + "exec -i shop -- psql -X -U postgres -v ON_ERROR_STOP=1 -tAc "
	ebbSQL  = infra + "exec -i postgres -- psql -X -U postgres -d ebb -tAc "
	cli     = "kubectl -n ebb exec deployment/ebb-monitor -- ebb "
)

// sourceNames lists a source that Debezium reads, and one whose key is a path, which needs the relay.
var sourceNames = []string{"purchase", "rental"}

// project is a directory from `ebb init`, and the service that writes its events.
type project struct {
	*shell
	// orders counts the orders of each source.
	orders int
	// want holds the effects that the API's ledger must have for each order.
	want map[string][]string
}

func TestGuide(t *testing.T) {
	startInfrastructure(t)
	p := newProject(t)
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"Install", p.install},
		{"RemoveSecret", p.removeSecret},
		{"Console", p.openConsole},
		{"RollingRestart", p.restartUnderLoad},
		{"Restore", p.restore},
		{"ChangeFiles", p.changeFiles},
	} {
		if !t.Run(step.name, step.run) {
			return // the cluster is in an unknown state
		}
	}
}

func newProject(t *testing.T) *project {
	t.Helper()
	p := &project{shell: newShell(t), want: map[string][]string{}}
	p.run(t, "ebb init .")
	name, tag, _ := strings.Cut(ebbImage(), ":")
	p.write(t, "kustomization.yaml", read(t, filepath.Join(p.dir, "kustomization.yaml"),
		"newName: ebb", "newName: "+name, `newTag: "local"`, "newTag: "+strconv.Quote(tag),
		"kafka:", "kafka.infrastructure:", "registry:", "registry.infrastructure:", "connect:", "connect.infrastructure:"))

	p.write(t, "secrets/sources.env", `EBB_CDC_PASSWORD_PURCHASE='shop'
SHOP_DSN=postgres://postgres:${EBB_CDC_PASSWORD_PURCHASE}@shop.infrastructure/postgres?sslmode=disable&connect_timeout=10
`)
	p.write(t, "secrets/shop-dsn", "postgres://postgres:shop@shop.infrastructure/postgres?sslmode=disable\n")
	p.write(t, "secrets/destinations.env", "API_URL=\"http://api.infrastructure.svc.cluster.local:8080\"\n")
	p.write(t, "secrets/api-key", "api-key\n")
	p.addSource(t, "purchase", "${env:SHOP_DSN}", "aggregate_id")
	p.addSource(t, "rental", "${file:secrets/shop-dsn}", "$.order")
	p.run(t, "ebb check")

	configure := guide(t, "Configure", 2)
	p.run(t, configure[0])
	deleteNamespaceAfter(t, p.shell, "ebb")
	p.run(t, "cp secrets/* production-secrets")
	p.write(t, "production-secrets/database.env",
		strings.NewReplacer("db.example.com", "postgres.infrastructure", "verify-full", "disable").Replace(configure[1]))
	// Pods must start although two of their Secrets have the same file.
	p.write(t, "production-secrets/ca.pem", "unused")
	p.run(t, "echo '# secrets/ca.pem' | tee -a kustomization.yaml sources/rental.yaml")
	return p
}

// addSource creates an outbox table, its source file and two destinations: charge, and then ship.
func (p *project) addSource(t *testing.T, source, database, key string) {
	t.Helper()
	p.run(t, shopSQL+`"CREATE TABLE `+source+`_outbox (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), aggregate_id text NOT NULL,
		event_type text NOT NULL, payload jsonb NOT NULL, created_at timestamptz NOT NULL DEFAULT clock_timestamp())"`)
	p.write(t, "sources/"+source+".yaml", read(t, "testdata/source.yaml", "@SOURCE@", source, "@DATABASE@", database, "@KEY@", key))
	p.addDestination(t, source, "charge", "")
	p.addDestination(t, source, "ship", source+"-charge")
}

func (p *project) addDestination(t *testing.T, source, action, after string) {
	t.Helper()
	p.write(t, "consumers/"+source+"-"+action+".yaml",
		read(t, "testdata/destination.yaml", "@SOURCE@", source, "@ACTION@", action, "@AFTER@", after))
}

func (p *project) install(t *testing.T) {
	p.run(t, guide(t, "Install or upgrade", 1)[0])
	t.Log(p.await(t, guide(t, "Run the CLI", 1)[0]))
	p.placeOrders(t)
	p.requireExactLedger(t)
	// After the restore, Ebb trusts a lookup of an undo only if it finds one that is known to have succeeded.
	p.cancelOrders(t, "1")
	p.requireExactLedger(t)
	require.Contains(t, p.run(t, infra+"exec deployment/connect -- curl -fsS localhost:8083/connectors"), "purchase")
}

// removeSecret checks that upload refuses to remove a key, and that its advice works.
func (p *project) removeSecret(t *testing.T) {
	upload := guide(t, "Change files and secrets", 3)[0]
	p.write(t, "production-secrets/encryption.env", "UNUSED=1\n")
	p.run(t, upload)
	p.run(t, "rm production-secrets/encryption.env")
	out, err := p.try(upload)
	require.Error(t, err, out)
	require.Contains(t, p.run(t, "kubectl -n ebb get secret ebb-encryption-env -o yaml"), "UNUSED")

	_, advice, found := strings.Cut(out, "first run:")
	require.True(t, found, out)
	p.run(t, advice)
	p.run(t, upload)
}

func (p *project) openConsole(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	// Without a local port, kubectl chooses a free one.
	script := strings.Replace(strings.TrimSpace(guide(t, "Open the console", 1)[0]), " 8080", " :8080", 1)
	forward := p.command(ctx, "exec "+script+" >forward.log")
	require.NoError(t, forward.Start())
	page := p.await(t, `curl -fsSL "http://$(grep -om1 '127.0.0.1:[0-9]*' forward.log)/"`)
	require.Contains(t, page, "<html")
	cancel()
	_ = forward.Wait() // it was killed
}

func (p *project) restartUnderLoad(t *testing.T) {
	const listPods = "kubectl -n ebb get pods -l ebb/service -o name"
	oldPods := strings.Fields(p.run(t, listPods))
	script := guide(t, "Change files and secrets", 3)[1] + "kubectl -n ebb wait --for=delete --timeout=5m " + strings.Join(oldPods, " ")
	p.placeOrders(t)
	done := make(chan error, 1)
	go func() {
		out, err := p.try(script)
		if err != nil {
			err = fmt.Errorf("%w: %s", err, out)
		}
		done <- err
	}()
	for len(done) == 0 {
		p.placeOrders(t)
	}
	require.NoError(t, <-done)
	p.requireExactLedger(t)
}

// restore loses the sagas of orders that the API has already charged.
func (p *project) restore(t *testing.T) {
	p.run(t, infra+"exec postgres -- pg_dump -U postgres --format=custom --file /tmp/ebb.dump ebb")
	forgotten := fmt.Sprint(p.orders + 1)
	p.placeOrders(t)
	p.requireExactLedger(t)
	p.placeOrders(t) // these are interrupted

	recovery := guide(t, "Recover after a restore", 5)
	p.run(t, recovery[0])
	p.run(t, infra+"scale deployment/connect --replicas=0; "+infra+"wait --for=delete --timeout=5m pod -l app=connect")
	p.placeOrders(t) // and these wait
	p.run(t, infra+"exec postgres -- pg_restore -U postgres --dbname=postgres --create --clean --if-exists --exit-on-error /tmp/ebb.dump")
	require.Equal(t, "0\n", p.run(t, ebbSQL+`"SELECT count(*) FROM ebb.sagas WHERE aggregate_id = 'purchase-`+forgotten+`'"`))
	const countSlots = ebbSQL + `"SELECT count(*) FROM pg_replication_slots"`
	require.Equal(t, "0\n", p.run(t, countSlots))
	t.Log(p.run(t, recovery[1]))
	require.Equal(t, "1\n", p.run(t, countSlots), "Ebb must replace the slot before Debezium can")
	p.run(t, infra+"scale deployment/connect --replicas=1; "+infra+"rollout status --timeout=10m deployment/connect")
	t.Log(p.run(t, recovery[2]))
	t.Log(p.run(t, "SOURCE=purchase\n"+recovery[3]))
	withoutConnector, _, _ := strings.Cut(recovery[3], "\n")
	t.Log(p.run(t, "SOURCE=rental\n"+withoutConnector))
	p.run(t, recovery[4])
	p.requireExactLedger(t)

	// An undo needs the recovered steps, and new orders need the whole pipeline.
	p.cancelOrders(t, forgotten)
	p.placeOrders(t)
	p.requireExactLedger(t)
	p.await(t, cli+"status")
}

// changeFiles adds one destination and deletes another, without a restart, and then reinstalls.
func (p *project) changeFiles(t *testing.T) {
	p.addDestination(t, "purchase", "pack", "purchase-charge")
	p.run(t, "rm consumers/purchase-ship.yaml")
	p.run(t, guide(t, "Change files and secrets", 3)[0])
	p.await(t, "kubectl -n ebb logs deployment/ebb-apply | grep purchase-ship | grep 'has no file'")
	p.run(t, guide(t, "Change files and secrets", 3)[2])
	p.run(t, guide(t, "Install or upgrade", 1)[0])
	p.await(t, cli+"status")
	p.run(t, shopSQL+strconv.Quote(insertEvent("purchase", "packed", "placed", "")))
	p.want["packed"] = []string{"charge", "pack"}
	p.requireExactLedger(t)
}

func insertEvent(source, order, eventType, rejectedBy string) string {
	return fmt.Sprintf("INSERT INTO %[1]s_outbox (aggregate_id, event_type, payload) "+
		"VALUES ('%[2]s', '%[3]s', jsonb_build_object('order', '%[2]s', 'rejectedBy', '%[4]s'));", source, order, eventType, rejectedBy)
}

// placeOrders writes two orders to each source: one that completes, and one that is compensated.
func (p *project) placeOrders(t *testing.T) {
	t.Helper()
	var sql strings.Builder
	for _, kind := range []struct{ rejectedBy, lastEffect string }{{"", "ship"}, {"ship", "undo-charge"}} {
		p.orders++
		for _, source := range sourceNames {
			order := fmt.Sprintf("%s-%d", source, p.orders)
			sql.WriteString(insertEvent(source, order, "placed", kind.rejectedBy))
			p.want[order] = []string{"charge", kind.lastEffect}
		}
	}
	out, err := p.try(shopSQL + strconv.Quote(sql.String()))
	require.NoError(t, err, out)
}

// cancelOrders cancels the completed order with the given number in each source.
func (p *project) cancelOrders(t *testing.T, number string) {
	t.Helper()
	for _, source := range sourceNames {
		order := source + "-" + number
		p.run(t, shopSQL+strconv.Quote(insertEvent(source, order, "canceled", "")))
		p.want[order] = append(p.want[order], "undo-ship", "undo-charge")
	}
}

// requireExactLedger waits until Ebb has finished every order, and the API has had each effect once.
func (p *project) requireExactLedger(t *testing.T) {
	t.Helper()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		finished, err := p.try(ebbSQL + `"SELECT count(*) FROM ebb.sagas WHERE state IN ('COMPLETED', 'COMPENSATED')"`)
		require.NoError(c, err, finished)
		require.Equal(c, fmt.Sprintln(len(p.want)), finished, "finished sagas")
		out, err := p.try("kubectl get --raw /api/v1/namespaces/infrastructure/pods/api:8080/proxy/ledger")
		require.NoError(c, err, out)
		var ledger map[string][]string
		require.NoError(c, json.Unmarshal([]byte(out), &ledger))
		require.Equal(c, p.want, ledger)
	}, waitTimeout, time.Second)
	t.Logf("the ledger is exact for %d orders", len(p.want))
}
