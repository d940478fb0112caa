package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/test/harness"
)

func TestRecover_RestoresSourcesAfterKafkaLoss(t *testing.T) {
	t.Parallel()
	s, _ := startShopWith(t, shopOptions{columns: serialID, prior: []string{"old"}, remote: true})
	s.requireCalls("live")
	client, admin := s.ebb.Kafka()
	_, err := admin.CreateTopic(t.Context(), 1, 1, nil, "trips")
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "trip.yaml")
	require.NoError(t, os.WriteFile(file, []byte("aggregate: trip\ntopic: trips\n"), 0o600))
	s.applySource(file)
	require.Contains(t, s.exits(0, "recover", "--source", "trip"), "it is the external topic trips")
	require.Contains(t, s.exits(harness.ExitFailed, "recover", "--dry-run", "--source", "trip"), "it is an external topic")

	save(t, s.dir, "taxi", "destination: taxi\naggregate: trip\non: Booked\nbase_url: "+s.api.url+
		"\nidempotent: true\nundo: none\nrequest: {url: /}\n"+okResult)
	s.awaitRows(1, "ebb.destinations WHERE name = 'taxi'")
	require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "trips", Value: []byte("{}")}).FirstErr())
	s.awaitRows(1, "ebb.dead_letters")

	require.Zero(t, s.ebb.Stop())
	s.write("lost")
	s.loseKafka()
	out := s.exits(harness.ExitFailed, "recover", "--in-flight", "1ms")
	require.Contains(t, out, "source shop: topic outbox.event.shop is missing")
	require.Contains(t, out, "`ebb recover --source trip --accept-loss`")
	s.withKafka(func(admin *kadm.Client) {
		_, err := admin.CreateTopic(t.Context(), 1, 1, nil, "trips")
		require.NoError(t, err)
	})
	s.exits(0, "recover", "--source", "trip", "--accept-loss")
	s.exits(0, "recover", "--dry-run")
	s.ebb.Restart()
	s.requireCalls("live", "lost", "last")
}
