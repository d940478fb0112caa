package sagastore

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/keyring"
)

// setupBookings returns a store with the source booking and its destination pay.
func setupBookings(t *testing.T) *testBundle {
	t.Helper()
	b := setup(t)
	spec, err := sources.Parse("bookings.yaml", []byte(`{aggregate: booking, topic: bookings, created_by: placed,
amount: $.price.cents, amount_unit: minor, currency: $.price.in, customer: $.guest, search: [$.ref, $.room]}`))
	require.NoError(t, err)
	_, err = b.Definitions.RegisterSource(t.Context(), spec)
	require.NoError(t, err)
	pay := dest("pay").on("placed", "moved")
	pay.Aggregate = "booking"
	_, err = b.replace(t.Context(), []Destination{pay})
	require.NoError(t, err)
	return b
}

const bookingBody = `{"price":{"cents":"1250","in":"eur"},"guest":"ada","ref":"R-1","room":12}`

func bookingEvent(n int, eventType, id, body string) *Event {
	e := &Event{ID: eventID(n), Type: eventType, Aggregate: Key{"booking", id}, Version: int64(n), Payload: []byte("raw")}
	if body != "" {
		e.Body = []byte(body)
	}
	return e
}

func TestFacts_StoredForCreateEvents(t *testing.T) {
	t.Parallel()
	b := setupBookings(t)
	b.read("pay", bookingEvent(1, "placed", "a", bookingBody), bookingEvent(2, "moved", "a", bookingBody),
		bookingEvent(3, "placed", "b", `{"price":"free"}`), bookingEvent(4, "placed", "c", ""), bookingEvent(5, "moved", "d", ""))
	require.NoError(t, b.Inbox.StoreDecoded(t.Context(), []UndecodedStep{
		{Saga: eventID(4), Aggregate: Key{"booking", "c"}, Dest: "pay", Body: []byte(bookingBody)},
		{Saga: eventID(5), Aggregate: Key{"booking", "d"}, Dest: "pay", Body: []byte(bookingBody)},
	}))
	require.Equal(t, []string{"t 12.50 EUR ada {R-1,12}", "f", "t", "t 12.50 EUR ada {R-1,12}", "f"},
		b.texts("SELECT concat_ws(' ', is_create, amount, currency, customer, search) FROM ebb.events ORDER BY id"))
}

func TestFacts_HashedAcrossKeyRotation(t *testing.T) {
	t.Parallel()
	b := setupBookings(t)
	first := strings.Repeat("A", 43)
	second := strings.Repeat("B", 42) + "A"
	use := func(keys string) {
		var err error
		b.cfg.Keyring, err = keyring.Parse(keys)
		require.NoError(t, err)
	}
	for i, keys := range []string{"", first, second + "," + first} {
		use(keys)
		b.read("pay", bookingEvent(i+1, "placed", string(rune('a'+i)), bookingBody))
	}
	require.Equal(t, []string{"a"}, b.texts("SELECT aggregate_id FROM ebb.events WHERE customer = 'ada' OR 'R-1' = ANY (search)"))
	for id, column := range map[string]string{"ada": "ARRAY[customer]", "R-1": "search"} {
		forms, err := b.Keys.StoredForms(t.Context(), id)
		require.NoError(t, err)
		var n int
		require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.events WHERE "+column+" && $1", forms).Scan(&n))
		require.Equal(t, 3, n, id)
	}
	for _, keys := range []string{"", first, second} {
		use(keys)
		_, err := b.Keys.StoredForms(t.Context(), "ada")
		require.ErrorAs(t, err, new(*keyring.KeyError))
	}
}
