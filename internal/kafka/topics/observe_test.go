package topics_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

const events = "events"

// setup returns a cluster with one topic of two partitions. The client's metadata cache never expires.
func setup(t *testing.T) (*kfake.Cluster, *kgo.Client) {
	t.Helper()
	cluster := testkit.KafkaCluster(t, map[string]int32{events: 2})
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(time.Hour), kgo.MetadataMaxAge(time.Hour))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return cluster, client
}

func observe(t *testing.T, client *kgo.Client, names ...string) topics.Observation {
	t.Helper()
	observed, err := topics.Observe(t.Context(), client, names...)
	require.NoError(t, err)
	return observed
}

// failMetadata answers the next request for the topic's metadata with an error.
func failMetadata(cluster *kfake.Cluster, failure *kerr.Error) {
	cluster.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if len(r.(*kmsg.MetadataRequest).Topics) == 0 {
			return nil, nil, false
		}
		response := r.ResponseKind().(*kmsg.MetadataResponse)
		response.Topics = []kmsg.MetadataResponseTopic{{Topic: kmsg.StringPtr(events), ErrorCode: failure.Code}}
		return response, nil, true
	})
}

func TestObserve_ReturnsBoundsAndMissingTopics(t *testing.T) {
	t.Parallel()
	_, client := setup(t)
	for range 3 {
		require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: events}).FirstErr())
	}
	require.True(t, observe(t, client, events)[events].Complete())
	var before kadm.Offsets
	before.AddOffset(events, 0, 2, -1)
	_, err := kadm.NewClient(client).DeleteRecords(t.Context(), before)
	require.NoError(t, err)

	observed := observe(t, client, events, "absent", events)
	require.Equal(t, map[int32]topics.Bounds{0: {Start: 2, End: 3}, 1: {}}, observed[events].Partitions)
	require.False(t, observed[events].Complete())
	require.Equal(t, []string{"absent"}, observed.Missing())
	require.Equal(t, topics.Observation{"absent": {}}, observe(t, client, "absent"))
	require.Empty(t, observe(t, client))
}

func TestObserve_BypassesTheMetadataCache(t *testing.T) {
	t.Parallel()
	cluster, client := setup(t)
	other, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	require.NoError(t, err)
	defer other.Close()
	admin := kadm.NewClient(other)
	was := topics.Position{TopicID: observe(t, client, events)[events].ID}
	verdict := func() topics.Verdict { return topics.Assess(was, observe(t, client, events)[events], 0) }
	require.Equal(t, topics.Intact, verdict())

	_, err = admin.DeleteTopic(t.Context(), events)
	require.NoError(t, err)
	require.Equal(t, topics.Missing, verdict())

	_, err = admin.CreateTopic(t.Context(), 1, 1, nil, events)
	require.NoError(t, err)
	require.Equal(t, topics.Recreated, verdict())
}

func TestObserve_DoesNotTakeAnErrorForAMissingTopic(t *testing.T) {
	t.Parallel()
	for failure, want := range map[*kerr.Error]error{
		kerr.LeaderNotAvailable:       nil, // temporary
		kerr.TopicAuthorizationFailed: kerr.TopicAuthorizationFailed,
		kerr.UnknownServerError:       kerr.UnknownServerError,
	} {
		cluster, client := setup(t)
		failMetadata(cluster, failure)
		observed, err := topics.Observe(t.Context(), client, events)
		require.ErrorIs(t, err, want)
		require.Empty(t, observed.Missing())
	}
}

func TestObserveIDs_OmitsUnauthorizedTopics(t *testing.T) {
	t.Parallel()
	cluster, client := setup(t)
	failMetadata(cluster, kerr.TopicAuthorizationFailed)
	observed, err := topics.ObserveIDs(t.Context(), client, events)
	require.NoError(t, err)
	require.Empty(t, observed)
}

func TestObserveID_DoesNotTakeAnUnauthorizedTopicForMissing(t *testing.T) {
	t.Parallel()
	cluster, client := setup(t)
	failMetadata(cluster, kerr.TopicAuthorizationFailed)
	_, err := topics.ObserveID(t.Context(), client, events)
	require.ErrorIs(t, err, kerr.TopicAuthorizationFailed)
}
