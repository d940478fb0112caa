package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

// heldID returns the dead letter ID of the held event with a name.
func (s shop) heldID(name string) string {
	s.t.Helper()
	return s.text(`SELECT h.id::text FROM ebb.held_events h WHERE convert_from(decode(convert_from(content, 'UTF8')::json #>> '{Event,Body}',
		'base64'), 'UTF8')::json ->> 'name' = $1`, name)
}

// decide runs `ebb dlq retry` or `ebb dlq dismiss` on the held events with the given names, in that order.
func (s shop) decide(want int, command string, names ...string) string {
	s.t.Helper()
	args := []string{"dlq", command, "--reason", "checked with the service", "--yes"}
	for _, name := range names {
		args = append(args, s.heldID(name))
	}
	return s.exits(want, args...)
}

// The cancel's transaction writes to another table first, so it has the lower transaction ID and the earlier
// now(). It commits after the change. If it were sent first, the change would stay charged.
func TestRecoverSource_NeverGuessesOrder(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, randomID+", created_at timestamptz DEFAULT now()")
	save(t, s.sourceDir, "shop", "aggregate: shop\noutbox: {table: public.outbox}\ncreated_by: Placed\n"+
		"canceled_by: Canceled\nunique_by: {Placed: id, Canceled: id}\n"+
		"fields: {key: cart, type: kind, payload: body, aggregate: entity, time: created_at}\n")
	s.awaitText("2", "SELECT max(version)::text FROM ebb.sources WHERE aggregate = 'shop'")
	save(t, s.dir, "psp", fmt.Sprintf("destination: psp\naggregate: shop\non: [Placed, Due]\nbase_url: %s\nidempotent: false\n"+
		"request: { url: \"/{{ event.name }}\" }\n%s\n"+
		"undo: { method: POST, url: \"/refund-{{ event.name }}\", result: [ { succeeded: status == 200 } ] }\n", s.api.url, okResult))
	s.awaitText("2", "SELECT max(version)::text FROM ebb.destinations WHERE name = 'psp'")
	const insert = `INSERT INTO public.outbox (entity, cart, kind, body) VALUES ('shop', 'a', $1, jsonb_build_object('name', $2::text))`
	s.sql("CREATE TABLE public.notes (text text)")
	s.sql(insert, "Placed", "placed")
	s.awaitCharges(1)

	s.dropSlot()
	conn, err := pgx.Connect(t.Context(), s.server.DSN())
	require.NoError(t, err)
	defer conn.Close(t.Context())
	_, err = conn.Exec(t.Context(), "BEGIN; INSERT INTO public.notes VALUES ('the guest has called')")
	require.NoError(t, err)
	s.write("changed")
	_, err = conn.Exec(t.Context(), insert, "Canceled", "canceled")
	require.NoError(t, err)
	_, err = conn.Exec(t.Context(), "COMMIT")
	require.NoError(t, err)

	advice := s.recover(harness.ExitHeld)
	cancel := s.heldID("canceled")
	status, _ := s.run("status")
	why, _ := s.run("why", "shop/a")
	require.Contains(t, why, "ebb dlq show")
	advice += status + why + s.exits(0, "dlq", "list") + s.exits(0, "dlq", "show", cancel)
	t.Log(advice)
	require.NotRegexp(t, "dlq retry [^`]", advice, "a command that can be pasted")
	var shown struct{ Held struct{ SequenceKnown *bool } }
	require.NoError(t, json.Unmarshal([]byte(s.exits(0, "dlq", "show", cancel, "--json")), &shown))
	require.False(t, *shown.Held.SequenceKnown)

	s.exits(0, "dlq", "retry", "--reason", "everything", "--yes")
	s.exits(0, "dlq", "retry", "--cause", "held", "--reason", "all held events", "--yes")
	t.Log(s.decide(harness.ExitRejected, "retry", "canceled"))
	s.awaitRows(2, "ebb.held_events WHERE resolution = ''")

	t.Log(s.decide(0, "retry", "changed", "canceled"))
	s.awaitRows(2, "ebb.sagas WHERE state = 'COMPENSATED'")
	calls := s.charges()
	for _, name := range []string{"placed", "changed"} {
		require.Equal(t, slices.Contains(calls, name), slices.Contains(calls, "refund-"+name), "%s: %s", name, strings.Join(calls, " "))
	}
	s.recover(0)
}

// Ebb itself recommends the new default, so an operator may apply it between the loss and the recovery.
func TestRecoverSource_NewDefaultOrdersOnlyLaterRows(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, randomID+", created_at timestamptz DEFAULT now()")
	s.write("first")
	s.awaitCharges(1)

	s.dropSlot()
	s.write("second")
	s.write("third")
	s.sql("ALTER TABLE public.outbox ALTER created_at SET DEFAULT clock_timestamp()")
	s.recover(harness.ExitHeld)
	s.decide(0, "retry", "second", "third")
	s.awaitCharges(3)

	s.dropSlot()
	s.write("fourth")
	s.write("fifth")
	s.recover(0)
	s.awaitCharges(5)
	require.Equal(t, []string{"first", "second", "third", "fourth", "fifth"}, s.charges())
}
