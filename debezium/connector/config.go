package connector

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/schemas"
)

// Class is the connector plugin that must be installed on the worker.
const Class = "io.debezium.connector.postgresql.PostgresConnector"

const eventRouterClass = "io.debezium.transforms.outbox.EventRouter"

// Config configures a connector. The zero value is the main connector, which streams Ebb's own
// outbox. See also [Config.ForSource].
type Config struct {
	// Namespace qualifies the topics and the worker's variables, and provides the default names.
	Namespace names.Namespace
	// Name is the connector name.
	Name string
	// Prefix is the topic.prefix option. Offsets are keyed by it, so changing it loses them.
	Prefix string
	// Slot and Publication name the objects created by `ebb admin migrate`.
	Slot, Publication string
	// Table is the outbox table in schema.table form. Defaults to cdc.OwnOutbox.
	Table string
	// Set overrides performance and connection options. Secrets must be given as references, which
	// the worker resolves.
	Set map[string]string

	layout *cdc.Layout // set by ForSource
}

func (c Config) withDefaults() Config {
	c.Name = cmp.Or(c.Name, c.Namespace.Connector())
	c.Prefix = cmp.Or(c.Prefix, c.Namespace.ConnectorPrefix())
	c.Slot = cmp.Or(c.Slot, c.Namespace.Slot())
	c.Publication = cmp.Or(c.Publication, cdc.DefaultPublication)
	c.Table = cmp.Or(c.Table, cdc.OwnOutbox)
	return c
}

// NameOf returns the name of a source's connector, or of the main connector c if source is empty.
func (c Config) NameOf(source string) string {
	c = c.withDefaults()
	if source == "" {
		return c.Name
	}
	return names.SourceStream(c.Slot, source).Connector
}

var (
	configReference = regexp.MustCompile(`^\$\{[A-Za-z0-9_-]+:[^}]+\}$`)
	tableName       = regexp.MustCompile(`^[^.,]+\.[^.,]+$`)
	validName       = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)
)

func (c Config) validate() error {
	var problems []error
	add := func(bad bool, format string, args ...any) {
		if bad {
			problems = append(problems, fmt.Errorf(format, args...))
		}
	}
	add(!validName.MatchString(c.Name), "invalid name %q: use only letters, digits, - and _", c.Name)
	add(!validName.MatchString(c.Prefix), "invalid topic prefix %q: use only letters, digits, - and _", c.Prefix)
	add(!tableName.MatchString(c.Table), "invalid table name %q: expected schema.table", c.Table)
	for _, key := range slices.Sorted(maps.Keys(c.Set)) {
		add(secret(key) && !configReference.MatchString(c.Set[key]), "%s is a literal value (%d characters) and would be readable in Connect; "+
			"set it in the worker's environment and use ${env:NAME}", key, len(c.Set[key]))
	}
	if len(problems) > 0 {
		return fmt.Errorf("connector config: %w", errors.Join(problems...))
	}
	return nil
}

// Heartbeats bypass the publication, need no table and no grant, and are excluded from Kafka by
// their prefix.
const heartbeatPrefix = "ebb.heartbeat"

// Render returns the options in Connect's format.
func (c Config) Render() (map[string]string, error) {
	c = c.withDefaults()
	if err := c.validate(); err != nil {
		return nil, err
	}
	out := c.options()
	var problems []error
	for _, key := range slices.Sorted(maps.Keys(c.Set)) {
		if want := out[key]; !overridable.MatchString(key) && c.Set[key] != want {
			problems = append(problems,
				fmt.Errorf("%s cannot be %q: any value other than %q can lose, alter or delay events", key, c.Set[key], want))
		}
	}
	maps.Copy(out, c.Set)
	return out, errors.Join(problems...)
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
	for _, ch := range Diff(have, c.withDefaults().options()) {
		if !overridable.MatchString(ch.Key) || ch.Before == masked {
			out = append(out, ch)
		}
	}
	return out
}

// options returns the options without the overrides in Set.
func (c Config) options() map[string]string {
	transforms := c.router
	if c.layout != nil {
		transforms = c.sourceTransforms
	}
	out := map[string]string{}
	for _, group := range []map[string]string{c.source(), c.format(), c.producer(), transforms()} {
		maps.Copy(out, group)
	}
	return out
}

// variable returns a reference to a variable in the worker's environment.
func (c Config) variable(name string) string {
	return "${env:" + c.Namespace.WorkerVariable(name) + "}"
}

// source returns the options for reading from PostgreSQL.
func (c Config) source() map[string]string {
	return map[string]string{
		"connector.class": Class, "tasks.max": "1", "topic.prefix": c.Prefix,
		"database.hostname": c.variable("EBB_CDC_HOST"), "database.port": c.variable("EBB_CDC_PORT"),
		"database.dbname": c.variable("EBB_CDC_DATABASE"), "database.user": c.variable("EBB_CDC_USER"),
		"database.password": c.variable("EBB_CDC_PASSWORD"), "database.sslmode": c.variable("EBB_CDC_SSLMODE"),

		// The migrations create the publication and then the slot.
		"plugin.name": "pgoutput", "slot.name": c.Slot, "slot.drop.on.stop": "false", "slot.failover": "true",
		"publication.name": c.Publication, "publication.autocreate.mode": "disabled", "publish.via.partition.root": "true",
		// After a crash the server keeps the dead reader's session for up to wal_sender_timeout.
		"slot.max.retries": "6", "slot.retry.delay.ms": "10000",

		"table.include.list": regexp.QuoteMeta(c.Table), "skipped.operations": "u,d,t", "tombstones.on.delete": "false",
		"snapshot.mode": "no_data", "offset.mismatch.strategy": "no_validation", "lsn.flush.mode": "connector",
		"binary.handling.mode": "bytes", "time.precision.mode": "adaptive",
		"provide.transaction.metadata": "false", "extended.headers.enabled": "false",

		"heartbeat.interval.ms":       "10000",
		"heartbeat.action.query":      "SELECT pg_logical_emit_message(false, '" + heartbeatPrefix + "', now()::text)",
		"message.prefix.exclude.list": regexp.QuoteMeta(heartbeatPrefix),
		"status.update.interval.ms":   "10000",

		// The reader of the WAL pauses for the poll interval when it finds nothing, by default for 500 ms. A shorter pause
		// costs CPU in every service, because the events that are read together are also fetched and stored together.
		// Debezium's queue would wait for another interval unless it holds a full batch, so a batch is one event.
		"poll.interval.ms": "35", "max.batch.size": "1", "max.queue.size": "8192", "max.queue.size.in.bytes": "134217728",
		"errors.max.retries": "-1", "retriable.restart.connector.wait.ms": "2000",
		"errors.tolerance": "none", "errors.log.enable": "true", "errors.log.include.messages": "false",
	}
}

// router returns the options that route the rows of Ebb's own outbox by aggregate type.
func (c Config) router() map[string]string {
	return map[string]string{
		"transforms":                                "outbox",
		"transforms.outbox.type":                    eventRouterClass,
		"transforms.outbox.predicate":               "isOutbox",
		"transforms.outbox.route.topic.replacement": c.Namespace.Topic("${routedByValue}"),
		"transforms.outbox.table.fields.additional.placement": "type:header:" + schemas.HeaderEventType +
			",version:header:" + schemas.HeaderAggregateVersion +
			",schema_version:header:" + schemas.HeaderSchemaVersion + ",traceparent:header",
		// These columns are optional.
		"transforms.outbox.table.field.additional.missing": "ignore",
		"transforms.outbox.table.op.invalid.behavior":      "warn",
		"predicates.isOutbox.pattern":                      regexp.QuoteMeta(c.Prefix + "." + c.Table),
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
		// -1 selects the broker default: one replica with one broker, three with three.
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
