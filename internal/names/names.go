// Package names builds the names of everything that Ebb creates on shared servers: topics, consumer
// groups, replication slots, publications and connectors.
package names

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// Default names of the stream from Ebb's own database.
const (
	Slot        = "ebb_outbox"
	Publication = "ebb_outbox_pub"
	Connector   = "ebb-outbox"
	// ConnectorPrefix is Debezium's topic.prefix, by which it keys its offsets.
	ConnectorPrefix = "ebb"
)

// TopicPrefix precedes the aggregate type in the name of an event topic.
const TopicPrefix = "outbox.event."

// GroupPrefix starts the name of every consumer group.
const GroupPrefix = "ebb."

// Topic returns the topic to which the outbox rows of an aggregate type are published.
func Topic(aggregate string) string { return TopicPrefix + aggregate }

// Group returns the consumer group of a destination or service.
func Group(name string) string { return GroupPrefix + name }

// OutcomeGroup returns the consumer group of a source's outcome webhook.
func OutcomeGroup(aggregate string) string { return Group("outcomes." + aggregate) }

// CancelGroup returns the consumer group in which the compensator reads a source's cancels.
func CancelGroup(aggregate string) string { return Group("compensator." + aggregate) }

// Stream names the objects that carry one source's outbox table to Kafka.
type Stream struct {
	Slot, Publication, Connector, ConnectorPrefix string
}

// SourceStream returns the names for a source. They derive from the slot of Ebb's own database,
// so that installations with different slots can share a server.
func SourceStream(slot, aggregate string) Stream {
	id := identifier(slot + "_" + aggregate)
	return Stream{Slot: id, Publication: id, Connector: id, ConnectorPrefix: id}
}

// identifier returns a valid slot name other than Publication. If it has to alter name, it appends a
// hash so that distinct names stay distinct.
func identifier(name string) string {
	const maxLen, hashBytes = 63, 4
	id := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, strings.ToLower(name))
	if id == name && len(id) <= maxLen && id != Publication {
		return id
	}
	sum := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%s_%x", id[:min(len(id), maxLen-2*hashBytes-1)], sum[:hashBytes])
}
