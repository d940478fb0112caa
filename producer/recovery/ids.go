package recovery

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/kafka/topics"
)

// unpublishedIDs is how many IDs the sequence skips past the highest one in the topic. It covers
// the orders whose events never reached Kafka.
const unpublishedIDs = 1000

// topicState describes the order topic. It is the zero value if the topic does not exist.
type topicState struct {
	topics.Topic
	// id is the topic's ID as the database stores it.
	id string
}

func (c Config) describeTopic(ctx context.Context, client *kgo.Client) (topicState, error) {
	observed, err := topics.Observe(ctx, client, c.orderTopic())
	if err != nil {
		return topicState{}, err
	}
	topic := observed[c.orderTopic()]
	if !topic.Exists {
		return topicState{}, nil
	}
	return topicState{Topic: topic, id: uuid.UUID(topic.ID).String()}, nil
}

// showsHighestID reports whether the topic has the create event of the latest published order, if
// there is one. knownID is the topic that the database last saw, or empty. creates is the number of
// create events that were read. A new topic shows nothing, even if it has events, because they may
// have been republished from the restored outbox.
func (t topicState) showsHighestID(knownID string, creates int) bool {
	if knownID == "" {
		return creates > 0
	}
	id, err := uuid.Parse(knownID)
	if err != nil { // an unreadable ID matches no topic
		return false
	}
	return topics.AssessID(id, t.Topic) == topics.Intact && (creates > 0 || t.Complete())
}

// idCeiling returns a number that exceeds every order ID issued so far: the Unix time in
// microseconds. The sequence grows more slowly than that, even after an earlier jump to the
// ceiling. A fixed gap would repeat its IDs if the same backup were restored twice. The number is
// below 2^53, so JavaScript clients can represent it.
func idCeiling() int64 { return time.Now().UnixMicro() }
