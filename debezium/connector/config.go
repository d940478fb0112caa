package connector

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/names"
)

// Class is the connector plugin that must be installed on the worker.
const Class = "io.debezium.connector.postgresql.PostgresConnector"

const eventRouterClass = "io.debezium.transforms.outbox.EventRouter"

// Settings is what the connectors of an installation have in common.
type Settings struct {
	// Namespace qualifies the topics and the worker's variables.
	Namespace names.Namespace
	// Slot is the slot of Ebb's own outbox, from which the sources' names derive. Defaults to that of Namespace.
	Slot string
	// Set overrides performance and connection options. Secrets must be given as references, which
	// the worker resolves.
	Set map[string]string
	// Kafka is asked how a new connector's topics can be replicated. Without brokers, they get the cluster's defaults.
	Kafka process.Kafka
	// ReplicationFactor is the number of replicas for a new connector's topics, or 0 to let Ebb choose.
	ReplicationFactor int16
}

func (s Settings) ownSlot() string { return cmp.Or(s.Slot, s.Namespace.Slot()) }

// NameOf returns the name of a source's connector.
func (s Settings) NameOf(source string) string {
	return names.SourceStream(s.ownSlot(), source).Connector
}

var configReference = regexp.MustCompile(`^\$\{[A-Za-z0-9_-]+:[^}]+\}$`)

// Validate returns an error if Set has a literal secret, or an option that is unsafe to override.
func (s Settings) Validate() error {
	var problems []error
	for _, key := range slices.Sorted(maps.Keys(s.Set)) {
		value := s.Set[key]
		switch {
		case secret(key) && !configReference.MatchString(value):
			problems = append(problems, fmt.Errorf("%s is a literal value (%d characters) and would be readable in Connect; "+
				"set it in the worker's environment and use ${env:NAME}", key, len(value)))
		case !overridable.MatchString(key):
			problems = append(problems, fmt.Errorf("%s cannot be set, because a change can lose, alter or delay events", key))
		}
	}
	return errors.Join(problems...)
}

// Config is the configuration of one source's connector. Use [Settings.ForSource] to create one.
type Config struct {
	// Name is the connector's name. It is also its topic.prefix option, by which Debezium keys its offsets.
	Name string
	// Slot and Publication name the objects that `ebb apply` creates for the source.
	Slot, Publication string
	// Table is the outbox table in schema.table form.
	Table string

	namespace names.Namespace
	layout    cdc.Layout
	overrides map[string]string
	// replication holds the options for the replication of topics that differ from the cluster's defaults.
	replication map[string]string
}

// Render returns the options in Connect's format.
func (c Config) Render() map[string]string {
	out := c.options()
	for _, group := range topicGroups {
		if _, isSet := c.overrides[group+replicationFactorOption]; isSet { // a topic with fewer replicas would refuse every write
			delete(out, group+topics.MinInSyncSetting)
		}
	}
	maps.Copy(out, c.overrides)
	return out
}

// overridable matches the options that are safe to override because they cannot cause events to be
// lost, altered or blocked.
var overridable = regexp.MustCompile(
	`^(name|(database|driver|topic\.creation|errors\.log|retriable|max|custom)\..*|(poll|status\.update)\.interval\.ms|` +
		`slot\.(failover|max\.retries|retry\.delay\.ms)|` +
		`producer\.override\.(batch|buffer|linger|compression|max\.request|metadata|security|sasl|ssl)\..*)$`)

// UnsafeOptions returns the options in have that could cause events to be lost, altered or blocked.
// Each Change goes from the actual value to the expected one.
func (c Config) UnsafeOptions(have map[string]string) []Change {
	var out []Change
	for _, ch := range Diff(have, c.options()) {
		if !overridable.MatchString(ch.Key) || ch.Before == masked {
			out = append(out, ch)
		}
	}
	return out
}

// options returns the options without the overrides.
func (c Config) options() map[string]string {
	out := map[string]string{}
	for _, group := range []map[string]string{c.source(), c.format(), c.producer(), c.transforms(), c.replication} {
		maps.Copy(out, group)
	}
	return out
}

// variable returns a reference to a variable in the worker's environment.
func (c Config) variable(name string) string {
	return "${env:" + c.namespace.WorkerVariable(name) + "}"
}

// source returns the options for reading from PostgreSQL.
func (c Config) source() map[string]string {
	return map[string]string{
		"connector.class": Class, "tasks.max": "1", "topic.prefix": c.Name,
		"database.hostname": c.variable("EBB_CDC_HOST"), "database.port": c.variable("EBB_CDC_PORT"),
		"database.dbname": c.variable("EBB_CDC_DATABASE"), "database.user": c.variable("EBB_CDC_USER"),
		"database.password": c.variable("EBB_CDC_PASSWORD"), "database.sslmode": c.variable("EBB_CDC_SSLMODE"),
		// Debezium reads a bytea only as hexadecimal. Its driver sets the encoding and the date style.
		"database.options": "-c bytea_output=hex",

		// `ebb apply` creates the publication and then the slot.
		"plugin.name": "pgoutput", "slot.name": c.Slot, "slot.drop.on.stop": "false", "slot.failover": "true",
		"publication.name": c.Publication, "publication.autocreate.mode": "disabled", "publish.via.partition.root": "true",
		// After a crash the server keeps the dead reader's session for up to wal_sender_timeout.
		"slot.max.retries": "6", "slot.retry.delay.ms": "10000",

		"table.include.list": regexp.QuoteMeta(c.Table), "skipped.operations": "u,d,t", "tombstones.on.delete": "false",
		"snapshot.mode": "no_data", "offset.mismatch.strategy": "no_validation", "lsn.flush.mode": "connector",
		"binary.handling.mode": "bytes", "time.precision.mode": "adaptive",
		"provide.transaction.metadata": "false", "extended.headers.enabled": "false",

		// Heartbeats bypass the publication, and need no table and no grant.
		"heartbeat.interval.ms":  "10000",
		"heartbeat.action.query": "SELECT pg_logical_emit_message(false, 'ebb.heartbeat', now()::text)",
		// Neither they nor the service's own logical decoding messages belong in Kafka.
		"message.prefix.exclude.list": ".*",
		"status.update.interval.ms":   "10000",

		// The reader of the WAL pauses for the poll interval when it finds nothing, by default for
		// 500 ms. A shorter pause costs CPU in every service, because the events that are read
		// together are also fetched and stored together. It lowers the latency of a quiet stack,
		// but raises it much more under load. Debezium's queue would wait for another interval
		// unless it holds a full batch, so a batch is one event.
		"poll.interval.ms": "35", "max.batch.size": "1", "max.queue.size": "8192", "max.queue.size.in.bytes": "134217728",
		"errors.max.retries": "-1", "retriable.restart.connector.wait.ms": "2000",
		"errors.tolerance": "none", "errors.log.enable": "true", "errors.log.include.messages": "false",
	}
}

// format returns the options that control the record format.
func (c Config) format() map[string]string {
	return map[string]string{
		// Heartbeats must bypass the transformations.
		"predicates": "isOutbox", "predicates.isOutbox.type": "org.apache.kafka.connect.transforms.predicates.TopicNameMatches",

		"key.converter":   "org.apache.kafka.connect.storage.StringConverter",
		"value.converter": "io.debezium.converters.BinaryDataConverter",
		// Used for heartbeats and for text payloads, which also pass through unchanged.
		"value.converter.delegate.converter.type": "org.apache.kafka.connect.storage.StringConverter",
		"header.converter":                        "org.apache.kafka.connect.storage.SimpleHeaderConverter",
	}
}

// producer returns the options for writing records and for creating missing topics.
func (c Config) producer() map[string]string {
	return map[string]string{
		"producer.override.acks": "all", "producer.override.enable.idempotence": "true",
		"producer.override.max.in.flight.requests.per.connection": "1",
		"producer.override.compression.type":                      "lz4", "producer.override.linger.ms": "2",
		"producer.override.batch.size": "131072", "producer.override.max.request.size": "4194304",
		// -1 selects the cluster's default. Config.replication replaces it where the cluster allows a safer one.
		"topic.creation.default.replication.factor":   "-1",
		"topic.creation.default.partitions":           "12",
		"topic.creation.default.cleanup.policy":       "delete",
		"topic.creation.groups":                       "heartbeat",
		"topic.creation.heartbeat.include":            `__debezium-heartbeat\..*`,
		"topic.creation.heartbeat.partitions":         "1",
		"topic.creation.heartbeat.cleanup.policy":     "delete",
		"topic.creation.heartbeat.retention.ms":       "86400000",
		"topic.creation.heartbeat.replication.factor": "-1",
	}
}
