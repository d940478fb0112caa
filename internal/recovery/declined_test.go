package recovery

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/backfill"
	"github.com/ebbline/ebb/internal/recovery/declined"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func (s *shop) declinedConfig() declined.Config {
	return declined.Config{Env: s.env, Store: s.store, Decoder: s.kafka.Codec}
}

// setRule gives the event type Placed a rule instead of id.
func (s *shop) setRule(rule string) {
	s.applySource(strings.Replace(s.file, "Placed: id", "Placed: "+rule, 1))
}

// place commits an event of the type Placed.
func (s *shop) place(order, name string) {
	s.exec(fmt.Sprintf(`INSERT INTO public.outbox (cart, kind, body) VALUES ('%s', 'Placed', '{"name": "%s"}')`, order, name))
}

func TestDeclined_RowsThatABackfillLeavesOutAreNotChargedAgain(t *testing.T) {
	t.Parallel()
	s := setupLateShop(t, priorRow{90, "1", "Placed", "handled"}, priorRow{20, "2", "Placed", "missed"})
	s.setRule("$.name")
	require.NoError(t, s.repair(backfillLastHour).Err())
	s.place("1", "handled")
	s.place("2", "missed")
	s.requireCalls("missed")
}

// Release 0.3 has recorded only the answer. A rule may also be added after it.
func TestDeclined_RowsAreReadAfterTheAnswer(t *testing.T) {
	t.Parallel()
	s := setupLateShop(t, priorRow{90, "1", "Placed", "handled"}, priorRow{80, "2", "Placed", "republished"})
	s.applySource(strings.Replace(s.file, "Canceled: id", "Canceled: id, Due: once", 1))
	require.NoError(t, backfill.KeepDeclined(t.Context(), s.declinedConfig(), "order"))
	require.Empty(t, s.query("SELECT source FROM ebb.declined_scans"), "the question is open")

	require.NoError(t, sagastore.AcceptLoss(t.Context(), s.pool, "source", "order", by))
	require.NoError(t, backfill.KeepDeclined(t.Context(), s.declinedConfig(), "order"))
	s.setRule("once")
	s.place("3", "live") // is in the table, but does not predate the source
	require.NoError(t, backfill.KeepDeclined(t.Context(), s.declinedConfig(), "order"))
	require.Equal(t, []string{"2"}, s.query("SELECT sum(cardinality(keys))::text FROM ebb.declined_rows"))

	s.place("1", "handled")
	s.requireCalls("live")
}

func TestDeclined_RowsAreToldByTimeAfterTheKeyWasCorrected(t *testing.T) {
	t.Parallel()
	s := setupLateShop(t, priorRow{90, "1", "Placed", "handled"})
	s.setRule("once")
	s.exec("ALTER TABLE public.outbox ADD COLUMN reference text DEFAULT 'order-1'")
	s.applySource(strings.Replace(s.file, "key: cart", "key: reference", 1))
	require.NoError(t, declined.Keep(t.Context(), s.declinedConfig(), "order"))
	s.place("1", "handled")
	s.requireCalls("")
}

func TestDeclined_ValuesSurviveARestoreAndThePruningOfTheirRows(t *testing.T) {
	t.Parallel()
	rows := []priorRow{{90, "1", "Placed", "handled"}, {80, "2", "Placed", "also handled"}}
	s := setupShop(t, shopOptions{columns: serialID + insertTime, remote: true, dated: rows})
	s.setRule("$.name")
	restore := s.backUp()
	_, err := backfill.Decline(t.Context(), s.declinedConfig(), "order", by)
	require.NoError(t, err)
	s.exec("DELETE FROM public.outbox")
	s.publishOwn()
	s.place("1", "handled") // the recovery is the first to read it
	s.publishSource()
	restore()
	require.NoError(t, s.recoverAll(Decisions{}).Err())

	s.place("2", "also handled")
	s.place("3", "new")
	s.requireCalls("new")
	require.Equal(t, []string{"repeat", "repeat", "create"}, s.query("SELECT kind FROM ebb.sagas ORDER BY aggregate_id"))
}

func TestDeclined_BackfilledRowRepeatsOneThatIsLeftOut(t *testing.T) {
	t.Parallel()
	s := setupLateShop(t, priorRow{20, "1", "Placed", "handled"}, priorRow{90, "1", "Placed", "handled"})
	s.setRule("$.name")
	requireHeld(t, s.repair(backfillLastHour), 1, "the backfill leaves out a row")
	s.requireCalls("")
	s.releaseHeld("handled")
	s.requireCalls("")
}
