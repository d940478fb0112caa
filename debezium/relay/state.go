package relay

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/kafka/topics"
)

// Position is a slot's entry in the state topic, recording that Kafka has all events up to LSN. It
// is stored in Kafka so that a database restore does not roll it back.
type Position struct {
	Slot string `json:"slot"`
	cdc.Server
	LSN pglogrepl.LSN `json:"lsn"`
	At  time.Time     `json:"at"` // write time, in UTC
	// Tails holds the last record of each partition of a source's topic, if the relay wrote it.
	Tails map[int32]Tail `json:"tails,omitempty"`
}

func positionAt(cfg Config, server cdc.Server, lsn pglogrepl.LSN) Position {
	return Position{Slot: cfg.Slot, Server: server, LSN: lsn, At: time.Now().UTC()}
}

func (p Position) reader() cdc.Position { return cdc.Position{Server: p.Server, LSN: uint64(p.LSN)} }

func (p Position) record(topic string) (*kgo.Record, error) {
	value, err := json.Marshal(p)
	if err != nil {
		return nil, fmt.Errorf("encode position: %w", err)
	}
	return &kgo.Record{Topic: topic, Key: []byte(p.Slot), Value: value}, nil
}

// state reads and writes the state topic. It has its own client, so that a position does not queue
// behind events.
type state struct {
	client *kgo.Client
	topic  string
}

func newState(cfg Config) (*state, error) {
	kafka := cfg.Kafka.Override(kgo.KeepControlRecords(), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)))
	client, err := kafka.NewClient(kgo.ClientID("ebb-relay-state"))
	if err != nil {
		return nil, fmt.Errorf("kafka client: %w", err)
	}
	return &state{client: client, topic: cfg.StateTopic}, nil
}

// load reads the state topic, if it exists, and returns the slot's latest position, or nil.
func (s *state) load(ctx context.Context, slot string) (*Position, error) {
	records, err := topicread.All(ctx, s.client, s.topic)
	if err != nil {
		return nil, err
	}
	for _, r := range slices.Backward(records) {
		if r.Value == nil || string(r.Key) != slot {
			continue
		}
		var p Position
		if err := json.Unmarshal(r.Value, &p); err != nil {
			return nil, fmt.Errorf("state topic %q: invalid position record (%d bytes): %w", s.topic, len(r.Value), err)
		}
		return &p, nil
	}
	return nil, nil
}

// store writes a position and waits until Kafka acknowledges it.
func (s *state) store(ctx context.Context, p Position) error {
	record, err := p.record(s.topic)
	if err != nil {
		return err
	}
	if err := topics.Produce(ctx, s.client, record); err != nil {
		return fmt.Errorf("write to state topic %q: %w", s.topic, err)
	}
	return nil
}
