package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// renameBilling rewrites the fixture's billing file with a different destination name.
func (s *stack) renameBilling(name, extra string) {
	s.t.Helper()
	text := strings.Replace(chain().texts()["billing.yaml"], "destination: billing", "destination: "+name+"\n"+extra, 1)
	save(s.t, s.dir, "billing", text)
}

// requireChargedOnceBy checks that the order was charged exactly once, by the named destination.
func (s *stack) requireChargedOnceBy(id, name string) {
	s.t.Helper()
	s.await(id, "CONFIRMED")
	require.Len(s.t, s.effects(id, simulator.Billing, simulator.Do), 1)
	require.Equal(s.t, "SUCCEEDED", s.states(id)[name+" do"])
}

func TestRename_AcrossConsumerRestart(t *testing.T) {
	t.Parallel()
	a := startSplit(t, chain(), 1)
	a.requireChargedOnceBy(a.create(), "billing")
	for _, list := range a.consumers {
		require.Zero(t, list[0].Stop())
	}
	a.renameBilling("payments", "")
	a.exits(harness.ExitUsage, "apply", "--destinations", a.dir)
	all := a.service("consumer")
	all.AwaitReady()
	a.requireChargedOnceBy(a.create(), "billing")
	out, _ := a.run("status")
	require.Contains(t, out, "renamed_from: billing")

	// An order that is published before the rename is finished by the consumer of the new name.
	require.Zero(t, all.Stop())
	waiting := a.create()
	a.until(func() (bool, string) { return a.currentLag(harness.Group("billing")) > 0, "the order is not in Kafka" })
	a.renameBilling("payments", "renamed_from: billing")
	a.ebb.ApplyDestinations()
	for _, name := range []string{"payments", "inventory", "fraudCheck", "shipping"} {
		a.consumer(name).AwaitReady()
	}
	a.requireChargedOnceBy(waiting, "billing")
	a.requireChargedOnceBy(a.create(), "payments")

	a.exits(0, "replay", "payments", "--since", "2020-01-01T00:00:00Z", "--reason", "backfill", "--yes")
	require.Equal(t, "0", a.text("SELECT count(*)::text FROM ebb.operation_items"))
	a.awaitAllConfirmed(3)
}

func TestRename_AcrossUpRestart(t *testing.T) {
	t.Parallel()
	s := start(t, chain(), "")
	for _, step := range []struct{ name, extra, want string }{
		{"payments", "", "billing"},
		{"payments", "renamed_from: billing", "payments"},
		{"billing", "renamed_from: payments", "billing"},
	} {
		require.Zero(t, s.ebb.Stop())
		s.renameBilling(step.name, step.extra)
		s.restart()
		s.requireChargedOnceBy(s.create(), step.want)
	}
}

func TestClockSkew_NewDestinationGetsOnlyLaterEvents(t *testing.T) {
	t.Parallel()
	api := startFakeAPI(t, func(fakeapi.Request) fakeapi.Response { return respondWith(200, "{}") })
	dir := harness.WriteDestinations(t, map[string]string{"ground": destinationFile("ground", "OrderCreated", baselineFile)})
	s := startInfraStack(t, harness.Options{Destinations: dir, Env: []string{"WORLD_URL=" + api.url}})
	client, _ := s.ebb.Kafka()
	publish := func(key string, skew time.Duration) string {
		id := uuid.NewString()
		require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{
			Topic: testkit.TopicOrder, Key: []byte(key), Value: []byte("{}"),
			Headers: stream.Headers(id, "OrderCreated", 1), Timestamp: time.Now().Add(skew),
		}).FirstErr())
		return id
	}
	add := func(name string) {
		save(t, s.dir, name, destinationFile(name, "OrderCreated", "request: { url: /"+name+" }\nundo: none\n"))
		s.ebb.ApplyDestinations()
	}
	add("pay")
	behind := publish("behind", -3*time.Hour)
	ahead := publish("ahead", 30*time.Minute)
	add("late")
	harness.StartService(t, s.ebb, "consumer")
	for key, id := range map[string]string{"behind": behind, "ahead": ahead} {
		s.awaitSagaState(id, "COMPLETED")
		require.Len(t, api.Calls(key, "pay"), 1, key)
		require.Empty(t, api.Calls(key, "late"), key)
	}
}

// An operator who searches the API for the wrong key finds nothing, and resends a successful call.
func TestRunbook_IdempotencyKeyMatchesLedger(t *testing.T) {
	t.Parallel()
	runbook, err := os.ReadFile("../../docs/guides/troubleshoot.md")
	require.NoError(t, err)
	advice := regexp.MustCompile("`ebb ([a-z ]+) ID` prints it as `([^`]+)<uuid>`").FindStringSubmatch(string(runbook))
	require.NotNil(t, advice, "the runbook does not say where to find the key")

	s := start(t, chain().with(simulator.Billing, func(d *file) { d.idempotent = "false" }), "")
	s.addFaults(simulator.Fault{Destination: simulator.Billing, Direction: simulator.Do, Next: 1, Action: simulator.DropResponse})
	id := s.create()
	s.awaitAttention(id, "in doubt")
	charges := s.effects(id, simulator.Billing, simulator.Do)
	require.Len(t, charges, 1)
	require.NoError(t, uuid.Validate(charges[0].Key))
	out, _ := s.run(append(strings.Fields(advice[1]), id)...)
	require.Contains(t, out, advice[2]+charges[0].Key)
}

func TestReadOnlyDatabase_NotReadyUntilWritable(t *testing.T) {
	t.Parallel()
	s := start(t, chain(), "")
	s.requireChargedOnceBy(s.create(), "billing")
	admin, err := s.ebb.DB().Acquire(t.Context())
	require.NoError(t, err)
	defer admin.Release()
	exec := func(sql string) {
		_, err := admin.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	setReadOnly := "ALTER DATABASE " + pgx.Identifier{admin.Conn().Config().Database}.Sanitize() + " SET default_transaction_read_only = "

	exec(setReadOnly + "on")
	exec("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'ebb'")
	s.awaitUnready(s.ebb.Ops, pgsession.ErrReadOnly.Error())
	exec(setReadOnly + "off")
	s.ebb.AwaitReady()
	s.requireChargedOnceBy(s.create(), "billing")
}
