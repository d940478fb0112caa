package cdc_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestStartSource_RecordsOrStreamsEachRow(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	dsn := testkit.DB(t)
	slot := testkit.Name(t, "slot")
	ebb := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	service := testkit.Pool(t, dsn)
	spec, err := sources.Parse("trip.yaml",
		[]byte("aggregate: trip\noutbox: {table: public.Log}\nfields: {id: No, key: $.trip, payload: body}"))
	require.NoError(t, err)
	const insert = `INSERT INTO "Log" (body) VALUES ('{"trip": "é"}')`
	_, err = service.Exec(ctx, `CREATE TABLE "Log" ("No" serial, type text, body jsonb);`+insert+";"+
		cdc.CreatePublicationSQL(spec.Stream(slot).Publication, spec.Outbox.Table))
	require.NoError(t, err)

	require.NoError(t, cdc.RecordGap(ctx, ebb, cdc.Gap{Source: "trip", Cause: cdc.RecordsExpired, Reason: "records expired"}))

	writing, stop := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() {
		var err error
		for last := false; err == nil && !last; {
			last = writing.Err() != nil
			_, err = service.Exec(ctx, insert)
		}
		done <- err
	}()
	batches := 0
	created, err := cdc.StartSource(cdc.WithProgress(ctx, func() { batches++ }), ebb, spec, dsn, slot)
	stop()
	require.Positive(t, batches)
	require.NoError(t, <-done)
	require.NoError(t, err)
	require.True(t, created)
	created, err = cdc.StartSource(ctx, ebb, spec, dsn, slot)
	require.NoError(t, err)
	require.False(t, created)
	open, err := cdc.OpenGaps(ctx, ebb)
	require.NoError(t, err)
	require.True(t, open.Has(cdc.RecordsExpired), "only an operator accepts a loss")

	keys := func(rows pgx.Rows, _ error) (out []string) {
		found, err := pgx.CollectRows(rows, pgx.RowTo[[]byte])
		require.NoError(t, err)
		for _, key := range found {
			out = append(out, string(key))
		}
		return out
	}
	// Decoding stops at the flushed position.
	_, err = service.Exec(ctx, "SET LOCAL synchronous_commit = on; CREATE TABLE flushed ()")
	require.NoError(t, err)
	var pending []string
	require.NoError(t, cdc.PendingRows(ctx, service, spec, slot, func(key []byte) error {
		pending = append(pending, string(key))
		return nil
	}))
	require.NotEmpty(t, pending)
	got := append(keys(ebb.Query(ctx, cdc.PriorKeysSQL, spec.Aggregate)), pending...)
	require.ElementsMatch(t, keys(service.Query(ctx, "SELECT "+cdc.RowKeySQL(spec)+` FROM "Log"`)), got)

	prior, err := cdc.PriorRowCount(ctx, ebb, spec.Aggregate)
	require.NoError(t, err)
	require.EqualValues(t, len(got)-len(pending), prior)

	require.NoError(t, cdc.CheckSource(ctx, ebb, service, spec, slot))
	publication := spec.Stream(slot).Publication
	_, err = service.Exec(ctx, "ALTER PUBLICATION "+publication+` DROP TABLE "Log"; ALTER PUBLICATION `+publication+` ADD TABLE "Log"`)
	require.NoError(t, err)
	_, err = cdc.StartSource(ctx, ebb, spec, dsn, slot)
	require.NoError(t, err)
	require.ErrorContains(t, cdc.CheckSource(ctx, ebb, service, spec, slot), "left its publication", "a repeated start must not hide the gap")
}
