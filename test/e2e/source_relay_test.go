package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// Beside Debezium, the relay still streams Ebb's own outbox. It and its standby stay up while a source is broken.
func TestRelay_BesideDebeziumResumesAfterRecovery(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t)
	service := testkit.Pool(t, dsn)
	exec := func(sql string) {
		_, err := service.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	exec("CREATE TABLE public.events (id serial, name text, body jsonb, at timestamptz NOT NULL DEFAULT now())")
	const insert = `INSERT INTO public.events (name, body) VALUES ('Placed', '{"ref": "b1"}')`
	file := filepath.Join(t.TempDir(), "booking.yaml")
	require.NoError(t, os.WriteFile(file, []byte(`aggregate: booking
outbox: {database: "${env:BOOKINGS_DSN}", table: public.events}
fields: {key: "body:$.ref", type: name, payload: body, time: at}`), 0o600))
	s := startSplitInfra(t, flat(), harness.Options{Env: []string{"BOOKINGS_DSN=" + dsn}})
	s.applySource(file)
	relay := harness.StartService(t, s.ebb, "relay", "--connect", "http://connect.invalid")
	_, admin := s.ebb.Kafka()
	awaitRecords := func(n int64) {
		testkit.Eventually(t, func() (bool, string) {
			ends, err := admin.ListEndOffsets(t.Context(), "outbox.event.booking")
			return err == nil && ends["outbox.event.booking"][0].Offset >= n, relay.Output()
		})
	}
	exec(insert)
	awaitRecords(1)
	s.awaitStatus(harness.ExitFailed, `table public.events, read by Ebb's relay, [^\n]* last event `)
	harness.StartService(t, s.ebb, "relay", "--connect", "http://connect.invalid").AwaitReady()
	require.NotRegexp(t, `relay\.stopped|"subject":"outbox"`, s.exits(harness.ExitFailed, "status", "--json"))

	exec("ALTER PUBLICATION " + s.ebb.Slot() + "_booking DROP TABLE public.events")
	exec(insert)
	s.awaitStatus(harness.ExitFailed, "source booking: table public.events left its publication.*\n +next: ebb recover --source booking")
	require.Contains(t, s.exits(harness.ExitFailed, "status", "--all"), "gap.unpublished")
	// No monitor is running, so the gap is stored only when the relay reconnects.
	exec("SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE database = current_database() AND active")
	s.until(func() (bool, string) {
		out, _ := s.ebb.CLIWith([]string{"BOOKINGS_DSN="}, "status")
		return strings.Contains(out, "failed to check source booking") && strings.Contains(out, "table public.events left"), out
	})

	s.exits(0, "recover", "--source", "booking")
	awaitRecords(2)
	relay.AwaitReady()
	exec(insert)
	awaitRecords(3)
}
