package topics_test

import (
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/test/testkit"
)

// cluster describes how a Kafka cluster creates topics.
type cluster struct {
	brokers  int
	defaults topics.Replication
	// dryRunShowsDefaults and brokersShowDefaults stand for the rights to describe a topic's and a broker's settings.
	dryRunShowsDefaults, brokersShowDefaults bool
	// refuse returns the error for a request that the cluster does not allow, or nil.
	refuse func(kmsg.CreateTopicsRequestTopic) *kerr.Error
}

var kafkaDefaults = topics.Replication{Factor: 1, MinInSync: 1}

// start starts the cluster. It replaces the defaults of kfake, which has three replicas and shows no settings in a dry run.
func (c cluster) start(t *testing.T) (*kfake.Cluster, *kgo.Client) {
	t.Helper()
	minInSync := strconv.Itoa(int(c.defaults.MinInSync))
	fake := testkit.KafkaCluster(t, nil, kfake.NumBrokers(c.brokers), kfake.BrokerConfigs(map[string]string{
		"default.replication.factor": strconv.Itoa(int(c.defaults.Factor)), topics.MinInSyncSetting: minInSync,
	}))
	fake.ControlKey(kmsg.CreateTopics.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		request := r.(*kmsg.CreateTopicsRequest)
		topic := &request.Topics[0]
		answer := kmsg.NewCreateTopicsResponseTopic()
		answer.Topic = topic.Topic
		switch {
		case c.refuse != nil && c.refuse(*topic) != nil:
			answer.ErrorCode = c.refuse(*topic).Code
		case request.ValidateOnly && topic.ReplicationFactor == -1 && c.dryRunShowsDefaults:
			answer.ReplicationFactor = c.defaults.Factor
			answer.Configs = []kmsg.CreateTopicsResponseTopicConfig{{Name: topics.MinInSyncSetting, Value: &minInSync}}
		case request.ValidateOnly && topic.ReplicationFactor == -1:
		case topic.ReplicationFactor == -1:
			topic.ReplicationFactor = c.defaults.Factor
			return nil, nil, false
		default:
			return nil, nil, false
		}
		response := request.ResponseKind().(*kmsg.CreateTopicsResponse)
		response.Topics = append(response.Topics, answer)
		return response, nil, true
	})
	fake.ControlKey(kmsg.DescribeConfigs.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resource := r.(*kmsg.DescribeConfigsRequest).Resources[0]
		if c.brokersShowDefaults || resource.ResourceType != kmsg.ConfigResourceTypeBroker {
			return nil, nil, false
		}
		response := r.ResponseKind().(*kmsg.DescribeConfigsResponse)
		response.Resources = []kmsg.DescribeConfigsResponseResource{
			{ResourceType: resource.ResourceType, ResourceName: resource.ResourceName, ErrorCode: kerr.ClusterAuthorizationFailed.Code},
		}
		return response, nil, true
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...), kgo.MetadataMinAge(50*time.Millisecond))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return fake, client
}

func replicationOf(t *testing.T, fake *kfake.Cluster, client *kgo.Client, topic string) topics.Replication {
	t.Helper()
	info := fake.TopicInfo(topic)
	require.NotNil(t, info, topic)
	described, err := kadm.NewClient(client).DescribeTopicConfigs(t.Context(), topic)
	require.NoError(t, err)
	settings := described[0].Configs
	i := slices.IndexFunc(settings, func(c kadm.Config) bool { return c.Key == topics.MinInSyncSetting })
	minInSync, err := strconv.ParseInt(settings[i].MaybeValue(), 10, 16)
	require.NoError(t, err)
	return topics.Replication{Factor: int16(info.NumReplicas), MinInSync: int16(minInSync)}
}

// forbid returns a policy that refuses to let a topic set its replication factor, its min.insync.replicas, or either.
func forbid(code *kerr.Error, settings ...string) func(kmsg.CreateTopicsRequestTopic) *kerr.Error {
	return func(topic kmsg.CreateTopicsRequestTopic) *kerr.Error {
		isForbidden := func(c kmsg.CreateTopicsRequestTopicConfig) bool { return slices.Contains(settings, c.Name) }
		if slices.ContainsFunc(topic.Configs, isForbidden) || topic.ReplicationFactor != -1 && slices.Contains(settings, "factor") {
			return code
		}
		return nil
	}
}

func TestCreation_SurvivesTheLossOfOneBroker(t *testing.T) {
	t.Parallel()
	of := func(factor, minInSync int16) topics.Replication {
		return topics.Replication{Factor: factor, MinInSync: minInSync}
	}
	const minInSync = topics.MinInSyncSetting
	for name, tc := range map[string]struct {
		cluster cluster
		want    topics.Replication
	}{
		"one broker":           {cluster{brokers: 1, defaults: kafkaDefaults, dryRunShowsDefaults: true}, of(1, 1)},
		"two brokers":          {cluster{brokers: 2, defaults: of(2, 1), dryRunShowsDefaults: true}, of(2, 1)},
		"three brokers":        {cluster{brokers: 3, defaults: kafkaDefaults, dryRunShowsDefaults: true}, of(3, 2)},
		"hidden defaults":      {cluster{brokers: 5, defaults: kafkaDefaults}, of(3, 2)},
		"stricter by dry run":  {cluster{brokers: 5, defaults: of(5, 3), dryRunShowsDefaults: true}, of(5, 3)},
		"stricter by a broker": {cluster{brokers: 5, defaults: of(5, 3), brokersShowDefaults: true}, of(5, 3)},
		"only more replicas":   {cluster{brokers: 5, defaults: of(4, 1), dryRunShowsDefaults: true}, of(4, 2)},
		"min.insync.replicas is forbidden": {
			cluster{brokers: 3, defaults: kafkaDefaults, refuse: forbid(kerr.InvalidConfig, minInSync)}, of(3, 1),
		},
		"the factor is forbidden": {
			cluster{brokers: 3, defaults: of(3, 1), dryRunShowsDefaults: true, refuse: forbid(kerr.PolicyViolation, "factor")}, of(3, 2),
		},
		"the factor is forbidden and low": {
			cluster{brokers: 3, defaults: kafkaDefaults, dryRunShowsDefaults: true, refuse: forbid(kerr.InvalidRequest, "factor")}, of(1, 1),
		},
		"both are forbidden": {
			cluster{brokers: 3, defaults: of(3, 2), refuse: forbid(kerr.PolicyViolation, "factor", minInSync)}, of(3, 2),
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fake, client := tc.cluster.start(t)
			spec := topics.Spec{Name: "events", Partitions: 2, Configs: map[string]string{"retention.ms": "1000"}}
			results, err := topics.Ensure(t.Context(), process.Kafka{Brokers: fake.ListenAddrs()}, []topics.Spec{spec})
			require.NoError(t, err)
			require.True(t, results[0].Created)
			require.Empty(t, results[0].Differences())
			require.NoError(t, topics.CreateCompacted(t.Context(), client, "compacted"))
			require.NoError(t, topics.EnsureDefault(t.Context(), client, names.Default, "default"))
			for _, topic := range []string{"events", "compacted", "default"} {
				require.Equal(t, tc.want, replicationOf(t, fake, client, topic), topic)
			}
		})
	}
}

func TestEnsure_KeepsTheRequestedReplicationFactor(t *testing.T) {
	t.Parallel()
	fake, client := cluster{brokers: 5, defaults: kafkaDefaults, dryRunShowsDefaults: true}.start(t)
	for _, want := range []topics.Replication{{Factor: 1, MinInSync: 1}, {Factor: 2, MinInSync: 1}, {Factor: 4, MinInSync: 2}} {
		spec := topics.Spec{Name: strconv.Itoa(int(want.Factor)), Partitions: 1, ReplicationFactor: want.Factor}
		_, err := topics.Ensure(t.Context(), process.Kafka{Brokers: fake.ListenAddrs()}, []topics.Spec{spec})
		require.NoError(t, err)
		require.Equal(t, want, replicationOf(t, fake, client, spec.Name))
	}
}

// Kafka with ZooKeeper refuses more replicas than there are live brokers.
func TestEnsure_CreatesNothingWhileTheThirdBrokerIsDown(t *testing.T) {
	t.Parallel()
	fake, _ := cluster{brokers: 2, defaults: kafkaDefaults}.start(t)
	fake.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		if r.(*kmsg.MetadataRequest).Topics != nil {
			return nil, nil, false
		}
		response := r.ResponseKind().(*kmsg.MetadataResponse)
		for id, addr := range fake.ListenAddrs() {
			at := netip.MustParseAddrPort(addr)
			broker := kmsg.MetadataResponseBroker{NodeID: int32(id), Host: at.Addr().String(), Port: int32(at.Port())}
			response.Brokers = append(response.Brokers, broker)
		}
		response.Topics = []kmsg.MetadataResponseTopic{
			{Topic: new("existing"), Partitions: []kmsg.MetadataResponseTopicPartition{{Replicas: []int32{0, 1, 2}}}},
		}
		return response, nil, true
	})
	_, err := topics.Ensure(t.Context(), process.Kafka{Brokers: fake.ListenAddrs()}, []topics.Spec{{Name: "events", Partitions: 1}})
	require.ErrorContains(t, err, "only 2 of 3 brokers are running")
	require.Nil(t, fake.TopicInfo("events"))
}

func TestEnsure_DoesNotTakeAFailureForARefusal(t *testing.T) {
	t.Parallel()
	fake, _ := cluster{brokers: 3, defaults: kafkaDefaults, refuse: forbid(kerr.UnknownServerError, "factor")}.start(t)
	_, err := topics.Ensure(t.Context(), process.Kafka{Brokers: fake.ListenAddrs()}, []topics.Spec{{Name: "events", Partitions: 1}})
	require.ErrorIs(t, err, kerr.UnknownServerError)
	require.Nil(t, fake.TopicInfo("events"))
}

func TestPreviewReplication_CreatesNothing(t *testing.T) {
	t.Parallel()
	for brokers, want := range map[int]topics.Replication{1: {}, 3: {Factor: 3, MinInSync: 2}} {
		fake, _ := cluster{brokers: brokers, defaults: kafkaDefaults}.start(t)
		got, err := topics.PreviewReplication(t.Context(), process.Kafka{Brokers: fake.ListenAddrs()}, topics.Spec{Name: "events", Partitions: 1})
		require.NoError(t, err)
		require.Equal(t, want, got)
		require.Nil(t, fake.TopicInfo("events"))
	}
}
