package sagastore

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/kafka/topics"
)

func TestRewind_ResetsToEndOffsets(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		republishing, old, invalid bool
		end, want                  int64
	}{
		"republished":                  {republishing: true, end: 4, want: 4},
		"offset unchanged long enough": {old: true, end: 4, want: 4},
		"possibly truncated":           {end: 4, want: 11},
		"truncated and grown again":    {republishing: true, invalid: true, end: 20, want: 11},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, dest("a"))
			letter := Record{Position: Position{"orders", 0, 10}, DeadLetter: &DeadLetter{Reason: "no key", Value: []byte("first")}}
			take := func() {
				t.Helper()
				_, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("a"), Records: []Record{letter}})
				require.NoError(t, err)
			}
			take()
			if tc.old {
				_, err := b.pool.Exec(t.Context(), "UPDATE ebb.offsets SET updated_at = updated_at - interval '2 hours'")
				require.NoError(t, err)
			}
			_, err := b.pool.Exec(t.Context(), "UPDATE ebb.offsets SET invalid = $1", tc.invalid)
			require.NoError(t, err)

			conn, err := pgx.Connect(t.Context(), b.pool.Config().ConnString())
			require.NoError(t, err)
			defer func() { _ = conn.Close(context.WithoutCancel(t.Context())) }()
			observed := topics.Observation{"orders": {Exists: true, Partitions: map[int32]topics.Bounds{0: {End: tc.end}}}}
			_, err = Rewind(t.Context(), conn, observed, tc.republishing)
			require.NoError(t, err)
			places, err := b.Inbox.Offsets(t.Context(), "ebb.a")
			require.NoError(t, err)
			require.Equal(t, tc.want, places[topics.TopicPartition{Topic: "orders"}].Next)
			require.Equal(t, tc.invalid, places[topics.TopicPartition{Topic: "orders"}].Invalid)

			// A different dead letter at the same offset is stored too.
			letter.DeadLetter.Value = []byte("second")
			take()
			var letters int
			require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.dead_letters").Scan(&letters))
			require.Equal(t, 2, letters)
		})
	}
}
