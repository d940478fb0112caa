package sagastore

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
)

const bookingLifecycle = "created_by: Placed\ncanceled_by: Canceled\ncancel_reason: $.why\n"

// hotel is a store with the unversioned source booking on topic "hotel". Destination pay receives its
// creates, and crm its changes.
type hotel struct {
	*testBundle
	topic string
	// log is the topic's only partition.
	log []*Event
}

var hotelTopicID = uuid.UUID{1}

func setupHotel(t *testing.T) *hotel {
	t.Helper()
	h := &hotel{testBundle: setup(t), topic: "hotel"}
	h.cfg.Watermark = func(_ context.Context, topic string) (*Watermark, error) {
		if topic != h.topic {
			return &Watermark{}, nil
		}
		return &Watermark{TopicID: hotelTopicID, Ends: map[int32]int64{0: int64(len(h.log))}}, nil
	}
	return h
}

func startHotel(t *testing.T) *hotel {
	t.Helper()
	h := setupHotel(t)
	h.register("booking", bookingLifecycle)
	h.addDestinations()
	return h
}

func (h *hotel) register(aggregate, keys string) {
	h.t.Helper()
	spec, err := sources.Parse("source.yaml", []byte("aggregate: "+aggregate+"\ntopic: "+h.topic+"\n"+keys))
	require.NoError(h.t, err)
	_, err = h.Definitions.RegisterSource(h.t.Context(), spec)
	require.NoError(h.t, err)
}

func (h *hotel) addDestinations() {
	h.t.Helper()
	pay := dest("pay").on("Placed")
	crm := dest("crm").on("Moved")
	books := dest("books").on("Placed")
	pay.Aggregate = "booking"
	crm.Aggregate = "booking"
	books.Aggregate = "invoice"
	_, err := h.replace(h.t.Context(), []Destination{pay, crm, books})
	require.NoError(h.t, err)
}

// hotelEvent describes an event to publish. Its ID is eventID(id).
type hotelEvent struct {
	id        int
	eventType string
	booking   string
}

// publish appends an event to the topic.
func (h *hotel) publish(b hotelEvent) *Event {
	offset := int64(len(h.log))
	now := time.Now()
	body := []byte(`{"why":"sick"}`)
	e := &Event{
		ID: eventID(b.id), Type: b.eventType, Aggregate: Key{"booking", b.booking}, Version: offset + 1, Unversioned: true,
		Payload: body, Body: body, CreatedAt: now, Origin: Origin{Position: Position{h.topic, 0, offset}, Timestamp: now},
	}
	h.log = append(h.log, e)
	return e
}

// publishUnrelated takes up an offset with another booking's event, which has no subscriber.
func (h *hotel) publishUnrelated() {
	h.publish(hotelEvent{id: 9, eventType: "Other", booking: "other"})
}

func (h *hotel) poll(dest, aggregate string) Poll {
	p := Poll{Reader: Reader{Name: "ebb." + dest, Destination: dest, TopicIDs: map[string][16]byte{h.topic: hotelTopicID}}}
	for _, e := range h.log {
		if e.Aggregate.Type == aggregate {
			p.Records = append(p.Records, recordAt(e.Origin.Position, e))
		}
	}
	return p
}

// consume reads all bookings from the start of the topic, as a destination or, for "", as the
// compensator. It returns the number of dead letters.
func (h *hotel) consume(dest string) int {
	h.t.Helper()
	got, err := h.Inbox.Ingest(h.t.Context(), h.poll(dest, "booking"))
	require.NoError(h.t, err)
	return got[0].DeadLetters
}

func (h *hotel) states() []string {
	return h.texts("SELECT state FROM ebb.sagas ORDER BY id")
}

// placeAndCharge publishes the Placed event eventID(n) and completes its step at pay.
func (h *hotel) placeAndCharge(n int, booking string) {
	h.t.Helper()
	h.publish(hotelEvent{id: n, eventType: "Placed", booking: booking})
	h.consume("pay")
	h.do("pay", succeeded)
}

func (h *hotel) startCompensation(n int) {
	h.t.Helper()
	signals := []Signal{{Begin: &Begin{Saga: eventID(n)}}}
	require.NoError(h.t, h.Compensations.Compensate(h.t.Context(), Reader{Name: "ebb.compensator"}, signals))
}

func TestCancel_FirstPositionCounts(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.placeAndCharge(1, "bk")
	h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "bk"})
	h.publish(hotelEvent{id: 3, eventType: "Placed", booking: "bk"})
	h.consume("pay") // the compensator lags
	require.Equal(t, "canceled: sick", h.saga(1).Reason)
	require.Empty(t, h.claim("pay"), "the new create waits for the undo")
	h.startCompensation(1)
	require.Equal(t, saga.Undo, h.do("pay", succeeded).Dir)
	require.Equal(t, eventID(3), h.do("pay", succeeded).Saga)

	h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "bk"})
	require.Zero(t, h.consume("")+h.consume("pay"))
	require.Equal(t, []string{"COMPENSATED", "COMPLETED"}, h.states())

	reused := h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "bk"})
	reused.Payload = []byte(`{"why":"other"}`)
	require.Equal(t, 1, h.consume(""))
	require.Equal(t, []string{string(DeadLetterDoubtfulCancel)}, h.texts("SELECT code FROM ebb.dead_letters"))
	require.Equal(t, []string{"COMPENSATED", "COMPLETED"}, h.states())
	require.NoError(t, h.retryOldest(reused))
	require.Equal(t, []string{"COMPENSATED", "FAILING"}, h.states())
}

func TestCancel_FollowsAggregateToAnotherPartition(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.publishUnrelated()
	h.placeAndCharge(1, "bk")
	e := h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "bk"})
	e.Version = 1
	e.Origin.Position = Position{"hotel", 1, 0}
	require.Zero(t, h.consume(""))
	require.Equal(t, []string{"FAILING"}, h.states())
}

// The source's file no longer maps a version, or its first file never did.
func TestCancel_WithoutVersionAfterVersionedEventsIsDeadLetter(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	placed := h.publish(hotelEvent{id: 1, eventType: "Placed", booking: "bk"})
	placed.Unversioned = false
	placed.Version = 7
	h.consume("pay")
	h.do("pay", succeeded)
	cancel := h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "bk"})
	require.Equal(t, 1, h.consume(""))
	require.Equal(t, []string{"COMPLETED"}, h.states())

	require.NoError(t, h.retryOldest(cancel))
	h.publish(hotelEvent{id: 3, eventType: "Placed", booking: "bk"})
	require.Zero(t, h.consume("pay"))
	require.Equal(t, []string{"FAILING", "RUNNING"}, h.states())
}

func TestCancel_BeforeAnyCreateParksTheCreate(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.publish(hotelEvent{id: 1, eventType: "Canceled", booking: "bk"})
	h.publish(hotelEvent{id: 2, eventType: "Placed", booking: "bk"})
	h.consume("pay")
	require.Contains(t, h.saga(2).Attention, "cancel arrived before this create")
	require.Empty(t, h.claim("pay"))
	require.NoError(t, h.Retry(t.Context(), eventID(2), "pay", saga.Do, Action{Who: "anna", Reason: "test"}))
	h.do("pay", succeeded)
}

func TestIngest_RejectedCreateVoidsEventsUntilNextCreate(t *testing.T) {
	t.Parallel()
	for _, whole := range []int{longHistory, 0} {
		h := startHotel(t)
		h.histories.whole = whole
		h.publish(hotelEvent{id: 1, eventType: "Placed", booking: "bk"})
		h.consume("pay")
		h.do("pay", saga.Result{Outcome: saga.OutcomeRejected})
		h.startCompensation(1)
		h.publish(hotelEvent{id: 2, eventType: "Moved", booking: "bk"})
		h.publish(hotelEvent{id: 3, eventType: "Placed", booking: "bk"})
		h.publish(hotelEvent{id: 4, eventType: "Moved", booking: "bk"})
		h.consume("crm") // before pay has read the new create
		require.Equal(t, eventID(4), h.do("crm", succeeded).Saga)
		h.consume("pay")
		h.do("pay", succeeded)
		h.log = []*Event{h.publish(hotelEvent{id: 5, eventType: "Moved", booking: "bk"})}
		h.consume("crm")
		require.Equal(t, []string{"COMPENSATED", "COMPENSATED", "COMPLETED", "COMPLETED", "RUNNING"}, h.states())
	}
}

func TestCancel_AppliesFromRegistration(t *testing.T) {
	t.Parallel()
	h := setupHotel(t)
	h.register("booking", "created_by: Placed")
	h.addDestinations()
	h.placeAndCharge(1, "bk")
	old := h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "bk"})
	h.register("booking", bookingLifecycle)
	require.Zero(t, h.consume("")+h.consume("pay"))
	require.True(t, h.DeadLetters.RetryCancels(old), "no file mentioned it, so only an operator's retry applies it")

	h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "bk"}).Origin.RowTime = time.Now().Add(-time.Minute)
	require.Equal(t, 1, h.consume(""), "a republished old cancel")
	require.Equal(t, []string{"COMPLETED"}, h.states())

	h.publish(hotelEvent{id: 3, eventType: "Canceled", booking: "bk"})
	h.consume("")
	require.Equal(t, []string{"FAILING"}, h.states())
}

func TestIngest_SkipsRecordsThatPredateSource(t *testing.T) {
	t.Parallel()
	for _, sourceFirst := range []bool{true, false} {
		h := setupHotel(t)
		if !sourceFirst {
			h.addDestinations()
		}
		old := h.publish(hotelEvent{id: 1, eventType: "Placed", booking: "old"})
		old.CreatedAt = old.CreatedAt.Add(time.Minute)
		h.register("booking", bookingLifecycle)
		h.addDestinations()
		fresh := h.publish(hotelEvent{id: 2, eventType: "Placed", booking: "fresh"})
		fresh.CreatedAt = fresh.CreatedAt.Add(-time.Minute)

		p := h.poll("pay", "booking")
		p.Source = h.catalog.sourceSet().Get("booking")
		p.Records = append(p.Records, Record{Position: old.Origin.Position, DeadLetter: &DeadLetter{Reason: "invalid"}})
		got, err := h.Inbox.Ingest(t.Context(), p)
		require.NoError(t, err)
		require.Zero(t, got[0].DeadLetters)
		require.Equal(t, eventID(2), h.do("pay", succeeded).Saga)
		missing, err := h.Inbox.MissingEvents(t.Context(), h.log)
		require.NoError(t, err)
		require.Equal(t, []*Event{old}, missing, "it can be backfilled")

		h.register("booking", "created_by: Other")
		_, err = h.Inbox.Ingest(t.Context(), p)
		require.ErrorIs(t, err, ErrSourceChanged)
	}
}

// Destinations read the default topic without a source file, so their backlog is not history.
func TestIngest_KeepsBacklogWhenSourceGetsFirstFile(t *testing.T) {
	t.Parallel()
	h := setupHotel(t)
	h.topic = "outbox.event.booking"
	h.publish(hotelEvent{id: 1, eventType: "Placed", booking: "history"})
	h.addDestinations()
	h.publish(hotelEvent{id: 2, eventType: "Placed", booking: "unread"})
	invalid := h.publish(hotelEvent{id: 3, eventType: "Canceled", booking: "unread"})
	h.register("booking", bookingLifecycle)
	_, err := h.Definitions.RemoveSource(t.Context(), "booking")
	require.NoError(t, err)
	h.publish(hotelEvent{id: 4, eventType: "Placed", booking: "while removed"})
	h.register("booking", bookingLifecycle)

	p := h.poll("pay", "booking")
	p.Source = h.catalog.sourceSet().Get("booking")
	p.Records = append(p.Records, Record{Position: invalid.Origin.Position, DeadLetter: &DeadLetter{Reason: "invalid"}})
	got, err := h.Inbox.Ingest(t.Context(), p)
	require.NoError(t, err)
	require.Equal(t, []string{"unread RUNNING"}, h.texts("SELECT aggregate_id || ' ' || state FROM ebb.sagas"))
	require.Equal(t, 1, got[0].DeadLetters)
}

// A marker's version is only meaningful together with the position of its cancel.
func TestPurge_KeepsCancelAsLongAsItsMarker(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.publishUnrelated()
	h.publish(hotelEvent{id: 1, eventType: "Canceled", booking: "bk"})
	h.consume("")
	_, err := h.pool.Exec(t.Context(), "UPDATE ebb.cancels SET created_at = now() - interval '2 hours'") // it was applied late
	require.NoError(t, err)
	purge := func(since time.Time) {
		Purger{Pool: h.pool}.DeleteExpired(t.Context(), since, func(_ string, _ int64, err error) { require.NoError(t, err) })
	}
	purge(time.Now().Add(-time.Hour))

	moved := h.publish(hotelEvent{id: 2, eventType: "Moved", booking: "bk"})
	moved.Version = 1
	moved.Origin.Position = Position{h.topic, 1, 0}
	h.log = []*Event{moved}
	h.consume("crm")
	require.Equal(t, []string{"RUNNING"}, h.states())

	h.publish(hotelEvent{id: 3, eventType: "Canceled", booking: "expired"})
	h.consume("")
	purge(time.Now().Add(time.Hour))
	require.Equal(t, []string{"bk"}, h.texts("SELECT aggregate_id FROM ebb.cancels"))
}

func TestErase_KeepsOutcomeOfRejectedCreate(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	key := h.publish(hotelEvent{id: 1, eventType: "Placed", booking: "bk"}).Aggregate
	h.consume("pay")
	h.do("pay", saga.Result{Outcome: saga.OutcomeRejected})
	h.startCompensation(1)
	h.publish(hotelEvent{id: 2, eventType: "Moved", booking: "bk"})
	h.consume("crm")

	b := &pgx.Batch{}
	QueueErase(b, Erasure{Type: key.Type, ID: key.ID, Events: []uuid.UUID{uuid.UUID(eventID(1)), uuid.UUID(eventID(2))}, At: time.Now()})
	require.NoError(t, h.pool.SendBatch(t.Context(), b).Close())
	states, err := h.Outcomes.SagaStates(t.Context(), key)
	require.NoError(t, err)
	require.Len(t, states, 2)
	require.Empty(t, states[0].Reason)
	require.False(t, states[0].Canceled || states[1].Canceled)
}

func TestIngest_DoesNotTrustTimeField(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	for n, skew := range []time.Duration{-12 * time.Hour, 14 * time.Hour, -30 * 24 * time.Hour} {
		h.publish(hotelEvent{id: n + 1, eventType: "Placed", booking: fmt.Sprint(n)}).OccurredAt = time.Now().Add(skew)
	}
	require.Equal(t, 1, h.consume("pay"))
	claimed := h.claim("pay")
	require.Len(t, claimed, 2)
	for _, c := range claimed {
		require.Equal(t, saga.At(h.log[c.Saga[15]-1].OccurredAt), saga.At(c.EventTime))
	}
	require.NoError(t, h.retryOldest(h.log[2]))
	require.Len(t, h.claim("pay"), 1)
}

// Two sources share a topic, an aggregate ID and event IDs.
func TestIngest_KeepsSourcesApart(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.register("invoice", bookingLifecycle)
	consumeInvoices := func() int {
		got, err := h.Inbox.Ingest(t.Context(), h.poll("books", "invoice"))
		require.NoError(t, err)
		return got[0].DeadLetters
	}
	h.placeAndCharge(1, "7")
	invoice := h.publish(hotelEvent{id: 1, eventType: "Placed", booking: "7"})
	invoice.Aggregate.Type = "invoice"
	require.Equal(t, 1, consumeInvoices(), "the ID determines the idempotency keys")
	require.NoError(t, h.retryOldest(invoice))
	require.NotEqual(t, eventID(1), h.do("books", succeeded).Saga)

	h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "7"}).Aggregate.Type = "invoice"
	require.Zero(t, consumeInvoices()+h.consume(""))
	require.Equal(t, []string{"COMPLETED", "FAILING"}, h.states())
	h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "7"})
	require.Zero(t, h.consume(""))
	require.Equal(t, []string{"FAILING", "FAILING"}, h.states())
}

// A call may have been sent in the lost period, so a restored cancel must not just abandon the step.
func TestRestore_AppliesDeferredCancels(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.placeAndCharge(1, "done")
	h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "done"})
	h.publish(hotelEvent{id: 3, eventType: "Placed", booking: "lost"})
	h.publish(hotelEvent{id: 4, eventType: "Canceled", booking: "lost"})
	p := h.poll("pay", "booking")
	p.DeferCancels = true
	_, err := h.Inbox.Ingest(t.Context(), p)
	require.NoError(t, err)
	open, err := h.Restorer.OpenAggregates(t.Context(), Key{}, 10)
	require.NoError(t, err)
	require.Len(t, open, 2)
	_, err = h.Restorer.Restore(t.Context(), Loss{From: time.Now().Add(-time.Minute), Until: time.Now()},
		[]*Lost{{Aggregate: open[0]}, {Aggregate: open[1]}})
	require.NoError(t, err)
	require.Equal(t, []string{"FAILING", "FAILING"}, h.states())
	require.Equal(t, "PARKED", h.saga(3).state("pay", "do"))
}

func TestRestore_AppliesCancelWithItsOwnReason(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.placeAndCharge(1, "bk")
	key := h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "bk"}).Aggregate
	p := h.poll("pay", "booking")
	p.DeferCancels = true
	_, err := h.Inbox.Ingest(t.Context(), p)
	require.NoError(t, err)

	_, err = h.Restorer.Restore(t.Context(), Loss{}, []*Lost{{Aggregate: key}})
	require.NoError(t, err)
	require.Equal(t, "canceled: sick", h.saga(1).Reason)

	b := &pgx.Batch{}
	QueueErase(b, Erasure{Type: key.Type, ID: key.ID, Events: []uuid.UUID{uuid.UUID(eventID(1))}, At: time.Now()})
	require.NoError(t, h.pool.SendBatch(t.Context(), b).Close())
	require.Equal(t, []string{""}, h.texts("SELECT reason FROM ebb.cancels"))
}
