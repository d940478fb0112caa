package kafkaserver

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ebbline/ebb/test/testkit"
)

func TestObserve_ExactlyOnceAcrossRenewal(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	defer cluster.Close()
	var seen atomic.Int64
	observe(cluster, int16(kmsg.ListGroups), func(kmsg.Request) { seen.Add(1) })
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	require.NoError(t, err)
	defer client.Close()
	const requests = renewAfter + 50
	for range requests {
		_, err := kmsg.NewPtrListGroupsRequest().RequestWith(t.Context(), client)
		require.NoError(t, err)
	}
	require.EqualValues(t, requests, seen.Load())
}
