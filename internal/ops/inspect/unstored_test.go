package inspect_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

func TestWhy_ExplainsEventsThatAreNotStored(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	dsn := testkit.DB(t, sagastore.Migrate)
	kafka := stream.New(t, 1)
	env := testkit.Env(testkit.Pool(t, dsn), kafka.Brokers...)
	env.DSN = dsn
	store, err := sagastore.Open(sagastore.Config{Env: env, Encoder: encoder{},
		Watermark: func(ctx context.Context, topic string) (*sagastore.Watermark, error) {
			return inbox.Watermark(ctx, kafka.Client, topic)
		},
	})
	require.NoError(t, err)
	_, err = env.Pool.Exec(ctx, `CREATE TABLE public.messages (id bigint PRIMARY KEY, aggregateid text, type text, payload jsonb, meta bytea);
		INSERT INTO public.messages VALUES (900, 'unsent', 'placed', '{}')`)
	require.NoError(t, err)
	apply := func(keys string) *sources.Version {
		spec, err := sources.Parse("order.yaml", []byte("aggregate: order\noutbox: {table: public.messages}\ncreated_by: placed\n"+keys))
		require.NoError(t, err)
		_, err = store.Definitions.RegisterSource(ctx, spec)
		require.NoError(t, err)
		set, err := store.Definitions.Sources(ctx)
		require.NoError(t, err)
		return set.Get("order")
	}
	publish := func(id, eventType, key string) *kgo.Record {
		r := &kgo.Record{Topic: testkit.TopicOrder, Key: []byte(key), Value: []byte("{}"), Headers: stream.Headers(id, eventType, 1)}
		kafka.Write(r)
		return r
	}
	requireWhy := func(id, why, next string) {
		t.Helper()
		a, err := inspect.Why(ctx, inspect.StatusConfig{Env: env, Store: store}, id)
		require.NoError(t, err, id)
		require.Contains(t, a.Why, why)
		require.Contains(t, a.Next.String(), next)
	}

	publish("100", "placed", "early")
	source := apply("ignore: viewed")
	_, err = storetest.Add(ctx, store, []sagastore.Destination{{
		Name: "billing", Hash: "1", Aggregate: "order", EventTypes: []string{"placed"}, Rules: saga.Rules{MaxAttempts: 1},
		Source: []byte("destination: billing\non: placed\nbase_url: http://partner.example\nidempotent: true\nundo: none\n" +
			"result: [{succeeded: status == 200}]\nrequest: {method: POST, url: /calls}"),
	}})
	require.NoError(t, err)
	records, err := inbox.NewMapping(names.Default, source.Spec, kafka.Codec).Records(ctx, []*kgo.Record{publish("101", "placed", "paid")})
	require.NoError(t, err)
	_, err = store.Inbox.Ingest(ctx, sagastore.Poll{Reader: sagastore.Reader{Name: "ebb.billing", Destination: "billing"}, Records: records})
	require.NoError(t, err)
	records, err = inbox.NewMapping(names.Default, source.Spec, kafka.Codec).Cancels(ctx, []*kgo.Record{publish("102", "Canceled", "paid")})
	require.NoError(t, err)
	mark, err := inbox.Watermark(ctx, kafka.Client, testkit.TopicOrder)
	require.NoError(t, err)
	compensator := sagastore.Reader{Name: "compensator", TopicIDs: map[string][16]byte{testkit.TopicOrder: mark.TopicID}}
	_, err = store.Inbox.Ingest(ctx, sagastore.Poll{Reader: compensator, Records: records, Source: source, RejectUnmentioned: true})
	require.NoError(t, err)
	publish("103", "viewed", "")
	publish("104", "placed", "queued")

	requireWhy("early", "placed event 100 of order early was written before its source", "ebb replay billing --since")
	requireWhy("102", "Canceled event 102 of order paid is dead letter 1: no file delivers or ignores type Canceled", "ebb dlq retry 1")
	requireWhy("103", "needs no delivery", "")
	requireWhy("order/queued", "no consumer has read it yet", "ebb status")
	requireWhy("900", "is in public.messages, but neither stored nor", "ebb recover --source order --dry-run")
	_, err = env.Pool.Exec(ctx, "UPDATE ebb.sources SET prior_rows = 1")
	require.NoError(t, err)

	apply("canceled_by: Canceled")
	requireWhy("900", "rows from before the source", "ebb source backfill order --all --dry-run")
	requireWhy("paid", "Event not accepted. Its cancel is dead letter 1", "ebb dlq retry 1")

	gap := cdc.Gap{Source: "order", Cause: cdc.RecordsExpired, Reason: "Kafka deleted records", Aggregates: []string{"pruned"}}
	require.NoError(t, cdc.RecordGap(ctx, env.Pool, gap))
	requireWhy("unsent", "was never delivered: Kafka deleted records", "ebb recover --source order")
	requireWhy("pruned", "is inside an open gap", "ebb recover --source order")
	_, err = inspect.Why(ctx, inspect.StatusConfig{Env: env, Store: store}, "unknown")
	require.ErrorIs(t, err, sagastore.ErrNoSaga)
	require.ErrorContains(t, err, "source order has an open gap that may contain it")

	_, err = env.Pool.Exec(ctx, `INSERT INTO public.messages VALUES
		(901, NULL, 'placed', jsonb_build_object('body', encode('{"ref":"encoded"}', 'base64')), '{"ref":"binary"}')`)
	require.NoError(t, err)
	apply("fields: {key: $.body.ref}")
	requireWhy("encoded", "event 901 of order encoded", "ebb recover --source order")
	apply("fields: {key: 'meta:$.ref'}")
	requireWhy("binary", "event 901 of order binary", "ebb recover --source order")
}
