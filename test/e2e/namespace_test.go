package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestNamespaces_ShareServers runs `ebb up` and a second installation of separate services on the
// same broker, registry and PostgreSQL server. One namespace is a prefix of the other.
func TestNamespaces_ShareServers(t *testing.T) {
	t.Parallel()
	sink := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(sink.Close)
	traces := "OTEL_EXPORTER_OTLP_ENDPOINT=" + sink.URL
	first := testkit.Name(t, "eu") // other tests share the PostgreSQL server
	second := first + "_1"
	dsn := testkit.DB(t)

	sim := harness.StartSim(t)
	up := harness.Start(t, harness.Options{
		Sim: sim, DSN: testkit.DB(t), Args: []string{"--namespace", first, "--slot="}, Env: []string{traces, "SAMPLE_DSN=" + testkit.DB(t)},
	})
	at, _ := up.Addresses()
	other := harness.InstallSample(t, traces, "EBB_NAMESPACE="+second, "EBB_DSN="+dsn, "SAMPLE_DSN="+testkit.DB(t),
		"EBB_BROKERS="+at.Brokers[0], "EBB_REGISTRY_URL="+at.Registry[0])
	db := testkit.Pool(t, dsn)
	addTripSource(t, other, db, sink.URL)
	otherOrders := other.Start("relay", "monitor")

	for _, orders := range []*harness.Orders{up.Orders(), otherOrders} {
		id := orders.Create("create", harness.Order{})
		orders.AwaitOrder(id, "CONFIRMED")
		orders.Cancel("cancel", id)
		orders.AwaitOrder(id, "CANCELED")
	}
	for _, s := range []*harness.Sim{sim, other.Sim} {
		require.Len(t, s.Effects(simulator.Filter{Destination: simulator.Billing}), 2, "one charge and its refund")
	}

	t.Run("every name is qualified", func(t *testing.T) {
		topics := []string{"ebb.database-identity", "ebb.relay.state", "outbox.event.compensation", "outbox.event.ebb-journal",
			"outbox.event.order", "outbox.event.saga", "outbox.event.step"}
		groups := []string{"ebb-traces", "ebb.compensator", "ebb.compensator.order", "ebb.ends", "ebb.identity.presence", "ebb.producer",
			"ebb.billing", "ebb.fraudCheck", "ebb.inventory", "ebb.notifications", "ebb.shipping"}
		var subjects []string
		for _, m := range slices.Concat(schemas.OwnEvents().Messages(), schemas.OrderEvents().Messages()) {
			subjects = append(subjects, "outbox.event."+m.AggregateType+"-"+m.FullName)
		}
		qualified := func(ofBoth []string, ofSecond ...string) (out []string) {
			for _, name := range ofBoth {
				out = append(out, first+"."+name)
			}
			for _, name := range slices.Concat(ofBoth, ofSecond) {
				out = append(out, second+"."+name)
			}
			return slices.Sorted(slices.Values(out))
		}
		_, admin := up.Kafka()
		testkit.Eventually(t, func() (bool, string) {
			listed, err := admin.ListGroups(t.Context())
			want := qualified(groups, "ebb.compensator.trip", "ebb.hotel", "ebb.outcomes.trip")
			return slices.Equal(want, listed.Groups()), fmt.Sprint(listed.Groups(), err)
		})
		testkit.Eventually(t, func() (bool, string) {
			listed, err := admin.ListTopics(t.Context())
			return slices.Equal(qualified(topics, "outbox.event.trip"), listed.Names()), fmt.Sprint(listed.Names(), err)
		})
		registry, err := sr.NewClient(sr.URLs(at.Registry...), sr.HTTPClient(sink.Client()))
		require.NoError(t, err)
		registered, err := registry.Subjects(t.Context())
		require.NoError(t, err)
		require.ElementsMatch(t, qualified(subjects), registered)

		rows, _ := db.Query(t.Context(), "SELECT slot_name::text FROM pg_replication_slots WHERE starts_with(slot_name, $1)", first)
		slots, err := pgx.CollectRows(rows, pgx.RowTo[string])
		require.NoError(t, err)
		require.ElementsMatch(t, []string{
			first + "_ebb_outbox", first + "_ebb_outbox_order", second + "_ebb_outbox", second + "_ebb_outbox_order", second + "_ebb_outbox_trip",
		}, slots)
	})

	// For `ebb up`, commands take the namespace from the run file.
	for foreign, i := range map[string]*harness.Installation{second: up.Installation, first + ".": other.Installation} {
		i.AwaitCLI(func(out string, code int) bool { return code == 0 && !strings.Contains(out, foreign) }, "status", "--all")
	}
	other.AwaitCLI(func(out string, _ int) bool { return strings.Contains(out, "rome") }, "why", "7007")
	var sagaID string
	require.NoError(t, db.QueryRow(t.Context(), "SELECT id::text FROM ebb.sagas WHERE aggregate_id = 'rome'").Scan(&sagaID))
	require.Equal(t, inbox.EventID(names.Namespace(second), "trip", "7007").String(), sagaID)
	other.Run(0, "recover", "--dry-run")
	require.Contains(t, other.Run(0, "source", "list", "--json"), `"topic":"`+second+`.outbox.event.trip"`)
	requireOtherNamespacesRejected(t, other, second, first, sink.URL)
}

func requireOtherNamespacesRejected(t *testing.T, i *harness.Sample, own, foreign, connectURL string) {
	t.Helper()
	for _, command := range []string{
		"admin migrate", "run consumer", "run relay", "run monitor", "status", "status --all", "admin retention", "apply",
		"recover --takeover none",
		"apply --connect " + connectURL, "admin connector restart --source order --connect " + connectURL,
	} {
		out := i.Run(harness.ExitRejected, append(strings.Fields(command), "--namespace", foreign)...)
		require.Contains(t, out, fmt.Sprintf("belongs to namespace %q, but this process uses namespace %q", own, foreign), command)
	}
	require.Contains(t, i.Run(harness.ExitRejected, "run", "compensator", "--namespace="), "this process uses the empty namespace")
	status, _ := i.CLI("status")
	require.NotContains(t, status, "exited", "rejected processes are not part of this installation")
}

const hotelFile = `destination: hotel
aggregate: trip
on: booked
base_url: %q
idempotent: { same_response: true }
request: { url: /book }
result: [ { succeeded: status == 200 }, { rejected: status == 402 } ]
undo: { method: POST, url: /unbook, result: [ { succeeded: status == 200 } ] }
`

// addTripSource adds a source that has its own topic, slot, cancel group and outcome group, and a
// destination for it. It writes one event, whose ID is not a UUID.
func addTripSource(t *testing.T, i *harness.Sample, db *pgxpool.Pool, url string) {
	t.Helper()
	_, err := db.Exec(t.Context(), "CREATE TABLE public.trips (id bigint PRIMARY KEY, aggregateid text, type text, payload jsonb)")
	require.NoError(t, err)
	dir := harness.WriteDestinations(t, map[string]string{"trip": fmt.Sprintf(`{aggregate: trip, outbox: {table: public.trips},
  created_by: booked, canceled_by: canceled, unique_by: {booked: id, canceled: id}, outcomes: {base_url: %q, url: /o}}`, url)})
	require.NoError(t, os.CopyFS(i.Sources, os.DirFS(dir)))
	require.NoError(t, os.WriteFile(filepath.Join(i.Destinations, "hotel.yaml"), fmt.Appendf(nil, hotelFile, url), 0o600))
	i.Run(0, "apply", "--partitions", "1")
	_, err = db.Exec(t.Context(), "INSERT INTO public.trips VALUES (7007, 'rome', 'booked', '{}')")
	require.NoError(t, err)
}
