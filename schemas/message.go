package schemas

import (
	"embed"
	"encoding/json"
	"reflect"
	"sync"

	hamba "github.com/hamba/avro/v2"
	twmb "github.com/twmb/avro"

	"github.com/ebbline/ebb/internal/names"
)

//go:embed avsc/*.avsc
var avscFiles embed.FS

// Message describes an Ebb event type.
type Message struct {
	EventType     string // value of the eventType header, for example "OrderCreated"
	FullName      string // Avro full name, for example "ebb.OrderCreated"
	AggregateType string // for example "order"
	Schema        string // Avro schema, JSON text
}

// Subject returns the event type's registry subject, such as "outbox.event.order-ebb.OrderCreated".
// It follows TopicRecordNameStrategy, so the types in a topic evolve independently and a type may
// differ between topics.
func (m Message) Subject(ns names.Namespace) string {
	return ns.Topic(m.AggregateType) + "-" + m.FullName
}

// Messages returns all Ebb event types, grouped by topic.
func Messages() []Message {
	all := contract().messages
	out := make([]Message, len(all))
	for i, m := range all {
		out[i] = m.Message
	}
	return out
}

// Fields returns the event type's field names.
func (m Message) Fields() []string {
	var record struct{ Fields []struct{ Name string } }
	if err := json.Unmarshal([]byte(m.Schema), &record); err != nil { // the embedded schema has already been parsed
		panic("schemas: " + m.FullName + ": " + err.Error())
	}
	out := make([]string, len(record.Fields))
	for i, f := range record.Fields {
		out[i] = f.Name
	}
	return out
}

// MessageOf returns the Message for an event's type.
func MessageOf(e Event) Message { return contract().byType[e.EventType()].Message }

// message extends Message with its Go type and parsed schemas.
type message struct {
	Message
	goType       reflect.Type
	schema       *twmb.Schema // for decoding
	encodeSchema hamba.Schema
}

type contractTable struct {
	messages []*message
	byType   map[string]*message // by event type
	byName   map[string]*message // by full name
}

// contract parses the embedded schemas once. It panics if they are invalid, which can only be a
// programming error.
var contract = sync.OnceValue(func() *contractTable {
	t := &contractTable{byType: map[string]*message{}, byName: map[string]*message{}}
	add := func(aggregate string, events ...Event) {
		for _, e := range events {
			text, err := avscFiles.ReadFile("avsc/" + e.EventType() + ".avsc")
			if err != nil {
				panic(err)
			}
			m := &message{
				Message: Message{
					EventType: e.EventType(), FullName: Namespace + "." + e.EventType(), AggregateType: aggregate, Schema: string(text),
				},
				goType:       reflect.TypeOf(e),
				schema:       twmb.MustParse(string(text)),
				encodeSchema: hamba.MustParse(string(text)),
			}
			t.messages = append(t.messages, m)
			t.byType[m.EventType], t.byName[m.FullName] = m, m
		}
	}
	add(AggregateOrder, OrderCreated{}, OrderStatusUpdated{}, OrderCanceled{})
	add(AggregateCompensation, CompensationRequested{})
	add(AggregateSaga, SagaEvent{Type: EventSagaCompleted}, SagaEvent{Type: EventSagaCompensated}, SagaEvent{Type: EventSagaParked},
		SagaEvent{Type: EventSagaResumed}, SagaEvent{Type: EventSagaKept})
	add(AggregateStep, StepEvent{Type: EventStepSucceeded}, StepEvent{Type: EventStepFailed}, StepEvent{Type: EventStepUndone})
	return t
})

// newEvent returns a pointer to an empty event of the type.
func (m *message) newEvent() Event {
	v := reflect.New(m.goType).Interface()
	switch e := v.(type) {
	case *SagaEvent:
		e.Type = m.EventType
	case *StepEvent:
		e.Type = m.EventType
	}
	return v.(Event)
}
