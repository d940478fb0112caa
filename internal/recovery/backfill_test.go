package recovery

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/backfill"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/test/testkit"
)

// priorRow is a row that was written some minutes before its source was added.
type priorRow struct {
	minutes           int
	order, kind, name string
}

func (s *shop) writePrior(rows []priorRow) {
	for _, r := range rows {
		s.exec(fmt.Sprintf(`INSERT INTO public.outbox (created_at, cart, kind, body)
			VALUES (now() - interval '%d minutes', '%s', '%s', '{"name": "%s"}')`, r.minutes, r.order, r.kind, r.name))
	}
}

// setupLateShop returns a shop whose source was added after the rows.
func setupLateShop(t *testing.T, rows ...priorRow) *shop {
	t.Helper()
	return setupShop(t, shopOptions{columns: serialID + insertTime, dated: rows})
}

func backfillAll(c *Config) { c.Stream.Backfill = []string{"order"} }

func backfillLastHour(c *Config) {
	backfillAll(c)
	sinceAnHour(c)
}

// question returns the text of the source's open question, or "".
func (s *shop) question() string {
	s.t.Helper()
	set, err := sources.Load(s.t.Context(), s.pool)
	require.NoError(s.t, err)
	q, err := backfill.Open(s.t.Context(), s.pool, set, "order")
	require.NoError(s.t, err)
	if q == nil {
		return ""
	}
	return q.String()
}

func (s *shop) previewBackfill(options ...option) *StreamResult {
	s.t.Helper()
	r := s.newRecovery(options...)
	defer r.Close()
	plan, err := r.PlanSource(s.t.Context(), "order")
	require.NoError(s.t, err)
	out := plan.PreviewBackfill(s.t.Context())
	require.NoError(s.t, out.Err())
	return out
}

func TestBackfill_SendsEachRowSinceItsTimeOnce(t *testing.T) {
	t.Parallel()
	s := setupLateShop(t,
		priorRow{300, "old", "Placed", "handled"},
		priorRow{200, "open", "Placed", "authorized"},
		priorRow{30, "open", "Due", "capture"},
		priorRow{20, "new", "Placed", "placed"},
		priorRow{10, "new", "Due", "shipped"})
	require.Contains(t, s.question(), "already had 5 rows")
	s.write("live", "live")
	s.exec(`INSERT INTO public.outbox (cart, kind, body) VALUES ('new', 'Viewed', '{}')`) // overtakes nothing
	s.requireCalls("live")
	s.write("new", "returned") // is still in the slot

	preview := s.previewBackfill(backfillLastHour)
	require.Equal(t, map[string]int{"Placed": 1, "Due": 2}, preview.Backfill.Types)
	require.Equal(t, 2, preview.Backfill.Aggregates)
	require.Equal(t, 1, preview.Backfill.Divided)
	require.Equal(t, 1, preview.Prior, "the rows of other old orders are not compared")
	require.NotEmpty(t, s.question())

	require.NoError(t, s.repair(backfillLastHour).Err())
	s.deliver()
	require.ElementsMatch(t, []string{"live", "capture", "placed", "shipped", "returned"}, s.calls)
	require.Equal(t, []string{"placed", "shipped", "returned"}, slices.DeleteFunc(slices.Clone(s.calls), func(name string) bool {
		return name == "live" || name == "capture"
	}))
	require.Empty(t, s.question())
	require.Len(t, s.query("SELECT reason FROM ebb.operator_actions WHERE action LIKE 'backfill since 2%'"), 1)

	// Neither a repeated answer nor the loss of the topic sends anything more.
	require.Zero(t, s.repair(backfillLastHour).Backfill.Rows)
	s.deleteGroups()
	s.deleteTopics(testkit.TopicOrder)
	repaired := s.repair()
	require.NoError(t, repaired.Err())
	require.Equal(t, 2, repaired.Prior)
	s.deliver()
	require.Len(t, s.calls, 5)
}

func TestBackfill_HoldsWhatOtherRowsMakeDoubtful(t *testing.T) {
	t.Parallel()
	s := setupLateShop(t,
		priorRow{61, "retried", "Placed", "handled"},
		priorRow{59, "retried", "Placed", "retry"},
		priorRow{30, "canceled", "Placed", "canceled"},
		priorRow{20, "shipped", "Placed", "overtaken"},
		priorRow{10, "plain", "Placed", "plain"})
	s.exec(`INSERT INTO public.outbox (cart, kind, body) VALUES ('canceled', 'Canceled', '{}')`)
	s.write("shipped", "shipment")
	s.requireCalls("shipment")

	out := s.repair(backfillLastHour)
	requireHeld(t, out, 3, "a later event of the aggregate has been processed (Canceled)")
	require.Equal(t, 1, out.Backfill.Rows, "held rows are not sent")
	require.Contains(t, out.Held[1].Reason, "the backfill leaves out a row")
	require.Contains(t, out.Held[2].Reason, "a later event of the aggregate has been processed (Due)")
	s.requireCalls("shipment plain")
	require.Empty(t, s.question(), "the held events are reported instead")

	s.releaseHeld("canceled")
	s.requireCalls("shipment plain") // even a careless release does not charge the canceled order
}

func TestBackfill_HoldsWhatAnotherSourceMayHaveDelivered(t *testing.T) {
	t.Parallel()
	s := setupLateShop(t, priorRow{10, "1", "Placed", "delivered"}, priorRow{-10, "2", "Placed", "after the removal"})
	file := strings.Replace(s.file, "aggregate: order", "aggregate: nine\naggregate_value: order", 1)
	former, err := sources.Parse("nine.yaml", []byte(file))
	require.NoError(t, err)
	_, err = s.store.Definitions.RegisterSource(t.Context(), former)
	require.NoError(t, err)
	_, err = s.store.Definitions.RemoveSource(t.Context(), "nine")
	require.NoError(t, err)
	require.Contains(t, s.question(), "source nine read that table until")
	require.Zero(t, s.previewBackfill(backfillAll).HeldCount, "a source without a destination has delivered nothing")

	s.subscribe("charge", "nine", "Placed")
	preview := s.previewBackfill(backfillAll)
	require.Equal(t, 1, preview.Backfill.Rows)
	require.Equal(t, 1, preview.HeldCount)
	require.Equal(t, "1", preview.Held[0].AggregateID)
	require.Contains(t, preview.Held[0].Reason, "source nine")
}

func TestBackfill_IsFinishedAfterAnInterruption(t *testing.T) {
	t.Parallel()
	s := setupLateShop(t, priorRow{90, "1", "Placed", "handled"}, priorRow{20, "2", "Placed", "placed"}, priorRow{10, "2", "Due", "shipped"})
	stream := republish.ForSource(s.config(backfillLastHour).Stream, "order")
	require.NoError(t, stream.Find(t.Context(), 0))
	// Kafka gets the rows, but their gap cannot be closed.
	s.own.Exec("ebb", "ALTER TABLE ebb.gaps ADD CONSTRAINT interrupted CHECK (resolution IS NULL) NOT VALID")
	require.ErrorContains(t, stream.Apply(t.Context(), false, nil), "interrupted")
	stream.Close()
	s.own.Exec("ebb", "ALTER TABLE ebb.gaps DROP CONSTRAINT interrupted")
	s.write("2", "returned")

	require.NotEmpty(t, s.question())
	_, err := backfill.Decline(t.Context(), s.declinedConfig(), "order", by)
	require.ErrorIs(t, err, backfill.ErrUnfinished)
	require.NoError(t, s.repair().Err())
	s.requireCalls("placed shipped returned")
	require.Empty(t, s.question())
}

func TestBackfill_TellsRowsByTimeAfterTheKeyWasCorrected(t *testing.T) {
	t.Parallel()
	s := setupLateShop(t, priorRow{90, "1", "Placed", "handled"}, priorRow{20, "2", "Placed", "placed"})
	s.exec("ALTER TABLE public.outbox ADD COLUMN reference text", "UPDATE public.outbox SET reference = 'order-' || cart")
	s.applySource(strings.Replace(s.file, "key: cart", "key: reference", 1))
	require.Contains(t, s.question(), "already had 2 rows")
	require.NoError(t, s.repair(backfillLastHour).Err())
	s.requireCalls("placed")

	s.dropSlot()
	out := s.repair()
	require.NoError(t, out.Err())
	require.Equal(t, 1, out.Prior)
	s.requireCalls("placed")
}

func TestBackfill_SurvivesARestore(t *testing.T) {
	t.Parallel()
	s := setupShop(t, shopOptions{columns: serialID + insertTime, remote: true, dated: []priorRow{{10, "1", "Placed", "placed"}}})
	restore := s.backUp()
	require.NoError(t, s.repair(backfillLastHour).Err())
	s.requireCalls("placed")
	s.publishOwn()
	restore()
	require.NoError(t, s.recoverAll(Decisions{}).Err())
	require.Empty(t, s.question(), "the journal has the answer")
	require.Zero(t, s.repair(backfillAll).Backfill.Rows)
	s.requireCalls("placed")
}

func TestBackfill_IsInDoubtIfItsAnswerMayBeLost(t *testing.T) {
	t.Parallel()
	s := setupShop(t, shopOptions{columns: serialID + insertTime, remote: true, dated: []priorRow{{10, "1", "Placed", "placed"}}})
	restore := s.backUp()
	require.NoError(t, s.repair(backfillLastHour).Err())
	s.requireCalls("placed")
	restore()
	s.loseKafka()
	s.recoverAll(acceptLoss)
	require.NoError(t, s.recoverSource("order", acceptLoss).Err())
	require.NotEmpty(t, s.question())

	out := s.repair(backfillLastHour)
	require.NoError(t, out.Err())
	require.Equal(t, 1, out.InDoubtCount)
	s.requireCalls("placed")
}

func TestBackfill_QuestionIsRestoredWithItsSource(t *testing.T) {
	t.Parallel()
	s := setupShop(t, shopOptions{columns: serialID, remote: true})
	restore := s.backUp()
	s.exec("CREATE TABLE public.trips (id serial PRIMARY KEY, aggregateid text, type text, payload jsonb)",
		"INSERT INTO public.trips DEFAULT VALUES", cdc.CreatePublicationSQL("ebb_outbox_trip", "public.trips"))
	s.applySource("aggregate: trip\noutbox: {table: public.trips, database: '" + s.spec.Outbox.Database + "'}")
	s.publishOwn()
	restore()
	s.recoverAll(Decisions{})
	require.Contains(t, backfill.Warnings(t.Context(), s.pool, "trip")[0], "already had 1 row ")

	for _, want := range []bool{true, false} {
		declined, err := backfill.Decline(t.Context(), s.declinedConfig(), "trip", by)
		require.NoError(t, err)
		require.Equal(t, want, declined)
	}
	require.Empty(t, backfill.Warnings(t.Context(), s.pool, "trip"))
	require.Empty(t, s.question(), "that table was empty")
}
