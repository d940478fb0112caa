package schemas

import (
	"embed"
	"io/fs"
	"reflect"
	"sync"

	hamba "github.com/hamba/avro/v2"
	twmb "github.com/twmb/avro"

	"github.com/ebbline/ebb/internal/process/names"
)

//go:embed avsc/*.avsc
var avscFiles embed.FS

// Message describes an event type of a [Contract].
type Message struct {
	EventType     string // value of the eventType header, for example "SagaCompleted"
	FullName      string // Avro full name, for example "ebb.SagaCompleted"
	AggregateType string // for example "saga"
	Schema        string // Avro schema, JSON text
}

// Subject returns the event type's registry subject, such as "outbox.event.saga-ebb.SagaCompleted".
// It follows TopicRecordNameStrategy, so the types in a topic evolve independently and a type may
// differ between topics.
func (m Message) Subject(ns names.Namespace) string {
	return ns.Topic(m.AggregateType) + "-" + m.FullName
}

// message extends Message with its Go type and parsed schemas.
type message struct {
	Message
	goType       reflect.Type
	schema       *twmb.Schema // for decoding
	root         *node        // for the JSON form
	encodeSchema *hamba.RecordSchema
}

// Contract is the set of event types that one service publishes. It is immutable.
type Contract struct {
	messages []*message
	byType   map[string]*message // by event type
	byName   map[string]*message // by full name
}

// Topic lists the event types of one aggregate type, each as an empty value.
type Topic struct {
	AggregateType string
	Events        []Event
}

// MustContract returns the contract of the topics' events, whose schemas are avsc/TYPE.avsc in
// files. It is meant for embedded files, and panics if one is missing or invalid.
func MustContract(files fs.FS, topics ...Topic) *Contract {
	c := &Contract{byType: map[string]*message{}, byName: map[string]*message{}}
	for _, topic := range topics {
		for _, e := range topic.Events {
			m := mustMessage(files, topic.AggregateType, e)
			c.messages = append(c.messages, m)
			c.byType[m.EventType] = m
			c.byName[m.FullName] = m
		}
	}
	return c
}

func mustMessage(files fs.FS, aggregateType string, e Event) *message {
	text, err := fs.ReadFile(files, "avsc/"+e.EventType()+".avsc")
	if err != nil {
		panic(err)
	}
	record := hamba.MustParse(string(text)).(*hamba.RecordSchema)
	schema := twmb.MustParse(string(text))
	root, err := compile(schema.Root())
	if err != nil {
		panic(err)
	}
	return &message{
		Message:      Message{EventType: e.EventType(), FullName: record.FullName(), AggregateType: aggregateType, Schema: string(text)},
		goType:       reflect.TypeOf(e),
		schema:       schema,
		root:         root,
		encodeSchema: record,
	}
}

// Messages returns the contract's event types, grouped by topic.
func (c *Contract) Messages() []Message {
	out := make([]Message, len(c.messages))
	for i, m := range c.messages {
		out[i] = m.Message
	}
	return out
}

// MessageOf returns the Message for an event's type, which must be in the contract.
func (c *Contract) MessageOf(e Event) Message { return c.byType[e.EventType()].Message }

// OwnEvents returns the contract of the events that Ebb publishes.
func OwnEvents() *Contract { return ownEvents() }

var ownEvents = sync.OnceValue(func() *Contract { return MustContract(avscFiles, ownTopics...) })

var ownTopics = []Topic{
	{AggregateCompensation, []Event{CompensationRequested{}}},
	{AggregateSaga, []Event{
		SagaEvent{Type: EventSagaCompleted}, SagaEvent{Type: EventSagaCompensated}, SagaEvent{Type: EventSagaParked},
		SagaEvent{Type: EventSagaResumed}, SagaEvent{Type: EventSagaKept}, SagaEvent{Type: EventSagaPending},
		SagaEvent{Type: EventSagaPartiallyCompleted},
	}},
	{AggregateStep, []Event{StepEvent{Type: EventStepSucceeded}, StepEvent{Type: EventStepFailed}, StepEvent{Type: EventStepUndone}}},
}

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
