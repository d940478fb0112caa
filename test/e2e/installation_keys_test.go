package e2e

import (
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// migrateAgain replaces the databases of Ebb and the sample with newly migrated ones.
func (s *databaseServer) migrateAgain() {
	s.Drop(databases...)
	for _, name := range databases {
		s.Exec("postgres", "CREATE DATABASE "+name)
	}
	require.NoError(s.t, postgres.Migrate(testkit.Context(s.t), s.Cluster.DSN("orders")))
	require.NoError(s.t, sagastore.Migrate(testkit.Context(s.t), s.DSN()))
}

func TestKeys_NewInstallationChargesReusedEventID(t *testing.T) {
	t.Parallel()
	api := startFakeAPI(t, func(fakeapi.Request) fakeapi.Response { return respondWith(201, "{}") })
	file := destinationFile("charge", "[OrderCreated, Placed]", "request: { url: /charges }\nundo: none\n")
	dir := harness.WriteDestinations(t, map[string]string{"charge": file})
	event := outbox.Event{
		ID: uuid.Must(uuid.NewV7()), AggregateType: schemas.AggregateOrder, AggregateID: "1", Type: "Placed", Payload: []byte("{}"),
		Version: 1, SchemaVersion: 1,
	}
	server := startServer(t)
	for range 2 {
		server.migrateAgain()
		s := startStack(t, harness.Options{DSN: server.DSN(), Destinations: dir, Env: []string{"WORLD_URL=" + api.url}})
		require.NoError(t, pgx.BeginFunc(t.Context(), s.ebb.OrdersDB(), func(tx pgx.Tx) error {
			_, err := outbox.Table{Schema: "orders", Name: "outbox"}.Write(t.Context(), tx, event)
			return err
		}))
		s.awaitSagaState(event.ID.String(), "COMPLETED")
		require.Zero(t, s.ebb.Stop())
	}

	calls := api.Calls("1", "charge")
	require.Len(t, calls, 2)
	require.NotEqual(t, calls[0].Key, calls[1].Key, "the API has not seen the key, so it charges")
	require.NotEqual(t, calls[1].Header.Get("X-Event-Id")[:8], calls[1].Key[:8])
}

func TestKeys_SurviveLossOfDatabase(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	s := startWith(t, chain(), harness.Options{DSN: server.DSN(), Partitions: 1})
	s.addFaults(simulator.Fault{Destination: simulator.Billing, Direction: simulator.Do, Action: simulator.StallBody})
	id := s.create()
	s.until(func() (bool, string) { return len(s.effects(id, simulator.Billing, simulator.Do)) == 1, "not charged" })
	s.kill()
	s.clearFaults()

	server.migrateAgain()
	owner := testkit.TakeoverAddress(t, s.exits(harness.ExitRejected, "recover"))
	s.exits(harness.ExitFailed, "recover", "--takeover", owner, "--accept-loss", "--in-flight", "1ms", "--reason", "no backup")
	s.exits(0, "recover", "--source", "order", "--accept-loss") // the sample has lost the order too
	s.ebb.Restart()

	s.awaitCreateSaga(id, "COMPLETED")
	require.Greater(t, len(s.calls(id, simulator.Billing, simulator.Do)), 1, "the charge was resent")
	require.Len(t, s.effects(id, simulator.Billing, simulator.Do), 1)
}
