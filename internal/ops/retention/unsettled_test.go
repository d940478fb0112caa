package retention_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/retention"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// No problem about money may end because time has passed, so its order must outlive the retention period.
func TestCleaner_KeepsOrderUntilItsProblemIsSettled(t *testing.T) {
	t.Parallel()
	accept := func(kind, name string) func(*bundle) {
		return func(b *bundle) {
			require.NoError(b.t, sagastore.AcceptLoss(b.t.Context(), b.pool, kind, name, sagastore.Action{Who: "ops", Reason: "not needed"}))
			b.exec("UPDATE ebb.operator_actions SET at = now() - interval '10 days'")
		}
	}
	for name, test := range map[string]struct {
		cause    string // SQL that gives order "open" the problem
		settle   func(*bundle)
		accepted []string // audit entries that must remain
	}{
		"delayed outcome": {
			cause: `INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, key, headers, webhook, created_at)
				VALUES ('saga', 0, 0, 'status 503', 'open', '[]', 'order', now() - interval '20 days')`,
			settle: func(b *bundle) { b.exec("UPDATE ebb.dead_letters SET resolution = 'dismissed'") },
		},
		"skipped cancel": {
			cause: `UPDATE ebb.sagas SET created_at = now() - interval '20 days';
				INSERT INTO ebb.operations (action, selection, who, reason, rate, state, created_at, finished_at)
				VALUES ('cancel', '', 'ops', 'fraud', 0, 'FINISHED', now() - interval '19 days', now() - interval '19 days');
				INSERT INTO ebb.operation_items
					(operation, number, saga_id, destination, direction, epoch, state, changed, aggregate_type, aggregate_id)
				SELECT 1, 1, id, '', '', 1, 'SKIPPED', true, aggregate_type, aggregate_id FROM ebb.sagas WHERE aggregate_id = 'open'`,
			settle: accept("operation", "1"), accepted: []string{"operation 1"},
		},
		"missed event": {
			cause: `INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules, removed, applied_at)
				SELECT 'crm', version, '', '', 'order', '{OrderCreated}', '{}', version = 2, now() - days * interval '1 day'
				FROM (VALUES (1, 40), (2, 22), (3, 18)) AS v (version, days)`,
			settle: accept("destination", "crm"), accepted: []string{"destination crm"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.read(b.openStore(), oldEvent("settled", 1, 30), oldEvent("open", 1, 20))
			b.age("settled", 30)
			b.age("open", 20)
			b.exec(test.cause)
			cleaner, err := retention.New(b.cfg)
			require.NoError(t, err)
			remainingOrders := func() []string {
				_, err := cleaner.Run(t.Context())
				require.NoError(t, err)
				return b.texts("SELECT aggregate_id FROM ebb.sagas")
			}

			require.Equal(t, []string{"open"}, remainingOrders())
			require.Equal(t, []string{"open"}, remainingOrders(), "the first run deleted the evidence")
			test.settle(b)
			require.Empty(t, remainingOrders())
			require.Empty(t, b.texts("SELECT action FROM ebb.operations"))
			require.ElementsMatch(t, test.accepted, b.texts("SELECT target FROM ebb.operator_actions"))
		})
	}
}

func TestRun_KeepsAMissedEventThatHasNoSaga(t *testing.T) {
	t.Parallel()
	b := setup(t)
	store := b.openStore()
	b.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules, removed, applied_at, refused_since)
		VALUES ('crm', 1, '', '', 'trip', '{Booked}', '{}', false, now() - interval '18 days', now() - interval '22 days');
		INSERT INTO ebb.events (id, type, aggregate_type, aggregate_id, aggregate_version, schema_id, body, encrypted, created_at)
		SELECT gen_random_uuid(), 'Booked', 'trip', id, 1, 0, '{}', false, now() - days * interval '1 day'
		FROM (VALUES ('earlier', 30), ('missed', 20)) AS v (id, days)`)
	cleaner, err := retention.New(b.cfg)
	require.NoError(t, err)
	remainingTrips := func() []string {
		_, err := cleaner.Run(t.Context())
		require.NoError(t, err)
		return b.texts("SELECT aggregate_id FROM ebb.events")
	}

	require.Equal(t, []string{"missed"}, remainingTrips())
	missed, err := store.Inbox.MissedEvents(t.Context(), 1)
	require.NoError(t, err)
	require.Len(t, missed, 1)
	require.False(t, missed[0].Replayable, "the event is past retention")

	by := sagastore.Action{Who: "ops", Reason: "entered manually"}
	require.NoError(t, sagastore.AcceptLoss(t.Context(), b.cfg.Pool, "destination", "crm", by))
	require.Empty(t, remainingTrips())
}
