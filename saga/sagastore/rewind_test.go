package sagastore

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/kafka/topics"
)

func TestRewind_ResetsToEndOffsets(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		again, old bool
		want       int64
	}{
		"republished":                  {again: true, want: 4},
		"offset unchanged long enough": {old: true, want: 4},
		"possibly truncated":           {want: 11},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, dest("a"))
			letter := Record{Position: Position{"orders", 0, 10}, DeadLetter: &DeadLetter{Reason: "no key", Value: []byte("first")}}
			take := func() {
				t.Helper()
				_, err := b.Ingest(t.Context(), Poll{Reader: reader("a"), Records: []Record{letter}})
				require.NoError(t, err)
			}
			take()
			if tc.old {
				_, err := b.pool.Exec(t.Context(), "UPDATE ebb.offsets SET updated_at = updated_at - interval '2 hours'")
				require.NoError(t, err)
			}

			conn, err := pgx.Connect(t.Context(), b.pool.Config().ConnString())
			require.NoError(t, err)
			defer func() { _ = conn.Close(context.WithoutCancel(t.Context())) }()
			ends := map[TopicPartition]topics.Position{{"orders", 0}: {Next: 4}, {"other", 0}: {Next: 0}}
			_, err = Rewind(t.Context(), conn, ends, tc.again)
			require.NoError(t, err)
			places, err := b.Offsets(t.Context(), "ebb.a")
			require.NoError(t, err)
			require.Equal(t, tc.want, places[TopicPartition{"orders", 0}].Next)

			// A different dead letter at the same offset is stored too.
			letter.DeadLetter.Value = []byte("second")
			take()
			var letters int
			require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.dead_letters").Scan(&letters))
			require.Equal(t, 2, letters)
		})
	}
}
