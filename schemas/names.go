package schemas

import "github.com/ebbline/ebb/internal/process/names"

// Aggregate types. This outbox column determines the topic.
const (
	AggregateCompensation = "compensation"
	AggregateSaga         = "saga"
	AggregateStep         = "step"
	// AggregateJournal carries operator decisions for `ebb recover`, in an internal JSON format.
	AggregateJournal = "ebb-journal"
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
	EventCompensationRequested  = "CompensationRequested"
	EventSagaCompleted          = "SagaCompleted"
	EventSagaPartiallyCompleted = "SagaPartiallyCompleted"
	EventSagaCompensated        = "SagaCompensated"
	EventSagaParked             = "SagaParked"
	EventSagaResumed            = "SagaResumed"
	EventSagaKept               = "SagaKept"
	EventSagaPending            = "SagaPending"
	EventStepSucceeded          = "StepSucceeded"
	EventStepFailed             = "StepFailed"
	EventStepUndone             = "StepUndone"
)

// Version is the value of [HeaderSchemaVersion] in Ebb's own events. It is incremented by each
// release that changes a schema.
const Version = 1

// OwnTopics returns the topics to which Ebb publishes its own events.
func OwnTopics(ns names.Namespace) []string {
	return []string{ns.Topic(AggregateStep), ns.Topic(AggregateSaga), ns.Topic(AggregateCompensation), ns.Topic(AggregateJournal)}
}

// HeaderRowTime is the creation time of a republished outbox row, in RFC 3339 format. Only
// `ebb recover` sets it.
const HeaderRowTime = "ebbRowTime"

// HeaderInDoubt marks a republished outbox row that may have been sent before Ebb's database and the
// topic were lost. Its value is "true".
const HeaderInDoubt = "ebbInDoubt"

// HeaderHoldReason marks a republished outbox row that waits for an operator's decision. Its value is
// the reason.
const HeaderHoldReason = "ebbHoldReason"
