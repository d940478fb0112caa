package cdc_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func hour(n int) time.Time { return time.Date(2026, 1, 1, n, 0, 0, 0, time.UTC) }

func openGaps(t *testing.T, db *pgxpool.Pool) cdc.Gaps {
	t.Helper()
	gaps, err := cdc.OpenGaps(t.Context(), db)
	require.NoError(t, err)
	return gaps
}

func TestRecordGap_WidensAnOpenGap(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	gap := cdc.Gap{Source: "trip", Cause: cdc.RowsMissing, Reason: "rows are missing", From: hour(2), To: hour(3), Aggregates: []string{"a"}}
	require.NoError(t, cdc.RecordGap(ctx, db, gap))
	first := openGaps(t, db)
	require.NoError(t, cdc.RecordGap(ctx, db, gap))
	require.Equal(t, first, openGaps(t, db), "the same evidence changes nothing")

	gap.From = hour(1)
	gap.To = hour(2)
	gap.Aggregates = nil
	for i := range 2 * cdc.MaxGapAggregates {
		gap.Aggregates = append(gap.Aggregates, strconv.Itoa(i))
	}
	require.NoError(t, cdc.RecordGap(ctx, db, gap))
	require.NoError(t, cdc.CloseGaps(ctx, db, first, cdc.Repaired))
	widened := openGaps(t, db)
	require.Len(t, widened, 1, "a gap that widened since it was read stays open")
	require.Equal(t, hour(1), widened[0].From.UTC())
	require.Equal(t, hour(3), widened[0].To.UTC())
	require.Len(t, widened[0].Aggregates, cdc.MaxGapAggregates)
	require.Contains(t, widened[0].Aggregates, "a")

	gap.From = time.Time{}
	require.NoError(t, cdc.RecordGap(ctx, db, gap))
	require.Zero(t, openGaps(t, db)[0].From, "an unknown start covers every earlier time")

	require.NoError(t, cdc.CloseGaps(ctx, db, openGaps(t, db), cdc.Accepted))
	require.Empty(t, openGaps(t, db))
	require.NoError(t, cdc.RecordGap(ctx, db, gap))
	require.Len(t, openGaps(t, db), 1, "new evidence opens a new gap")
	accepted, err := cdc.AcceptedGaps(ctx, db)
	require.NoError(t, err)
	require.Len(t, accepted, 1)
}

func TestRecordGap_RelayRoleCannotCloseGaps(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	tx, err := db.Begin(ctx)
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(ctx)) }()
	_, err = tx.Exec(ctx, "SET LOCAL ROLE "+cdc.DefaultReader)
	require.NoError(t, err)
	require.NoError(t, cdc.RecordGap(ctx, tx, cdc.Gap{Cause: cdc.SlotLost, Reason: "the slot is missing", From: hour(2)}))
	require.NoError(t, cdc.RecordGap(ctx, tx, cdc.Gap{Cause: cdc.SlotLost, Reason: "the slot is missing", From: hour(1)}))
	require.ErrorContains(t, cdc.CloseGapsOf(ctx, tx, "", cdc.Repaired), "permission denied")
}

func TestGaps_AreRestoredFromTheJournal(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	lost := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	restored := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(restored), Encoder: unusedEncoder{}})
	require.NoError(t, err)
	replayJournal := func() {
		rows, _ := lost.Query(ctx, "SELECT id, type, payload FROM ebb.outbox") // CollectRows returns the error
		entries, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (sagastore.Entry, error) {
			var id [16]byte
			var kind string
			var payload []byte
			require.NoError(t, row.Scan(&id, &kind, &payload))
			return sagastore.ParseEntry(saga.ID(id), kind, payload)
		})
		require.NoError(t, err)
		for _, e := range sagastore.Compact(entries) {
			require.NoError(t, store.Restorer.RestoreEntry(ctx, e))
		}
	}

	require.NoError(t, cdc.RecordGap(ctx, lost, cdc.Gap{Source: "closed", Cause: cdc.SlotLost, Reason: "open in the backup"}))
	replayJournal()
	require.NoError(t, cdc.CloseGapsOf(ctx, lost, "closed", cdc.Accepted))
	require.NoError(t, cdc.RecordGap(ctx, lost, cdc.Gap{Source: "open", Cause: cdc.RowsMissing, Reason: "after the backup", From: hour(1)}))
	require.NoError(t, cdc.RecordGap(ctx, lost, cdc.Gap{Source: "twice", Cause: cdc.Moved, Reason: "before the restore", From: hour(1)}))
	require.NoError(t, cdc.RecordGap(ctx, restored, cdc.Gap{Source: "twice", Cause: cdc.Moved, Reason: "after the restore", From: hour(5)}))
	replayJournal()

	open := openGaps(t, restored)
	require.Empty(t, open.Of("closed"))
	require.Equal(t, openGaps(t, lost).Of("open"), open.Of("open"))
	require.Len(t, open.Of("twice"), 1)
	require.Equal(t, hour(1), open.Of("twice").From().UTC())
}

type unusedEncoder struct{ sagastore.Encoder }

// A recovery closes gaps and then accepts the stream, while a check locks the stream and then records gaps.
func TestCloseGaps_LocksTheStreamFirst(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	require.NoError(t, cdc.RecordGap(ctx, db, cdc.Gap{Source: "trip", Cause: cdc.SlotLost, Reason: "the slot is missing"}))
	tx, err := db.Begin(ctx)
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(ctx) }()
	require.NoError(t, cdc.CloseGaps(ctx, tx, openGaps(t, db), cdc.Repaired))

	var free bool
	require.NoError(t, db.QueryRow(ctx, "SELECT pg_try_advisory_xact_lock(hashtextextended('ebb stream trip', 0))").Scan(&free))
	require.False(t, free)
}
