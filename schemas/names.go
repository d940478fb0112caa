package schemas

import "github.com/ebbline/ebb/internal/names"

// Topic names. The outbox router forms them from the prefix and the aggregate type.
const (
	TopicPrefix = names.TopicPrefix

	TopicOrder        = TopicPrefix + AggregateOrder
	TopicCompensation = TopicPrefix + AggregateCompensation
	TopicSaga         = TopicPrefix + AggregateSaga
	TopicStep         = TopicPrefix + AggregateStep
	// TopicJournal carries operator decisions for `ebb recover`, in an internal JSON format.
	TopicJournal = TopicPrefix + AggregateJournal
)

// Aggregate types. This outbox column determines the topic.
const (
	AggregateOrder        = "order"
	AggregateCompensation = "compensation"
	AggregateSaga         = "saga"
	AggregateStep         = "step"
	AggregateJournal      = "ebb-journal"
)

// Record header names. Values are UTF-8 text.
const (
	HeaderID               = "id"               // event ID, a UUID
	HeaderEventType        = "eventType"        // one of the Event constants on Ebb's topics
	HeaderAggregateVersion = "aggregateVersion" // decimal digits
	HeaderSchemaVersion    = "schemaVersion"    // decimal digits
	HeaderTraceParent      = "traceparent"      // W3C trace context
	HeaderAggregateType    = "aggregateType"    // only in records from a source's table
	HeaderEventTime        = "eventTime"        // only in records from a source's table
)

// Event types: the value of HeaderEventType and the name of the Avro record.
const (
	EventOrderCreated          = "OrderCreated"
	EventOrderStatusUpdated    = "OrderStatusUpdated"
	EventOrderCanceled         = "OrderCanceled"
	EventCompensationRequested = "CompensationRequested"
	EventSagaCompleted         = "SagaCompleted"
	EventSagaCompensated       = "SagaCompensated"
	EventSagaParked            = "SagaParked"
	EventSagaResumed           = "SagaResumed"
	EventSagaKept              = "SagaKept"
	EventStepSucceeded         = "StepSucceeded"
	EventStepFailed            = "StepFailed"
	EventStepUndone            = "StepUndone"
)

// Version is the value of [HeaderSchemaVersion] in Ebb's own events. It is incremented by each
// release that changes a schema.
const Version = 1

// Namespace is the Avro namespace of Ebb's records.
const Namespace = "ebb"

// Subject returns the registry subject for a record type in a topic. It follows
// TopicRecordNameStrategy, so the types in a topic evolve independently and a type may differ
// between topics. fullName includes the Avro namespace. For example, Subject("outbox.event.order",
// "ebb.OrderCreated") returns "outbox.event.order-ebb.OrderCreated".
func Subject(topic, fullName string) string { return topic + "-" + fullName }

// OwnTopics returns the topics to which Ebb publishes its own events.
func OwnTopics() []string { return []string{TopicStep, TopicSaga, TopicCompensation, TopicJournal} }

// Topics returns the sample order service's topic, followed by [OwnTopics].
func Topics() []string { return append([]string{TopicOrder}, OwnTopics()...) }

// GroupOrderService is the consumer group in which the order service reads [TopicSaga].
const GroupOrderService = names.GroupPrefix + "producer"

// HeaderRowTime is the creation time of a republished outbox row, in RFC 3339 format. Only
// `ebb recover` sets it.
const HeaderRowTime = "ebbRowTime"
