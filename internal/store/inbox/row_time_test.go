package inbox_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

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
