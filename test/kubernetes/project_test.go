//go:build kubernetes

package kubernetes

import (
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
	cli     = "kubectl -n ebb exec deployment/ebb-cli -- ebb "

	valuesFile = "values.production.yaml"
	// localSecret is in the project's secrets/ and .env, and must not reach the cluster.
	localSecret = "local-secret-of-compose"
)

// project is a directory from `ebb init --chart`, and the service that writes its events.
type project struct {
	*shell
	// sources lists the names of the sources.
	sources []string
	// orders counts the orders of each source.
	orders int
	// shipEffect is the effect that the destination files give a successful shipment.
	shipEffect string
	// insuredSource has a third destination, which insures each shipped order. It may be empty.
	insuredSource string
	// want holds the effects that the API's ledger must have for each order.
	want map[string][]string
	// database is the name of the current installation's database.
	database string
	// earlierOrders counts the orders in want that an earlier installation has delivered.
	earlierOrders int
}

// newProject returns a project without sources. Its cluster's secrets are in ../production.
func newProject(t *testing.T) *project {
	t.Helper()
	p := &project{shell: newShell(t), shipEffect: "ship", want: map[string][]string{}, database: "ebb"}
	p.run(t, "ebb init shop --chart")
	p.dir = filepath.Join(p.dir, "shop")
	p.write(t, "secrets/destinations/api-key", localSecret)
	p.run(t, "echo TOKEN="+localSecret+" | tee -a .env secrets/destinations.env")

	p.write(t, "../production/database.env", inCluster(guide(t, "Create the Secrets", 3)[0]))
	p.write(t, "../production/sources.env", "SHOP_DSN=postgres://postgres:shop@shop.infrastructure/postgres?sslmode=disable\n")
	p.write(t, "../production/destinations.env", "API_URL=http://api.infrastructure.svc.cluster.local:9000\n")
	p.write(t, "../production/api-key", "api-key\n")
	p.write(t, valuesFile, inCluster(guide(t, "Set the values", 1)[0]))
	return p
}

// inCluster replaces the guide's example addresses with those of the test's infrastructure.
func inCluster(text string) string {
	return strings.NewReplacer(
		"registry.example.com/ebb:0.4.0", ebbImage(),
		"db.example.com", "postgres.infrastructure",
		"verify-full", "disable",
		".example.com", ".infrastructure",
	).Replace(text)
}

func (p *project) addValues(t *testing.T, values string) {
	t.Helper()
	p.write(t, valuesFile, read(t, filepath.Join(p.dir, valuesFile))+values)
}

// edit replaces text in one of the project's files.
func (p *project) edit(t *testing.T, name, old, replacement string) {
	t.Helper()
	path := filepath.Join(p.dir, name)
	require.Contains(t, read(t, path), old)
	p.write(t, name, read(t, path, old, replacement))
}

// addSource creates an outbox table, its source file and two destinations: charge, and then ship.
func (p *project) addSource(t *testing.T, source, key string) {
	t.Helper()
	p.run(t, shopSQL+`"CREATE TABLE `+source+`_outbox (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), aggregate_id text NOT NULL,
		event_type text NOT NULL, payload jsonb NOT NULL, created_at timestamptz NOT NULL DEFAULT clock_timestamp())"`)
	p.write(t, "sources/"+source+".yaml", read(t, "testdata/source.yaml", "@SOURCE@", source, "@KEY@", key))
	p.addDestination(t, source, "charge", "")
	p.addDestination(t, source, "ship", source+"-charge")
	p.sources = append(p.sources, source)
}

func (p *project) addDestination(t *testing.T, source, action, after string) {
	t.Helper()
	p.write(t, "consumers/"+source+"-"+action+".yaml",
		read(t, "testdata/destination.yaml", "@SOURCE@", source, "@ACTION@", action, "@AFTER@", after))
}

// underLoad runs a script while the service keeps placing orders.
func (p *project) underLoad(t *testing.T, script string) {
	t.Helper()
	t.Log(time.Now().Format(time.TimeOnly), "under load: $", script)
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
}

func insertEvent(source, order, eventType, rejectedBy string) string {
	return fmt.Sprintf("INSERT INTO %[1]s_outbox (aggregate_id, event_type, payload) "+
		"VALUES ('%[2]s', '%[3]s', jsonb_build_object('order', '%[2]s', 'rejectedBy', '%[4]s'));", source, order, eventType, rejectedBy)
}

// placeOrders writes two orders to each source: one that completes, and one that is compensated.
func (p *project) placeOrders(t *testing.T) {
	t.Helper()
	var sql strings.Builder
	for _, kind := range []struct{ rejectedBy, lastEffect string }{{"", p.shipEffect}, {"ship", "undo-charge"}} {
		p.orders++
		for _, source := range p.sources {
			order := fmt.Sprintf("%s-%d", source, p.orders)
			sql.WriteString(insertEvent(source, order, "placed", kind.rejectedBy))
			p.want[order] = []string{"charge", kind.lastEffect}
			if source == p.insuredSource && kind.rejectedBy == "" {
				p.want[order] = append(p.want[order], "insure")
			}
		}
	}
	out, err := p.try(shopSQL + strconv.Quote(sql.String()))
	require.NoError(t, err, out)
}

// cancelOrders cancels the completed order with the given number in each source.
func (p *project) cancelOrders(t *testing.T, number string) {
	t.Helper()
	for _, source := range p.sources {
		order := source + "-" + number
		p.run(t, shopSQL+strconv.Quote(insertEvent(source, order, "canceled", "")))
		p.want[order] = append(p.want[order], "undo-ship", "undo-charge")
	}
}

// requireExactLedger waits until Ebb has finished every order, and the API has had each effect once.
func (p *project) requireExactLedger(t *testing.T) {
	t.Helper()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		finished, err := p.try(ebbSQL + `"SELECT count(*) FROM ebb.sagas WHERE state IN ('COMPLETED', 'COMPENSATED')" -d ` + p.database)
		require.NoError(c, err, finished)
		require.Equal(c, fmt.Sprintln(len(p.want)-p.earlierOrders), finished, "finished sagas")
		out, err := p.try("kubectl get --raw /api/v1/namespaces/infrastructure/pods/api:9000/proxy/ledger")
		require.NoError(c, err, out)
		var ledger map[string][]string
		require.NoError(c, json.Unmarshal([]byte(out), &ledger))
		require.Equal(c, p.want, ledger)
	}, waitTimeout, time.Second)
	t.Logf("the ledger is exact for %d orders", len(p.want))
}
