package groupconsumer_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/test/testkit"
)

func TestBalancer_AssignsPartitionToSameProcessInEveryGroup(t *testing.T) {
	t.Parallel()
	const partitions = 12
	b := setup(t, partitions)
	joinOrder := map[string][]string{"ebb.billing": {"a", "b", "c"}, "ebb.shipping": {"c", "a", "b"}}
	for n := range 3 {
		for name, processes := range joinOrder {
			b.start(func(c *groupconsumer.Config) {
				c.Group = name
				c.Kafka.Options = append(c.Kafka.Options, kgo.ClientID(processes[n]), kgo.HeartbeatInterval(50*time.Millisecond))
			})
		}
		for name, processes := range joinOrder {
			testkit.Eventually(t, func() (bool, string) {
				owners := b.owners(name)
				return len(owners) == partitions && slices.Contains(slices.Collect(maps.Values(owners)), processes[n]), fmt.Sprint(owners)
			})
		}
	}
	testkit.Eventually(t, func() (bool, string) {
		billing := b.owners("ebb.billing")
		shipping := b.owners("ebb.shipping")
		counts := map[string]int{}
		for _, process := range billing {
			counts[process]++
		}
		return maps.Equal(billing, shipping) && maps.Equal(counts, map[string]int{"a": 4, "b": 4, "c": 4}), fmt.Sprint(billing, shipping)
	})
}

// owners returns the client ID of the member that reads each partition.
func (b *fixture) owners(group string) map[int32]string {
	described, _ := b.admin.DescribeGroups(b.t.Context(), group) // fails until a member has joined
	owners := map[int32]string{}
	for _, member := range described[group].Members {
		assigned, ok := member.Assigned.AsConsumer()
		if !ok {
			continue
		}
		for _, t := range assigned.Topics {
			for _, p := range t.Partitions {
				owners[p] = member.ClientID
			}
		}
	}
	return owners
}
