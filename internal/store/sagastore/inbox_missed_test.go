package sagastore

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

func TestInterruptions(t *testing.T) {
	t.Parallel()
	hour := func(n int) time.Time { return time.Date(2026, 1, 1, n, 0, 0, 0, time.UTC) }
	between := func(eventType string, from, to int) interruption {
		return interruption{eventType: eventType, from: hour(from).Add(-BoundaryMargin), to: hour(to).Add(BoundaryMargin)}
	}
	for name, test := range map[string]struct {
		history []string // the event types of one version per hour, or "removed"
		want    []interruption
	}{
		"new destination":      {history: []string{"placed"}},
		"new type":             {history: []string{"placed", "placed", "placed paid"}},
		"type dropped":         {history: []string{"placed paid", "placed paid", "placed"}},
		"accepted":             {history: []string{"placed", "removed", "placed", "placed"}},
		"removed and restored": {history: []string{"placed", "placed", "removed", "placed"}, want: []interruption{between("placed", 2, 3)}},
		"edit rolled back": {
			history: []string{"placed paid", "placed", "placed", "placed paid"}, want: []interruption{between("paid", 1, 3)},
		},
	} {
		var versions []*Version
		for i, types := range test.history {
			destination := Destination{Name: "voucher", Aggregate: "booking", EventTypes: strings.Fields(types)}
			versions = append(versions, &Version{Destination: destination, Removed: types == "removed", AppliedAt: hour(i)})
		}
		latest := versions[len(versions)-1]
		require.Equal(t, test.want, interruptions(latest, versions, hour(2)), name)

		renamed := &Version{Destination: latest.Destination, AppliedAt: hour(9)}
		renamed.Name = "coupon"
		renamed.FormerNames = []string{latest.Name}
		versions = append(versions, &Version{Destination: latest.Destination, Removed: true, AppliedAt: hour(9)}, renamed)
		require.Equal(t, test.want, interruptions(renamed, versions, hour(2)), name+", then renamed")
	}
}

func TestInReplayOrder(t *testing.T) {
	t.Parallel()
	latest := map[string]*Version{}
	for name, after := range map[string]string{
		"authorize": "fraud", "fraud": "stock", "stock": "", "label": "authorize",
		"capture": "authorize capture", "email": "refund", "refund": "",
	} {
		latest[name] = &Version{Destination: Destination{Rules: saga.Rules{After: strings.Fields(after)}}}
	}
	// The first missed event is the shipment of an older order, and fraud has missed nothing.
	shipped := time.Unix(1, 0)
	placed := time.Unix(2, 0)
	returned := time.Unix(3, 0)
	var names []string
	for _, m := range inReplayOrder([]Missed{
		{Destination: "authorize", First: placed, HasCreates: true},
		{Destination: "capture", First: shipped, Replayable: true},
		{Destination: "capture", First: returned},
		{Destination: "email", First: placed, HasCreates: true},
		{Destination: "label", First: placed, HasCreates: true},
		{Destination: "refund", First: returned},
		{Destination: "stock", First: placed, HasCreates: true},
	}, latest) {
		names = append(names, m.Destination)
	}
	require.Equal(t, []string{"stock", "authorize", "label", "capture", "capture", "refund", "email"}, names)
}

// placeNineBookings returns a database in which booking n was placed at second n, and no saga has a step.
func placeNineBookings(t *testing.T) *pgxpool.Pool {
	t.Helper()
	pool := testkit.Pool(t, testkit.DB(t, Migrate))
	_, err := pool.Exec(t.Context(), `
		INSERT INTO ebb.events (id, type, aggregate_type, aggregate_id, aggregate_version, schema_id, body, encrypted, created_at)
		SELECT gen_random_uuid(), 'placed', 'booking', n, 1, 0, '{}', false, to_timestamp(n) FROM generate_series(1, 9) n;
		INSERT INTO ebb.sagas (id, event_type, kind, aggregate_type, aggregate_id, aggregate_version, state, revision, lock_key,
			topic, partition, record_offset)
		SELECT id, type, 'create', aggregate_type, aggregate_id, 1, 'COMPLETED', 1, 0, '', 0, 0 FROM ebb.events`)
	require.NoError(t, err)
	return pool
}

func TestReadMissed_CountsEachEventOfThePeriodsOnce(t *testing.T) {
	t.Parallel()
	pool := placeNineBookings(t)
	period := func(eventType string, from, to int64) interruption {
		return interruption{eventType: eventType, from: time.Unix(from, 0), to: time.Unix(to, 0)}
	}
	periods := []interruption{period("placed", 2, 3), period("placed", 3, 4), period("moved", 5, 7), period("placed", 8, 8)}
	crm := &Version{Destination: Destination{Name: "crm", Aggregate: "booking"}}

	missed, err := readMissed(t.Context(), pool, crm, periods, missedScope{limit: 10})
	require.NoError(t, err)
	require.Len(t, missed, 1)
	require.True(t, missed[0].Replayable)
	require.Equal(t, []string{"2", "3", "4", "8"}, missed[0].Aggregates)
}

// No replay would send a repeat or an extra create, so none could end a finding about them.
func TestReadMissed_OmitsRepeatsAndExtraCreates(t *testing.T) {
	t.Parallel()
	pool := placeNineBookings(t)
	_, err := pool.Exec(t.Context(), `
		UPDATE ebb.sagas SET kind = 'repeat' WHERE aggregate_id = '2';
		UPDATE ebb.sagas SET kind = 'extra_create' WHERE aggregate_id = '3'`)
	require.NoError(t, err)
	periods := []interruption{{eventType: "placed", from: time.Unix(1, 0), to: time.Unix(4, 0)}}
	crm := &Version{Destination: Destination{Name: "crm", Aggregate: "booking"}}

	missed, err := readMissed(t.Context(), pool, crm, periods, missedScope{limit: 10})
	require.NoError(t, err)
	require.Len(t, missed, 1)
	require.Equal(t, []string{"1", "4"}, missed[0].Aggregates)
}

func TestReadMissed_OmitsAnAcceptedLossInTheMarginOfALaterInterruption(t *testing.T) {
	t.Parallel()
	pool := placeNineBookings(t)
	_, err := pool.Exec(t.Context(), "UPDATE ebb.sagas SET created_at = to_timestamp(aggregate_id::int)")
	require.NoError(t, err)
	crm := Destination{Name: "crm", Aggregate: "booking", EventTypes: []string{"placed"}}
	versions := []*Version{
		{Destination: crm, AppliedAt: time.Unix(0, 0)},
		{Destination: crm, AppliedAt: time.Unix(1, 0), Removed: true},
		{Destination: crm, AppliedAt: time.Unix(6, 0)},
		{Destination: crm, AppliedAt: time.Unix(8, 0), Removed: true},
		{Destination: crm, AppliedAt: time.Unix(10, 0)},
	}
	latest := versions[len(versions)-1]
	acceptedAt := time.Unix(7, 0)

	missed, err := readMissed(t.Context(), pool, latest, interruptions(latest, versions, acceptedAt), missedScope{limit: 10})
	require.NoError(t, err)
	require.Len(t, missed, 1)
	require.Equal(t, []string{"8", "9"}, missed[0].Aggregates)
}
