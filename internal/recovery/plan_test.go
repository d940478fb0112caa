package recovery

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// openRecovery returns a recovery of a database that a service has used, and that matches Kafka.
func (b *testBundle) openRecovery() *Recovery {
	b.t.Helper()
	ctx := b.t.Context()
	env := testkit.Env(b.pool, stream.New(b.t, 1).Brokers...)
	env.Slot = testkit.Name(b.t, "slot")
	checker, err := dbidentity.New(dbidentity.Config{Env: env})
	require.NoError(b.t, err)
	require.NoError(b.t, checker.Verify(ctx))
	checker.Close()
	set, err := sources.Load(ctx, b.pool)
	require.NoError(b.t, err)
	r, err := Open(ctx, Config{
		Env: env, Store: b.store, Codec: b.codec,
		Stream: republish.Config{Env: env, Store: b.store, Decoder: b.codec, Sources: set},
	})
	require.NoError(b.t, err)
	b.t.Cleanup(r.Close)
	return r
}

// loseTopicInRestart makes it look as if PostgreSQL had restarted and Kafka had replaced a topic.
func (b *testBundle) loseTopicInRestart() {
	b.t.Helper()
	b.query("UPDATE ebb.verified_topics SET instance = 'earlier' RETURNING topic")
	replaced := b.query("UPDATE ebb.verified_topics SET topic_id = gen_random_uuid() WHERE topic = $1 RETURNING topic", testkit.TopicStep)
	require.Len(b.t, replaced, 1)
}

func TestPlan_PreviewChangesNothing(t *testing.T) {
	t.Parallel()
	b := setup(t)
	r := b.openRecovery()
	b.loseTopicInRestart()
	before := b.snapshot().tables

	plan, err := r.Plan(t.Context())
	require.NoError(t, err)
	out, err := plan.Preview(t.Context())
	require.NoError(t, err)
	require.ErrorIs(t, out.Err(), errRequired)
	require.NotEmpty(t, out.Losses)
	require.Equal(t, before, b.snapshot().tables)
}

func TestPlan_ApplyKeepsEvidenceOfLaterLoss(t *testing.T) {
	t.Parallel()
	b := setup(t)
	r := b.openRecovery()
	plan, err := r.Plan(t.Context())
	require.NoError(t, err)
	require.Empty(t, plan.Reason)
	b.loseTopicInRestart()
	before := b.snapshot().tables

	out, err := plan.Apply(t.Context(), Decisions{})
	require.NoError(t, err)
	require.ErrorAs(t, out.Err(), new(*LossError))
	require.Equal(t, before, b.snapshot().tables)
}

func TestSourcePlan_ApplyRefusesDatabaseRejectedSince(t *testing.T) {
	t.Parallel()
	b := setup(t)
	r := b.openRecovery()
	plan, err := r.PlanSource(t.Context(), orderKey.Type)
	require.NoError(t, err)
	b.loseTopicInRestart()

	_, err = plan.Apply(t.Context(), Decisions{})
	require.ErrorAs(t, err, new(*dbidentity.RejectedError))
}
