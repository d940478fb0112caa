package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// tenant is a service with a five-column outbox, whose events are charged by a fake API that is not
// idempotent.
type tenant struct {
	*stack
	ledger fakeapi.Ledger // has one account, "shop"
}

func startTenant(t *testing.T) *tenant {
	t.Helper()
	s := &tenant{}
	api := startFakeAPI(t, func(r fakeapi.Request) fakeapi.Response {
		s.ledger.Add("shop", r.Path[1:])
		return fakeapi.Response{}
	})
	s.stack = startWith(t, chain(), harness.Options{DSN: startServer(t).DSN(), Partitions: 1})
	_, err := s.ebb.DB().Exec(t.Context(),
		"CREATE TABLE public.outbox (id bigserial PRIMARY KEY, aggregatetype text, aggregateid text, type text, payload jsonb)")
	require.NoError(t, err)
	s.exits(0, "source", "add", "public.outbox", "--aggregate", "shop", "--unique-by", "Due=id", "--sources", t.TempDir())
	s.deploy("psp", fmt.Sprintf("destination: psp\naggregate: shop\non: Due\nbase_url: %s\nidempotent: false\nundo: none\n"+
		"request: { url: \"/{{ event.charge }}\" }\n%s\n", api.url, okResult))
	return s
}

// write inserts an event with the given number of 32-byte blocks of random padding.
func (s *tenant) write(key, charge string, blocks int) {
	s.t.Helper()
	s.text(`INSERT INTO public.outbox SELECT nextval('public.outbox_id_seq'), 'shop', $1::text, 'Due',
		jsonb_build_object('charge', $2::text, 'padding', string_agg(md5(random()::text), '')) FROM generate_series(1, $3::int) RETURNING type`,
		key, charge, blocks)
}

// awaitLedger waits until the API has received exactly these charges and Ebb has recorded them.
func (s *tenant) awaitLedger(want ...string) {
	s.t.Helper()
	s.until(func() (bool, string) {
		got := s.ledger.Effects("shop")
		return slices.Equal(want, got), fmt.Sprint("ledger: ", got)
	})
	s.awaitRows(len(want), "ebb.steps WHERE destination = 'psp' AND state = 'SUCCEEDED'")
}

func TestSourceAdd_UnusableOutboxBlocksNothing(t *testing.T) {
	t.Parallel()
	s := startTenant(t)
	_, err := s.ebb.DB().Exec(t.Context(), "CREATE TABLE public.events (id int, aggregate_type text, aggregate_id text, payload jsonb)")
	require.NoError(t, err)
	refusal := s.exits(harness.ExitUsage, "source", "add", "public.events", "--aggregate", "events", "--sources", t.TempDir())
	require.Contains(t, refusal, "--field type=")
	s.text("INSERT INTO public.events VALUES (1, 'shop', 'a', '{}') RETURNING aggregate_id")
	s.write("a", "charged", 0)
	s.awaitLedger("charged")
}

func TestRelay_NeverAdvisesRecoverForAnotherDatabase(t *testing.T) {
	t.Parallel()
	s := start(t, chain(), "")
	s.await(s.create(), "CONFIRMED")
	dsn := testkit.DB(t)
	slot := testkit.Name(t, "slot")
	relay := s.ebb.NewService("relay", "--dsn", dsn)
	relay.Launch()
	relay.WaitLine("relay: stream closed")
	relay.Kill()
	require.NotContains(t, relay.Output(), "ebb recover")

	s.exits(0, "admin", "migrate", "--dsn", dsn, "--slot", slot)
	out := s.exits(harness.ExitRejected, "run", "relay", "--dsn", dsn, "--slot", slot, "--ops", "127.0.0.1:0")
	require.Contains(t, out, "check EBB_DSN")
	require.NotContains(t, out, "ebb recover")
	require.Contains(t, s.exits(harness.ExitRejected, "recover", "--dsn", dsn, "--slot", slot), "Nothing was changed")
	s.await(s.create(), "CONFIRMED")
}

func TestRelay_OversizedRowDelaysOnlyItsAggregate(t *testing.T) {
	t.Parallel()
	s := startTenant(t)
	s.write("a", "oversized", 70_000)
	s.write("a", "next", 0)
	s.write("b", "other", 0)
	s.await(s.create(), "CONFIRMED")
	s.awaitRows(1, "ebb.steps WHERE destination = 'psp' AND state = 'PARKED'")
	s.awaitLedger("other")

	out := s.exits(harness.ExitFailed, "status")
	require.Contains(t, out, `outbox row "1" of "public.outbox"`)
	command := regexp.MustCompile(`ebb (saga skip \S+ psp --reason) TEXT`).FindStringSubmatch(out)
	require.NotNil(t, command, out)
	s.exits(0, append(strings.Fields(command[1]), "obsolete", "--yes")...)
	s.awaitLedger("other", "next")
}
