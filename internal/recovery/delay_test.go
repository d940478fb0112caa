package recovery

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// setupDelayedShop returns a shop in which billing waits for the event's time, and shipping for billing. Neither is idempotent.
func setupDelayedShop(t *testing.T) *shop {
	s := setupShop(t, shopOptions{columns: serialID, remote: true})
	events := []string{"Placed", "Due"}
	file := func(name string, rules saga.Rules) sagastore.Destination {
		rules.MaxAttempts = 3
		return sagastore.Destination{Name: name, Hash: "2", Source: []byte(name), Aggregate: "order", EventTypes: events, Rules: rules}
	}
	_, err := storetest.Add(t.Context(), s.store, []sagastore.Destination{
		file("billing", saga.Rules{Delay: saga.Delay{Path: "$.at"}}),
		file("shipping", saga.Rules{After: []string{"billing"}}),
	})
	require.NoError(t, err)
	return s
}

// schedule writes and consumes an order's event, whose call is due at a time.
func (s *shop) schedule(order string, at time.Time) {
	const insert = `INSERT INTO public.outbox (cart, body) VALUES ('%[1]s', '{"name": "%[1]s", "at": "%[2]s"}')`
	s.exec(fmt.Sprintf(insert, order, at.Format(time.RFC3339Nano)))
	s.deliver()
}

func TestRecovery_DoubtsOnlyDelaysThatEndedInTheLostPeriod(t *testing.T) {
	t.Parallel()
	s := setupDelayedShop(t)
	tomorrow := time.Now().Add(24 * time.Hour)
	s.schedule("asleep", tomorrow)
	s.schedule("woken", tomorrow)
	// A short delay could end too early, so the test brings the end of a long one forward.
	s.own.Exec("ebb", `UPDATE ebb.steps SET not_before = now(), next_attempt_at = now()
		WHERE destination = 'billing' AND saga_id = (SELECT id FROM ebb.sagas WHERE aggregate_id = 'woken')`)
	restore := s.backUp()
	require.NoError(t, s.store.Operator.Pause(t.Context(), "shipping", 0, by))
	s.publishOwn() // this shop commits no offsets, so only the pause reveals the restore
	s.requireCalls("woken")
	s.schedule("new-asleep", tomorrow)
	s.schedule("new-due", time.Now())
	s.requireCalls("woken new-due")
	restore() // Kafka has neither result

	requireRejected(t, s.verify(), dbidentity.RolledBack)
	require.NoError(t, s.recoverAll(Decisions{}).Err())
	s.requireCalls("woken new-due")
	require.ElementsMatch(t, []string{"woken billing", "woken shipping", "new-due billing", "new-due shipping"},
		s.query("SELECT aggregate_id || ' ' || destination FROM ebb.steps JOIN ebb.sagas ON id = saga_id WHERE doubt <> ''"))

	for _, order := range []string{"asleep", "new-asleep"} {
		sagas, err := s.store.Views.SagasOf(t.Context(), sagastore.Key{Type: "order", ID: order})
		require.NoError(t, err)
		require.Equal(t, saga.At(tomorrow), sagas[0].Step("billing", saga.Do).Due)
		require.NoError(t, s.store.Operator.SendNow(t.Context(), sagas[0].ID, "billing", by))
	}
	s.requireCalls("woken new-due asleep new-asleep")
}
