package inbox_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

var operator = sagastore.Action{Who: "test", Reason: "renamed"}

// unmentioned describes the open dead letters of unmentioned events.
func (h *hotel) unmentioned() (described []string) {
	h.t.Helper()
	set, err := h.store.Definitions.Sources(h.t.Context())
	require.NoError(h.t, err)
	counts, err := h.store.DeadLetters.CountUnmentioned(h.t.Context())
	require.NoError(h.t, err)
	for _, c := range counts {
		described = append(described, fmt.Sprintf("%d with %s", c.Events, c.Describe(set.Get(c.Source).Spec)))
	}
	return described
}

// retryAll retries the dead letters of unmentioned events in the order of their records.
func (h *hotel) retryAll() {
	h.t.Helper()
	ctx := h.t.Context()
	set, err := h.store.Definitions.Sources(ctx)
	require.NoError(h.t, err)
	rows, _ := h.pool.Query(ctx, `SELECT id, record_offset, key, value, record_time FROM ebb.dead_letters
		WHERE code = 'unmentioned' AND resolution = '' ORDER BY record_offset`)
	var id int64
	r := &kgo.Record{Topic: hotelTopic}
	_, err = pgx.ForEachRow(rows, []any{&id, &r.Offset, &r.Key, &r.Value, &r.Timestamp}, func() error {
		records, err := inbox.NewMapping(names.Default, set.Get("booking").Spec, h.kafka.Codec).Records(ctx, []*kgo.Record{r})
		require.NoError(h.t, err)
		letter := sagastore.RetriedLetter{ID: id, Position: inbox.PositionOf(r), Events: []*sagastore.Event{records[0].Event}}
		return h.store.DeadLetters.Retry(ctx, operator, letter)
	})
	require.NoError(h.t, err)
}

// steps describes the forward steps as "AGGREGATE DESTINATION STATE".
func (h *hotel) steps() []string {
	h.t.Helper()
	rows, _ := h.pool.Query(h.t.Context(), `SELECT concat_ws(' ', o.aggregate_id, t.destination, t.state)
		FROM ebb.steps t JOIN ebb.sagas o ON o.id = t.saga_id ORDER BY 1`)
	steps, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(h.t, err)
	return steps
}

func TestRetryDeadLetters_DeliversAndCancelsRenamedTypes(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.publish("booking", "History", "1")
	h.applySource("created_by: booking.placed\ncanceled_by: booking.canceled")
	h.publish("booking", "BeforeDestinations", "1")
	h.applyDestinations("booking.placed", "room", "payment")
	h.publish("booking", "booking.placed", "1")
	h.publish("booking", "BookingPlaced", "2")
	h.publish("booking", "BookingPlaced", "3")
	h.publish("booking", "BookingCanceled", "1")
	h.publish("booking", "BookingCanceled", "3")
	for _, group := range []string{"room", "payment", sourceReader, sourceReader} {
		h.read(group)
	}
	require.ElementsMatch(t, []string{"2 with type BookingPlaced", "2 with type BookingCanceled"}, h.unmentioned())

	h.applySource("created_by: BookingPlaced\ncanceled_by: BookingCanceled")
	h.applyDestinations("BookingPlaced", "room", "payment")
	require.Len(t, h.steps(), 2, "correcting the files delivers nothing")
	h.retryAll()
	require.Equal(t, []string{
		"1 payment ABANDONED", "1 room ABANDONED", "2 payment READY", "2 room READY", "3 payment ABANDONED", "3 room ABANDONED",
	}, h.steps())
	require.Empty(t, h.unmentioned())
}

// The destinations skip the events, and the file is corrected before the compensator reads them.
func TestRetryDeadLetters_DeliversRenamedAggregateValue(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("created_by: Placed")
	h.applyDestinations("Placed", "room")
	h.publish("Reservation", "Placed", "1")
	h.read("room")
	h.applySource("created_by: Placed\naggregate_value: Reservation")
	h.read(sourceReader)
	require.Equal(t, []string{"1 with type Placed"}, h.unmentioned())
	h.retryAll()
	require.Equal(t, []string{"1 room READY"}, h.steps())
}

func TestRetryDeadLetters_DeliversEventsFromWhileNoDestinationRemained(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("")
	h.applyDestinations("Placed", "room")
	h.applyDestinations("Placed")
	h.publish("booking", "Placed", "1")
	h.applyDestinations("Placed", "room")
	h.read("room")
	h.read(sourceReader)
	require.Equal(t, []string{"1 with type Placed"}, h.unmentioned())
	h.retryAll()
	require.Equal(t, []string{"1 room READY"}, h.steps())
}

func TestRetryDeadLetters_DeliversEventWhoseRecordHasExpired(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("")
	h.applyDestinations("Placed", "room")
	h.publish("booking", "Renamed", "1")
	h.read("room")
	h.read(sourceReader)
	h.expire(hotelTopic)
	h.applyDestinations("Renamed", "room")
	h.retryAll()
	require.Equal(t, []string{"1 room READY"}, h.steps())
	require.Empty(t, h.gaps())
}

func TestRetryDeadLetters_SendsNoRenamedCreateThatWasCanceledMeanwhile(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("created_by: Placed\ncanceled_by: Canceled")
	h.applyDestinations("Placed", "room")
	h.publish("booking", "Renamed", "1")
	h.publish("booking", "Canceled", "1")
	h.read("room")
	h.read(sourceReader)
	h.applySource("created_by: Renamed\ncanceled_by: Canceled")
	h.applyDestinations("Renamed", "room")
	h.retryAll()
	require.Equal(t, []string{"1 room ABANDONED"}, h.steps())
	letters, err := h.store.DeadLetters.CountDeadLetters(t.Context())
	require.NoError(t, err)
	require.Zero(t, letters, "the cancel has found its create")
}

func TestRetryDeadLetters_AppliesTheFirstCancelTypeOfASource(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("created_by: Placed")
	h.applyDestinations("Placed", "room")
	h.publish("booking", "Placed", "1")
	h.publish("booking", "Canceled", "1")
	h.read("room")
	h.read(sourceReader)
	h.applySource("created_by: Placed\ncanceled_by: Canceled")
	h.retryAll()
	require.Equal(t, []string{"1 room ABANDONED"}, h.steps())
}

// The store is in the state of a backup that was taken before an operator retried the dead letter.
func TestRetryDeadLetters_StartsInDoubtIfARestoreHasLostAnEarlierOne(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	h := newHotel(t)
	h.applySource("")
	h.applyDestinations("Placed", "room")
	h.publish("booking", "Renamed", "1")
	h.read(sourceReader)
	h.applyDestinations("Renamed", "room")
	var closed json.RawMessage
	require.NoError(t, h.pool.QueryRow(ctx, `SELECT to_jsonb(d) || jsonb_build_object('resolution', 'retried',
		'digest', sha256(headers || key || value)) FROM ebb.dead_letters d`).Scan(&closed))
	require.NoError(t, h.store.Restorer.RestoreEntry(ctx, sagastore.Entry{Kind: sagastore.DeadLetterClosed, Seq: 1, Data: &closed}))
	_, err := h.pool.Exec(ctx, `INSERT INTO ebb.database_identities
			(number, token, system_id, timeline, kafka, lost_from, lost_until, finished_at)
		VALUES (2, gen_random_uuid(), '', 1, gen_random_uuid(), now(), now(), now())`)
	require.NoError(t, err)
	require.Equal(t, []string{"1 with type Renamed"}, h.unmentioned())

	h.retryAll()
	var doubt string
	require.NoError(t, h.pool.QueryRow(ctx, "SELECT doubt FROM ebb.steps").Scan(&doubt))
	require.NotEmpty(t, doubt)
}

var holdHeader = kgo.RecordHeader{Key: schemas.HeaderHoldReason, Value: []byte("order unknown")}

// release releases the held events with the given indexes, in that order.
func (h *hotel) release(indexes ...int) {
	h.t.Helper()
	held, err := h.store.DeadLetters.HeldEvents(h.t.Context(), "booking")
	require.NoError(h.t, err)
	d := sagastore.HeldDecision{Aggregate: held[0].Aggregate}
	for _, i := range indexes {
		d.Release = append(d.Release, held[i].HeldID)
	}
	require.NoError(h.t, h.store.DeadLetters.DecideHeld(h.t.Context(), d, operator))
}

// A recovery has published a renamed cancel before the event that it follows.
func TestUnmentioned_HeldEventIsAppliedOnlyInTheStatedOrder(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("created_by: Placed\ncanceled_by: Canceled")
	h.applyDestinations("Placed", "room")
	h.publish("booking", "Voided", "1", holdHeader)
	h.publish("booking", "Placed", "1", holdHeader)
	h.read(sourceReader)
	require.Empty(t, h.unmentioned(), "a retry would apply it at the position of its record")

	h.applySource("created_by: Placed\ncanceled_by: Voided")
	h.release(1, 0)
	h.read("room")
	h.read(sourceReader)
	require.Equal(t, []string{"1 room ABANDONED"}, h.steps())
	require.Empty(t, h.unmentioned())
}

func TestRetryDeadLetters_WaitsBehindAHeldEvent(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("created_by: Placed\ncanceled_by: Canceled")
	h.applyDestinations("Placed", "room")
	h.publish("booking", "Placed", "1", holdHeader)
	h.publish("booking", "Voided", "1")
	h.read("room")
	h.read(sourceReader)
	h.applySource("created_by: Placed\ncanceled_by: Voided")
	h.retryAll()
	held, err := h.store.DeadLetters.HeldEvents(t.Context(), "booking")
	require.NoError(t, err)
	require.Len(t, held, 2)

	h.release(0)
	require.Equal(t, []string{"1 room ABANDONED"}, h.steps())
}

func TestUnmentioned_OmitsNamesThatAFileMentions(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("ignore: 'audit.*'")
	h.applyDestinations("Placed", "room")
	h.publish("booking", "audit.login", "") // no key
	h.publish("booking", "Viewed", "1")
	h.publish("invoice", "Issued", "1")
	h.publish("guest", "Registered", "1")
	h.read("room")
	h.read(sourceReader)
	require.ElementsMatch(t, []string{
		"1 with type Viewed", "1 with aggregate value invoice and type Issued", "1 with aggregate value guest and type Registered",
	}, h.unmentioned())

	invoices, err := sources.Parse("invoice.yaml", []byte("{aggregate: invoice, topic: hotel, fields: {aggregate: $.of}}"))
	require.NoError(t, err)
	_, err = h.store.Definitions.RegisterSource(t.Context(), invoices)
	require.NoError(t, err)
	h.applySource("ignore: ['audit.*', Viewed, Guest]")
	require.Empty(t, h.unmentioned())

	h.applySource("ignore: '*'")
	h.publish("booking", "Placed", "")
	h.read("room")
	letters, err := h.store.DeadLetters.CountDeadLetters(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 1, letters, "only the subscribed event needs a key")
}
