package groupconsumer

import (
	"fmt"
	"hash/crc32"
	"os"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// clientID identifies this process. Brokers derive member IDs from it, so processes sort in the same
// order in every group.
func clientID() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("ebb-%s-%d", host, os.Getpid())
}

// alignedBalancer is a cooperative balancer whose assignment depends only on the order of the members.
// Groups that run in the same processes therefore read each partition in the same process, which can
// store an event once for all its destinations and run the whole saga. With a sticky balancer, the
// assignment depends on each group's history.
type alignedBalancer struct {
	kgo.GroupBalancer // encodes the members' metadata and assignments
}

func newAlignedBalancer() alignedBalancer { return alignedBalancer{kgo.CooperativeStickyBalancer()} }

// ProtocolName implements kgo.GroupBalancer.
func (alignedBalancer) ProtocolName() string { return "ebb-aligned" }

// MemberBalancer implements kgo.GroupBalancer. The client has sorted the members by ID.
func (a alignedBalancer) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	b, err := kgo.NewConsumerBalancer(a, members)
	if err != nil {
		return nil, nil, err
	}
	return b, b.MemberTopics(), nil
}

// Balance implements kgo.ConsumerBalancerBalance. It assigns each topic's partitions round-robin.
func (alignedBalancer) Balance(b *kgo.ConsumerBalancer, topics map[string]int32) kgo.IntoSyncAssignment {
	plan := b.NewPlan()
	for topic, partitions := range topics {
		var readers []*kmsg.JoinGroupResponseMember
		b.EachMember(func(member *kmsg.JoinGroupResponseMember, meta *kmsg.ConsumerMemberMetadata) {
			if slices.Contains(meta.Topics, topic) {
				readers = append(readers, member)
			}
		})
		// The first reader varies by topic, so that topics with few partitions use different processes.
		first := int(crc32.ChecksumIEEE([]byte(topic)) >> 16)
		for p := range partitions {
			plan.AddPartition(readers[(first+int(p))%len(readers)], topic, p)
		}
	}
	plan.AdjustCooperative(b)
	return plan
}
