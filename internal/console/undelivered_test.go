package console_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// addDeadLetter stores a record of a source's topic as a dead letter, and returns the ID.
func (b fixture) addDeadLetter(source, key, eventType, value string) (id int64) {
	b.Helper()
	set, err := b.sagas.Definitions.Sources(b.Context())
	require.NoError(b, err)
	headers, err := json.Marshal([][2][]byte{{[]byte(schemas.HeaderEventType), []byte(eventType)}})
	require.NoError(b, err)
	err = b.pool.QueryRow(b.Context(), `INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, key, headers, value)
		VALUES ($1, 0, 0, 'it has no event ID', $2, $3, $4) RETURNING id`,
		set.Get(source).Topic(b.console.Namespace), []byte(key), headers, []byte(value)).Scan(&id)
	require.NoError(b, err)
	return id
}

func TestUndelivered_LeadsEveryViewOfItsOrder(t *testing.T) {
	t.Parallel()
	for name, outcome := range map[string]saga.Outcome{
		"completed": saga.OutcomeSucceeded, "rejected": saga.OutcomeRejected, "blocked": saga.OutcomeParked,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.addSource("trip", guestFacts+"canceled_by: called-off\n")
			b.addSource("visit", guestFacts)
			page := b.consume("trip/7", 1, `{}`, outcome)
			b.consume("trip/8", 1, `{}`, outcome)
			b.consume("visit/7", 1, `{}`, outcome)
			before := b.search("trip/7").Why
			b.addDeadLetter("trip", "7", "changed", `{}`)
			id := b.addDeadLetter("trip", "7", "called-off", `{}`)
			says := fmt.Sprint("Its cancel is dead letter ", id)

			why := b.search("trip/7").Why
			require.Contains(t, why, says)
			require.Contains(t, why, strings.TrimPrefix(before, "trip 7: "), "it still says what became of the other events")
			require.Equal(t, outcome != saga.OutcomeParked, strings.HasPrefix(why, "trip 7: Event not accepted."), why)
			require.Contains(t, b.get(page).text, fmt.Sprintf(`href="/deadletters/%d"`, id))
			for _, path := range []string{page, "/aggregates?id=trip/7", "/aggregates.csv?id=trip/7"} {
				require.Contains(t, b.get(path).text, says, path)
			}
			for _, other := range []string{"trip/8", "visit/7"} {
				require.NotContains(t, b.search(other).Why, "dead letter")
			}

			b.exec("UPDATE ebb.dead_letters SET resolution = 'dismissed'")
			require.Equal(t, before, b.search("trip/7").Why)
		})
	}
}

func TestUndelivered_FindsTheOrderByTheMappedKey(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addSource("trip", guestFacts+"fields: {key: $.trip}\n")
	b.consume("trip/7", 1, `{}`, saga.OutcomeSucceeded)
	b.consume("trip/8", 1, `{}`, saga.OutcomeSucceeded)
	set, err := b.sagas.Definitions.Sources(t.Context())
	require.NoError(t, err)
	source := set.Get("trip")
	topic := source.Topic(b.console.Namespace)
	_, err = b.pool.Exec(t.Context(), `INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers, value)
		SELECT $1, 1, n, 'it has no event ID', '[]', '{}' FROM generate_series(1, 2000) n`, topic)
	require.NoError(t, err)
	withoutID := &kgo.Record{
		Topic: topic, Key: []byte("8"), Value: []byte(`{"trip":"7"}`),
		Headers: []kgo.RecordHeader{{Key: schemas.HeaderEventType, Value: []byte("changed")}},
	}
	records, err := inbox.NewMapping(b.console.Namespace, source.Spec, schemas.NewCodec(nil)).Records(t.Context(), []*kgo.Record{withoutID})
	require.NoError(t, err)
	require.NotNil(t, records[0].DeadLetter)
	storetest.SaveDeadLetter(t, b.sagas, records[0].Position, records[0].DeadLetter)
	require.Contains(t, b.search("trip/7").Why, "Its changed event is dead letter")
	require.NotContains(t, b.search("trip/8").Why, "dead letter")
}

func TestSourcesPage_ShowsDeadLettersOfEachSource(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addSource("trip", guestFacts)
	b.addDeadLetter("trip", "7", "changed", `{}`)
	others, trip, _ := strings.Cut(b.get("/sources").text, `id="source-trip"`)
	require.NotContains(t, others, "Events not delivered")
	require.Contains(t, trip, "Events not delivered")
	require.Regexp(t, `href="/deadletters\?topic=[^"]+">1 dead letter<`, trip)
}
