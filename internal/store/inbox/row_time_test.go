package inbox_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/schemas"
)

func TestRead_UsesRowTimeOfRepublishedRecord(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 10, 0, 0, 0, 0, time.UTC)
	const oldUUIDv7 = "01700000-0000-7000-8000-000000000000"
	for _, c := range []struct {
		id, rowTime string
		want        time.Time
	}{
		{"1", "2026-01-09T00:00:00Z", now.AddDate(0, 0, -1)},
		{"1", "invalid", now},
		{oldUUIDv7, "2026-01-09T23:59:59Z", now}, // a backfill
	} {
		m, reason := inbox.Read(&kgo.Record{Key: []byte("k"), Timestamp: now, Headers: []kgo.RecordHeader{
			{Key: schemas.HeaderID, Value: []byte(c.id)}, {Key: schemas.HeaderRowTime, Value: []byte(c.rowTime)},
			{Key: schemas.HeaderEventType, Value: []byte("t")},
		}})
		require.Empty(t, reason)
		require.Equal(t, c.want, m.Time, c.rowTime)
	}
}

func TestLabel_HasTheOriginOfTheEvent(t *testing.T) {
	t.Parallel()
	written := time.Date(2026, 1, 10, 0, 0, 0, 0, time.UTC)
	record := &kgo.Record{Key: []byte("k"), Value: []byte("{}"), Timestamp: written.Add(time.Minute), Headers: []kgo.RecordHeader{
		{Key: schemas.HeaderID, Value: []byte("1")},
		{Key: schemas.HeaderEventType, Value: []byte("t")},
		{Key: schemas.HeaderRowTime, Value: []byte(written.Format(time.RFC3339))},
	}}
	mapping := inbox.NewMapping("", sources.Set{}.Get("order").Spec, nil)
	event, err := mapping.Event(t.Context(), record)
	require.NoError(t, err)
	label, err := mapping.Label(t.Context(), record)
	require.NoError(t, err)
	require.Equal(t, written, label.Origin.RowTime)
	require.Equal(t, event.Origin, label.Origin)
}
