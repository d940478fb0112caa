package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/harness"
)

func TestRecover_SerialOutboxSkipsNoCharge(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var ledger []string
	vendor := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		ledger = append(ledger, r.URL.Path[1:])
	}))
	t.Cleanup(vendor.Close)
	server := startServer(t)
	s := startWith(t, chain(), harness.Options{DSN: server.DSN(), Partitions: 1})
	awaitCount := func(want, from string) {
		s.until(func() (bool, string) { return s.text("SELECT count(*)::text FROM "+from) == want, from })
	}
	write := func(key, charge string) {
		s.text("INSERT INTO public.outbox VALUES (DEFAULT, 'shop', $1, 'Due', jsonb_build_object('charge', $2::text)) RETURNING type",
			key, charge)
	}
	_, err := s.ebb.DB().Exec(t.Context(),
		"CREATE TABLE public.outbox (id bigserial PRIMARY KEY, aggregatetype text, aggregateid text, type text, payload jsonb)")
	require.NoError(t, err)
	s.exits(0, "migrate", "--outbox", "public.outbox", "--aggregate", "shop")
	save(t, s.dir, "psp", fmt.Sprintf("destination: psp\naggregate: shop\non: Due\nbase_url: %s\nidempotent: false\nundo: none\n"+
		"request: { url: \"/{event:$.charge}\" }\n", vendor.URL))
	awaitCount("1", "ebb.destinations WHERE name = 'psp'")
	write("a", "kept")
	awaitCount("1", "ebb.sagas WHERE state = 'COMPLETED'")
	backup := server.Copy()
	s.awaitReady()
	s.ebb.DB().Reset()
	for _, charge := range []string{"lost1", "lost2", "lost3"} {
		write("a", charge)
	}
	client, _ := s.ebb.Kafka()
	s.until(func() (bool, string) {
		return len(harness.Records(t, client, schemas.TopicSaga)) >= 4, "the results are not in Kafka"
	})
	awaitCount("4", "ebb.sagas WHERE state = 'COMPLETED'")
	require.Zero(t, s.ebb.Stop())

	server.Restore(backup)
	s.ebb.DB().Reset()
	write("a", "early1") // the service resumes before the recovery
	write("b", "early2")
	for range 2 {
		out := s.exits(exitFailed, "recover", "--in-flight", "1ms")
		require.NotContains(t, out, "outbox row 1 ")
		require.Contains(t, out, "outbox row 2 reuses")
		require.Contains(t, out, "outbox row 3 reuses")
	}
	s.exits(0, "recover", "--accept-loss", "--in-flight", "1ms", "--reason", "test")
	s.ebb.Restart()
	write("a", "new")
	awaitCount("5", "ebb.sagas WHERE state = 'COMPLETED'")
	require.Equal(t, "2", s.text("SELECT count(*)::text FROM ebb.dead_letters WHERE reason LIKE '%already used%'"))
	mu.Lock()
	defer mu.Unlock()
	require.Equal(t, []string{"kept", "lost1", "lost2", "lost3", "new"}, ledger)
}

func TestRecover_DetectsRestoreThatLostOnlyAPause(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	s := startWith(t, chain(), harness.Options{DSN: server.DSN(), Partitions: 1})
	backup := server.Copy()
	s.awaitReady()
	s.exits(0, "destination", "pause", simulator.Billing, "--reason", "test")
	client, _ := s.ebb.Kafka()
	s.until(func() (bool, string) {
		paused := func(r *kgo.Record) bool { return string(r.Key) == "DestinationPaused" }
		return slices.ContainsFunc(harness.Records(t, client, schemas.TopicJournal), paused), "the pause is not in Kafka"
	})
	require.Zero(t, s.ebb.Stop())
	s.withKafka(func(admin *kadm.Client) { // as if the crash came before the next commit
		_, err := admin.DeleteGroups(t.Context(), dbidentity.EndOffsetsGroup)
		require.NoError(t, err)
	})
	server.Restore(backup)

	s.ebb.Launch()
	require.Equal(t, exitRejected, s.ebb.Wait())
	require.Contains(t, s.exits(0, "recover"), "DestinationPaused billing")
	s.ebb.Restart()
}

func TestRecover_KeepsCallTimes(t *testing.T) {
	t.Parallel()
	s, server, backup := startWithBackup(t)
	require.Zero(t, s.ebb.Stop())
	crash := time.Now().Format(time.RFC3339Nano)
	server.Restore(backup)
	s.exits(0, "recover", "--in-flight", "1ms")
	s.ebb.Restart()
	require.Contains(t, s.exits(0, "replay", simulator.Billing, "--again", "--from", "1h", "--to", crash, "--dry-run"), "Resend 2 calls")
}
