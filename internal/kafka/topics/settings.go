package topics

import (
	"slices"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/schemas"
)

// These are values of retention.ms.
const (
	week  = "604800000"
	month = "2592000000"
)

// EventSpec returns the spec of a source's topic, or of one of [schemas.OwnTopics]. Events are retained for a week, and the
// records needed to rebuild the saga store for a month.
func EventSpec(ns names.Namespace, name string, partitions int32, replication int16) Spec {
	retention := week
	rebuildsStore := []string{ns.Topic(schemas.AggregateSaga), ns.Topic(schemas.AggregateStep), ns.Topic(schemas.AggregateJournal)}
	if slices.Contains(rebuildsStore, name) {
		retention = month
	}
	return Spec{
		Name: name, Partitions: partitions, ReplicationFactor: replication,
		Configs: map[string]string{"retention.ms": retention, "cleanup.policy": "delete"},
	}
}
