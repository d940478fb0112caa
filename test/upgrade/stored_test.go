package upgrade

import (
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// startWithHeldEvents starts the earlier version, which holds the events of two orders. It is to release only the first.
func startWithHeldEvents(t *testing.T) (in *installation, released, stillHeld openOrder) {
	in = newInstallation(t)
	released = in.writeUnordered("events-released")
	stillHeld = in.writeUnordered("events-held")
	in.earlier.migrateAndApply()
	in.start(in.earlier, allServices...)
	in.holdUnordered(released, stillHeld)
	return in, released, stillHeld
}

func TestStoredData_OpensAfterUpgrade(t *testing.T) {
	t.Parallel()
	in, released, stillHeld := startWithHeldEvents(t)
	finished := in.finish(append(in.open(retriedDeadLetter), released))
	opened := in.openEveryState()

	if !in.hasColumn("ebb.steps", "requests") {
		in.logf("migrating beside the services of b5ffda82")
		require.Contains(t, in.later.Run(harness.ExitRejected, "admin", "migrate"), "ebb run compensator")
	}
	opened = append(opened, in.open(callerKilled)...)
	opened = append(opened, in.open(eventUnread)...)
	in.stop(in.earlier, compensator)
	opened = append(opened, in.open(undoNotStarted)...)
	in.stopAll(in.earlier)

	in.logf("migrating with the later version")
	require.Contains(t, in.later.With(harness.JSONEvents).Run(harness.ExitUsage, "admin", "migrate"), "cannot change to JSON")
	in.later.AwaitCLI(func(_ string, code int) bool { return code != harness.ExitRejected }, "admin", "migrate") // one was killed
	in.later.migrateAndApply()
	require.Equal(t, describeSchema(t, testkit.Pool(t, testkit.DB(t, sagastore.Migrate))), describeSchema(t, in.db))
	in.current = in.later
	in.start(in.later, allServices...)
	in.view(opened)

	in.logf("finishing the orders with the later version")
	in.requireExactEnd(slices.Concat(finished, in.finish(append(opened, stillHeld))))
	in.requireCurrentWords()
}

func TestStoredData_BackupIsRestored(t *testing.T) {
	t.Parallel()
	in, released, stillHeld := startWithHeldEvents(t)
	finished := in.finish(in.open(retriedDeadLetter))
	opened := append(in.openEveryState(), released)

	in.logf("taking a backup")
	in.cluster.Dump("ebb")
	in.db.Reset()

	// Only Kafka has what follows: the events of new orders, the results of calls, and the journal of the operator's actions.
	in.logf("finishing most orders with the earlier version")
	var remaining []openOrder
	opened = slices.DeleteFunc(opened, func(o openOrder) bool {
		remains := slices.Contains([]string{"parked-in-doubt", "dead-letter", "canceled-later", "handler-canceled-later"}, o.scenario.name)
		if remains {
			remaining = append(remaining, o)
		}
		return remains
	})
	for _, s := range allServices {
		in.shop.api.answerSlowCalls(s.calls)
	}
	finished = append(finished, in.finish(opened)...)
	remaining = append(remaining, in.open(afterBackup...)...)
	in.awaitPublished()
	in.stopAll(in.earlier)
	actions := in.texts(actionsSQL)

	in.logf("restoring the backup with the later version")
	in.cluster.Load("ebb")
	in.db.Reset()
	in.awaitSilentHeartbeats()
	in.current = in.later
	require.NotContains(t, in.later.Run(harness.ExitHeld, "recover", "--reason", "upgrade test"), "LOSS")
	require.Subset(t, in.texts(actionsSQL), actions, "the journal has every action")
	in.later.migrateAndApply()
	in.start(in.later, allServices...)
	in.view(remaining)

	in.logf("finishing the orders with the later version")
	orders := slices.Concat(finished, in.unblock(append(remaining, stillHeld)))
	in.denyLostCalls(orders)
	in.requireExactEnd(orders)
	in.requireCurrentWords()
}

// actionsSQL lists the operators' actions without their names, which a migration may translate.
const actionsSQL = "SELECT concat_ws(' ', at, target, reason) FROM ebb.operator_actions"

// retriedDeadLetter leaves a closed dead letter once it is finished.
var retriedDeadLetter = scenario{
	name: "retried-dead-letter", events: []string{placed},
	open:    writeRenamedShipment,
	states:  []string{"dead letter unmentioned"},
	finish:  retryRenamedShipment,
	effects: "stock payment capture", outcomes: "COMPLETED COMPLETED",
}

// afterBackup are orders of which a backup knows nothing.
var afterBackup = []scenario{
	{
		name: "canceled-after-restore", events: []string{placed},
		states:  []string{"saga COMPLETED"},
		finish:  write(canceled),
		effects: "stock payment refund release", outcomes: "COMPENSATED",
	},
	{
		name: "confirmed-before-restore", answers: answers{"payment": lost}, events: []string{placed},
		open:    confirm("payment"),
		states:  []string{"saga COMPLETED"},
		finish:  write(canceled),
		effects: "stock payment refund release", outcomes: "COMPENSATED",
	},
	{
		name: "outcome-retried-before-restore", answers: answers{"outcome": broken}, events: []string{placed},
		open:    retryOutcome,
		effects: "stock payment", outcomes: "COMPLETED",
	},
}

// retryOutcome has the operator retry an outcome that the shop has failed to take.
func retryOutcome(in *installation, o *order) {
	in.awaitStates(o, "outcome unsent")
	letters := in.texts("SELECT id::text FROM ebb.dead_letters WHERE key = convert_to($1, 'UTF8') AND resolution = ''", o.id)
	in.operate(append([]string{"dlq", "retry"}, letters...)...)
}

// denyLostCalls answers for the calls that a recovery has put in doubt, until the orders have ended. None was made.
func (in *installation) denyLostCalls(orders []*order) {
	const sql = `SELECT concat_ws(' ', saga_id, destination, direction) FROM ebb.steps
		WHERE (doubt = 'history' OR doubt <> '' AND direction = 'undo') AND state IN ('PARKED', 'RESOLVING')`
	in.await(func() (bool, string) {
		for _, step := range in.texts(sql) {
			// The command is refused while a lookup is in flight.
			in.current.Exec(slices.Concat([]string{"saga", "record", "not-happened"}, strings.Fields(step), confirmed)...)
		}
		wrong := in.shop.mismatches(orders)
		return len(wrong) == 0, strings.Join(wrong, "\n")
	})
}

// awaitPublished waits until Kafka has everything that Ebb's outbox has now.
func (in *installation) awaitPublished() {
	end := in.texts("SELECT pg_logical_emit_message(true, 'upgrade test', '')::text")[0]
	const sql = `SELECT slot_name::text FROM pg_replication_slots
		WHERE database = current_database() AND confirmed_flush_lsn < $1::text::pg_lsn`
	in.await(func() (bool, string) { return len(in.texts(sql, end)) == 0, "the relay is behind" })
}

// awaitSilentHeartbeats waits until the heartbeats in a restored backup are too old to pass for running services.
func (in *installation) awaitSilentHeartbeats() {
	in.await(func() (bool, string) {
		instances, err := heartbeat.Instances(in.t.Context(), in.db)
		require.NoError(in.t, err)
		return !slices.ContainsFunc(instances, heartbeat.Instance.Alive), "the backup's heartbeats are recent"
	})
}

// requireCurrentWords requires that the retries of dead letters are on record, under today's name.
func (in *installation) requireCurrentWords() {
	for _, sql := range []string{
		"SELECT resolution FROM ebb.dead_letters", "SELECT resolution FROM ebb.held_events", "SELECT action FROM ebb.operator_actions",
	} {
		words := in.texts(sql)
		require.Contains(in.t, words, "retried", sql)
		require.NotContains(in.t, words, "redriven", sql)
	}
}

func (in *installation) hasColumn(table, column string) bool {
	return slices.Contains(in.texts("SELECT attname::text FROM pg_attribute WHERE attrelid = $1::text::regclass", table), column)
}

// schemaSQL describes schema ebb, except for the daily partitions. It has the positions of a type's fields, by which
// they are written, but not those of a table's columns.
const schemaSQL = `WITH relations AS (SELECT * FROM pg_class WHERE relnamespace = 'ebb'::regnamespace AND NOT relispartition)
SELECT concat_ws(' ', r.relname, a.attname, format_type(a.atttypid, a.atttypmod), a.attnotnull, a.attstattarget,
		pg_get_expr(d.adbin, d.adrelid), CASE r.relkind WHEN 'c' THEN a.attnum END)
	FROM relations r JOIN pg_attribute a ON a.attrelid = r.oid AND a.attnum > 0 AND NOT a.attisdropped
	LEFT JOIN pg_attrdef d ON (d.adrelid, d.adnum) = (a.attrelid, a.attnum)
UNION ALL SELECT pg_get_indexdef(oid) FROM relations WHERE relkind IN ('i', 'I')
UNION ALL SELECT concat_ws(' ', relname, relacl) FROM relations
UNION ALL SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid IN (SELECT oid FROM relations)
UNION ALL SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE tgrelid IN (SELECT oid FROM relations) AND NOT tgisinternal
UNION ALL SELECT pg_get_functiondef(oid) FROM pg_proc WHERE pronamespace = 'ebb'::regnamespace
ORDER BY 1`

func describeSchema(t *testing.T, db *pgxpool.Pool) []string { return texts(t, db, schemaSQL) }
