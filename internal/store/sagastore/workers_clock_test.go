package sagastore

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"
)

func (b *testBundle) mustExec(sql string) {
	b.t.Helper()
	_, err := b.pool.Exec(b.t.Context(), sql)
	require.NoError(b.t, err)
}

func TestPlan_IndependentOfClockSkew(t *testing.T) {
	t.Parallel()
	b := setup(t)
	now := time.Now()
	topicID := uuid.New()
	mark := Watermark{TopicID: topicID, Ends: map[int32]int64{0: 10}, MaxTimestamp: now.Add(30 * time.Minute).UnixMilli()}
	b.cfg.Watermark = func(context.Context, string) (*Watermark, error) { return &mark, nil }
	b.applyVersions(dest("old"))
	// The database's clock is set back between the two registrations.
	b.mustExec("ALTER TABLE ebb.destinations DISABLE TRIGGER immutable; UPDATE ebb.destinations SET applied_at = applied_at + '10 min'")
	mark.Ends[0] = 20
	b.applyVersions(dest("new"))

	for i, tc := range []struct {
		name               string
		offset             int64
		created, published time.Duration
		topicID            uuid.UUID
		want               string
	}{
		{"publisher behind", 10, -5 * time.Hour, -5 * time.Hour, topicID, "old"},
		{"publisher behind, after the change", 20, -5 * time.Hour, -5 * time.Hour, topicID, "new"},
		{"publisher ahead", 19, 30 * time.Minute, 30 * time.Minute, topicID, "old"},
		{"publisher ahead, before any destination", 9, 30 * time.Minute, 30 * time.Minute, topicID, ""},
		{"service behind", 20, -30 * time.Minute, 0, topicID, "new"},
		{"database far behind", 20, 0, 5 * time.Hour, topicID, "new"},
		{"republished", 20, -5 * time.Hour, 0, topicID, ""},
		{"truncated partition", 0, 40 * time.Minute, 40 * time.Minute, topicID, "new"},
		{"mirrored topic", 20, -5 * time.Hour, -5 * time.Hour, uuid.New(), ""},
	} {
		e := event(i+1, "OrderCreated", tc.name, 1)
		e.CreatedAt = now.Add(tc.created)
		e.Origin = Origin{Position: Position{"orders", 0, tc.offset}, Timestamp: now.Add(tc.published)}
		called := ""
		for _, name := range []string{"old", "new"} {
			r := reader(name)
			r.TopicIDs = map[string][16]byte{"orders": tc.topicID}
			_, err := b.Inbox.Ingest(t.Context(), Poll{Reader: r, Records: []Record{{Position: e.Origin.Position, Event: e}}})
			require.NoError(t, err)
			called += strings.Repeat(name, len(b.claim(name)))
		}
		require.Equal(t, tc.want, called, tc.name)
	}
}

func TestRebaseTimers_AfterClockSetBack(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	b.read("a", event(1, "OrderCreated", "calling", 1))
	require.Len(t, b.claim("a"), 1)
	b.read("a", event(2, "OrderCreated", "due", 1))
	b.mustExec("INSERT INTO ebb.workers (id, worker_group, host, pid) VALUES ('dead', 'do a', '', 1)")
	b.mustExec(`UPDATE ebb.workers SET seen_at = seen_at + '1h';
		UPDATE ebb.steps SET updated_at = updated_at + '1h', next_attempt_at = next_attempt_at + '1h', lease_until = lease_until + '1h'`)
	require.Empty(t, b.claim("a"))

	for _, want := range []int64{2, 0} {
		n, err := b.Workers.RebaseTimers(t.Context(), "other", "a")
		require.NoError(t, err)
		require.Equal(t, want, n)
	}
	require.Len(t, b.claim("a"), 1)
	require.Empty(t, b.texts("SELECT state FROM ebb.steps WHERE lease_until NOT BETWEEN now() AND now() + '1 min'"))
	require.Empty(t, b.texts("SELECT id FROM ebb.workers WHERE seen_at > now()"))
}
