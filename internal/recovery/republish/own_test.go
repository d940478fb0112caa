package republish

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestOwnRowsDeleted_RestoreExplainsOnlyLaterRows(t *testing.T) {
	t.Parallel()
	db, err := openScratch(t.Context(), testkit.DB(t, sagastore.Migrate), ownTables)
	require.NoError(t, err)
	s := &ownStream{Stream: &Stream{compared: &comparison{db: db}}, restoring: true}
	defer s.Close()
	gap := cdc.Gap{Cause: cdc.Unpublished, From: time.Now().Add(-time.Hour)}
	deletedAfterRecord := func(writtenAt time.Time) bool {
		_, err := db.Exec(t.Context(), "INSERT INTO pg_temp.records VALUES (gen_random_uuid(), $1)", writtenAt)
		require.NoError(t, err)
		deleted, err := s.rowsDeleted(t.Context(), gap, time.Unix(0, 0))
		require.NoError(t, err)
		return deleted
	}
	require.True(t, deletedAfterRecord(gap.From.Add(time.Minute)), "the server is unchanged, so someone has emptied the table")
	s.outbox.Gaps = cdc.Gaps{{Cause: cdc.Moved}}
	require.False(t, deletedAfterRecord(gap.From.Add(time.Minute)))
	require.True(t, deletedAfterRecord(gap.From.Add(-time.Minute)))
}
