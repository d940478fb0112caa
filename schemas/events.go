package schemas

import (
	"time"

	"github.com/google/uuid"
)

// Event is a struct whose fields mirror its schema, in order. Nil slices and empty strings tagged
// omitzero are encoded as null. A field needs a json tag only if its name differs from the schema's
// in more than case.
type Event interface {
	// EventType returns the value of [HeaderEventType].
	EventType() string
}

// CompensationRequested is published when a saga must be compensated, for example because a
// destination rejected a call.
type CompensationRequested struct {
	SagaID      uuid.UUID `avro:"sagaId"`
	AggregateID string    `avro:"aggregateId"`
	Destination string    `avro:"destination"`
	Outcome     string    `avro:"outcome"` // call outcome, for example REJECTED
	Reason      string    `avro:"reason"`
	FailedAt    time.Time `avro:"failedAt"`
}

// EventType implements [Event].
func (CompensationRequested) EventType() string { return EventCompensationRequested }

// SagaEvent reports a change in a saga's state. All event types of the saga topic share it.
type SagaEvent struct {
	Type         string             `avro:"-"` // EventSagaCompleted and so on
	SagaID       uuid.UUID          `avro:"sagaId"`
	AggregateID  string             `avro:"aggregateId"`
	BegunBy      string             `avro:"eventType" json:"eventType"` // type of the event that started the saga
	EventRole    string             `avro:"eventRole"`                  // its kind: create, change, cancel or extra_create
	Revision     int64              `avro:"revision"`                   // increases with each saga event
	Reason       string             `avro:"reason,omitzero"`
	Destinations []DestinationState `avro:"destinations"`

	AggregateType string `avro:"aggregateType"`
	State         string `avro:"state"`               // for example COMPLETED
	Attention     string `avro:"attention,omitzero"`  // why the saga requires operator action
	Canceled      bool   `avro:"canceled"`            // by a cancel event or an operator
	RejectedBy    string `avro:"rejectedBy,omitzero"` // destination whose rejection started compensation
	// RemainingEffects lists the destinations at which an operator's skip has or may have left an
	// effect.
	RemainingEffects []string `avro:"remainingEffects"`
	TimedOut         bool     `avro:"timedOut"` // the timeout of a pending step started compensation
	Kept             bool     `avro:"kept"`     // a cancel followed a pivot and was not applied
	// GivenUp lists the destinations whose required call an operator has given up on.
	GivenUp []string `avro:"givenUp"`
}

// EventType implements [Event].
func (e SagaEvent) EventType() string { return e.Type }

// DestinationState is the state of one destination's step.
type DestinationState struct {
	Name   string `avro:"name"`
	State  string `avro:"state"` // for example SUCCEEDED
	Reason string `avro:"reason,omitzero"`
	Undone bool   `avro:"undone"` // set only on a do step
}

// StepEvent reports the outcome of a step. It is shared by three event types. If Ebb has an encryption key,
// Request, Response and UndoRequest are encrypted.
type StepEvent struct {
	Type           string    `avro:"-"` // EventStepSucceeded and so on
	SagaID         uuid.UUID `avro:"sagaId"`
	AggregateID    string    `avro:"aggregateId"`
	Destination    string    `avro:"destination"`
	Direction      string    `avro:"direction"` // do or undo
	Seq            int64     `avro:"seq"`       // position in the completion order, or 0
	Attempt        int32     `avro:"attempt"`
	SpecHash       string    `avro:"specHash"` // identifies the destination version
	Request        []byte    `avro:"request"`
	Response       []byte    `avro:"response"`
	ResponseStatus int32     `avro:"responseStatus"` // HTTP status, 0 for no response
	UndoRequest    []byte    `avro:"undoRequest"`    // never truncated
	Reason         string    `avro:"reason,omitzero"`
	Generation     int64     `avro:"generation"` // increases when an operator resends or redoes the step
	Route          int32     `avro:"route"`      // index of the route in the destination file
	Redo           bool      `avro:"redo"`       // the step was undone in order to be redone
	AggregateType  string    `avro:"aggregateType"`
}

// EventType implements [Event].
func (e StepEvent) EventType() string { return e.Type }

// EndsSaga reports whether an event of the given type says that its saga has finished.
func EndsSaga(eventType string) bool {
	return eventType == EventSagaCompleted || eventType == EventSagaPartiallyCompleted || eventType == EventSagaCompensated
}
