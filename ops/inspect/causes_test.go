package inspect_test

import (
	"testing"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// Each destination has one cause, with a count of waiting orders and a suggested command.
func TestCauses(t *testing.T) {
	t.Parallel()
	pool := testkit.Pool(t, testkit.DB(t, sagastore.Migrate, testkit.OrderSource))
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: encoder{}})
	require.NoError(t, err)
	exec := func(sql string, args ...any) {
		t.Helper()
		_, err := pool.Exec(t.Context(), sql, args...)
		require.NoError(t, err)
	}
	type steps struct {
		count            int
		state, direction string
		outage           bool
		reason           string
	}
	// seed registers a destination with live workers and steps that have waited for an hour.
	seed := func(name string, s steps) {
		t.Helper()
		exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules)
			VALUES ($1, 1, 'x', '', 'order', '{OrderCreated}', '{}')`, name)
		exec(`INSERT INTO ebb.workers (id, worker_group, host, pid) SELECT 'w ' || d || $1, d || ' ' || $1, '', 1
			FROM unnest('{do,undo}'::text[]) d`, name)
		for range s.count {
			exec(`INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, state, spec_version,
				outage, reason, created_at, updated_at, next_attempt_at)
				VALUES ($1, $2, $3, 0, $4, 1, $5, $6, now() - interval '1 h', now() - interval '1 min', now() - interval '50 min')`,
				uuid.Must(uuid.NewV7()), name, s.direction, s.state, s.outage, s.reason)
		}
	}
	recordCall := func(name, direction, outcome, ago string) {
		exec(`INSERT INTO ebb.calls (saga_id, destination, direction, epoch, attempt, worker, sent,
			settled, fenced, outcome, started_at, duration_us, recorded_at)
			SELECT saga_id, destination, $2, 1, 1, 'w', true, $3 = 'SUCCEEDED', false, $3, now(), 1, now() - $4::interval
				FROM ebb.steps WHERE destination = $1`, name, direction, outcome, ago)
	}
	seed("quiet", steps{})
	seed("crm", steps{count: 3, state: "READY", direction: "do"})
	exec("INSERT INTO ebb.paused_destinations (name, who, reason) VALUES ('crm', 'kim', 'it double-books')")
	seed("mail", steps{count: 1, state: "READY", direction: "do", outage: true, reason: "status 503"})
	exec("UPDATE ebb.steps SET reason_code = 'http_status' WHERE destination = 'mail'")
	recordCall("mail", "do", "SUCCEEDED", "30 min")
	seed("fax", steps{count: 1, state: "CALLING", direction: "do", outage: true, reason: "connection refused"})
	// Other calls succeed.
	seed("lone", steps{count: 1, state: "READY", direction: "do", outage: true, reason: "status 429"})
	recordCall("lone", "do", "SUCCEEDED", "10 s")
	// No success yet, but too few to blame the destination.
	seed("hot", steps{count: 4, state: "READY", direction: "do", outage: true, reason: "status 429"})
	seed("quota", steps{count: 5, state: "READY", direction: "do", outage: true, reason: "status 429"})
	// A later saga has succeeded.
	seed("keyed", steps{count: 5, state: "READY", direction: "do", outage: true, reason: "status 429"})
	recordCall("keyed", "do", "SUCCEEDED", "2 min")
	// The quota ran out during a backlog.
	seed("spent", steps{count: 5, state: "READY", direction: "do", outage: true, reason: "status 429"})
	recordCall("spent", "do", "SUCCEEDED", "30 min")
	exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules)
		VALUES ('hot', 2, 'y', '', 'booking', '{placed}', '{}')`)
	seed("deals", steps{count: 2, state: "READY", direction: "do"})
	seed("stamps", steps{count: 1, state: "EXPECTED", direction: "do"})
	seed("gifts", steps{count: 2, state: "READY", direction: "undo"})
	exec("UPDATE ebb.workers SET seen_at = now() - interval '1 min' WHERE worker_group IN ('do stamps', 'undo gifts')")
	seed("tax", steps{count: 2, state: "PARKED", direction: "do", reason: "rejected: status 422"})
	seed("loyalty", steps{count: 2, state: "READY", direction: "undo", outage: true, reason: "base_url ${env:LOYALTY_URL} is not set"})
	exec("UPDATE ebb.steps SET reason_code = 'invalid_env', failure_code = 'invalid_env', " +
		"failure_name = 'LOYALTY_URL' WHERE destination = 'loyalty'")
	recordCall("loyalty", "undo", "MISCONFIGURED", "0 s")
	seed("bank", steps{})
	exec("INSERT INTO ebb.compensation_holds (destination, active, reason) VALUES ('bank', true, '9 sagas failed because of bank')")

	exec(`UPDATE ebb.steps SET failure_code = 'http_status', failure_status = right(reason, 3)::int WHERE reason LIKE 'status %'`)
	exec(`UPDATE ebb.steps SET failure_code = 'unreachable' WHERE destination = 'fax'`)

	list, err := inspect.Causes(t.Context(), pool, store)
	require.NoError(t, err)
	const since = `since \d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ`
	want := map[string]struct {
		kind inspect.Code
		what string
		next string
	}{
		"crm": {
			inspect.DestinationPaused, `^Paused. kim paused crm: “it double-books”. 3 orders affected`, "ebb destination resume crm --reason TEXT",
		},
		"mail":   {inspect.DestinationFailing, `^API down. mail returned 503. 1 order affected ` + since + `$`, "ebb destination pause mail"},
		"fax":    {inspect.DestinationFailing, `^API down. fax could not be reached. .*\(connection refused\)$`, "ebb destination pause fax"},
		"lone":   {inspect.DestinationBehind, `^Queued. lone is busy`, "wait for the backlog"},
		"hot":    {inspect.DestinationBehind, `^Rate limited. hot returned 429. 4 bookings affected`, "to be retried"},
		"keyed":  {inspect.DestinationBehind, `^Rate limited. keyed`, "to be retried"},
		"quota":  {inspect.DestinationFailing, `^Rate limited. quota`, "ebb destination pause quota"},
		"spent":  {inspect.DestinationFailing, `^Rate limited. spent`, "ebb destination pause spent"},
		"deals":  {inspect.DestinationBehind, `^Queued. deals is busy. 2 orders affected ` + since, "wait for the backlog"},
		"stamps": {inspect.SagaUnattended, `No consumer is running for stamps`, "ebb run consumer"},
		"gifts":  {inspect.SagaUnattended, `No compensator is running for gifts`, "ebb run compensator"},
		"loyalty": {
			inspect.DestinationMisconfigured, `^Misconfigured. loyalty needs a valid value in LOYALTY_URL. 2 orders affected`,
			"set LOYALTY_URL",
		},
		"bank": {
			inspect.DestinationHeld, `^Undo on hold. bank has failed too many requests. No orders affected`,
			"ebb saga resolve --compensate --destination bank --step HELD --reason TEXT",
		},
	}
	require.Len(t, list, len(want))
	for _, c := range list {
		w := want[c.Impact.Destination]
		require.Equal(t, w.kind, c.Code, c.Message)
		require.Regexp(t, w.what, c.Message)
		require.Contains(t, c.Fix.String(), w.next)
		if c.Impact.Destination == "mail" {
			var after bool
			require.NoError(t, pool.QueryRow(t.Context(), "SELECT $1::timestamptz > now() - interval '45 min'", c.Since).Scan(&after))
			require.True(t, after, "the outage starts at the last success, not at the order's first attempt")
		}
	}
}
