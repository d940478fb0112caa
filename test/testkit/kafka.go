package testkit

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
)

// Kafka returns the addresses of a cluster with the given empty topics, specified as partition
// counts by name. It uses the cluster in EBB_TEST_BROKERS if set, and otherwise a single in-memory
// broker that stops when the test finishes. Topics are not created automatically, so a misspelled
// name fails as it would in production.
func Kafka(t testing.TB, topics map[string]int32) []string {
	t.Helper()
	if brokers := os.Getenv(BrokersVariable); brokers != "" {
		return externalKafka(t, strings.Split(brokers, ","), topics)
	}
	return KafkaCluster(t, topics).ListenAddrs()
}

// KafkaCluster returns an in-memory cluster for tests that inject faults or inspect it.
func KafkaCluster(t testing.TB, topics map[string]int32, opts ...kfake.Opt) *kfake.Cluster {
	t.Helper()
	// Tests may use short session timeouts.
	all := []kfake.Opt{kfake.NumBrokers(1), kfake.BrokerConfigs(map[string]string{"group.min.session.timeout.ms": "100"})}
	for name, partitions := range topics {
		all = append(all, kfake.SeedTopics(partitions, name))
	}
	cluster, err := kfake.NewCluster(append(all, opts...)...)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return cluster
}
