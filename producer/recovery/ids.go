package recovery

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/kafka/topics"
)

// unpublishedIDs is how many IDs the sequence skips past the highest one in the topic. It covers
// the orders whose events never reached Kafka.
const unpublishedIDs = 1000

// topicState describes the order topic. It is the zero value if the topic does not exist.
type topicState struct {
	id        string
	truncated bool // whether records have been deleted
}

func (c Config) describeTopic(ctx context.Context, client *kgo.Client) (topicState, error) {
	admin := kadm.NewClient(client)
	name := c.orderTopic()
	starts, err := topics.Offsets(ctx, admin.ListStartOffsets, name)
	if err != nil {
		return topicState{}, err
	}
	if len(starts[name]) == 0 {
		return topicState{}, nil
	}
	details, err := admin.ListTopics(ctx, name)
	if err != nil {
		return topicState{}, fmt.Errorf("describe topic %s: %w", name, err)
	}
	if err := details.Error(); err != nil {
		return topicState{}, fmt.Errorf("describe topic %s: %w", name, err)
	}
	state := topicState{id: uuid.UUID(details[name].ID).String()}
	for _, start := range starts[name] {
		state.truncated = state.truncated || start.Offset > 0
	}
	return state, nil
}

// showsHighestID reports whether the topic has the create event of the latest published order, if
// there is one. knownID is the topic that the database last saw, or empty. creates is the number of
// create events that were read. A new topic shows nothing, even if it has events, because they may
// have been republished from the restored outbox.
func (t topicState) showsHighestID(knownID string, creates int) bool {
	if knownID == "" {
		return creates > 0
	}
	return t.id == knownID && (creates > 0 || !t.truncated)
}

// idCeiling returns a number that exceeds every order ID issued so far: the Unix time in
// microseconds. The sequence grows more slowly than that, even after an earlier jump to the
// ceiling. A fixed gap would repeat its IDs if the same backup were restored twice. The number is
// below 2^53, so JavaScript clients can represent it.
func idCeiling() int64 { return time.Now().UnixMicro() }
