package relay

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/kafka/topics"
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
	// Reset means that the position replaces all earlier ones, even higher ones. See [Accept].
	Reset bool `json:"reset,omitempty"`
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

// recentPositions is how many of a slot's records load compares. A relay that has lost its slot writes only a few.
const recentPositions = 100

// load reads the state topic, if it exists, and returns the slot's position, or nil.
//
// That is the highest one since the last reset, which need not be the last record. For example, a relay
// freezes at 100, another takes over and stores 200, and then the first wakes and stores 110. Compared
// with 110, the slot would seem to have skipped rows.
func (s *state) load(ctx context.Context, slot string) (*Position, error) {
	recent, err := s.readRecent(ctx, slot)
	if err != nil {
		return nil, err
	}
	var highest *Position
	for _, r := range slices.Backward(recent) {
		var p Position
		if err := json.Unmarshal(r.Value, &p); err != nil {
			return nil, fmt.Errorf("state topic %q: invalid position record (%d bytes): %w", s.topic, len(r.Value), err)
		}
		if highest == nil || p.Server == highest.Server && p.LSN > highest.LSN {
			highest = &p
		}
		if p.Reset {
			break
		}
	}
	return highest, nil
}

// firstWindow is how many offsets at the end of the topic readRecent tries first.
const firstWindow = 10 * recentPositions

// readRecent returns the slot's last records, oldest first. It reads only as far back as it must, because a busy relay
// writes millions of them in the week for which Kafka leaves a segment uncompacted by default (segment.ms).
func (s *state) readRecent(ctx context.Context, slot string) ([]*kgo.Record, error) {
	for window := int64(firstWindow); ; window *= 10 {
		var recent []*kgo.Record
		var hasEarlier bool
		from := func(_ string, _ int32, start, end int64) int64 {
			hasEarlier = hasEarlier || end-window > start
			return max(start, end-window)
		}
		keep := func(r *kgo.Record) {
			if r.Value != nil && string(r.Key) == slot {
				recent = append(recent, r)
				recent = recent[max(0, len(recent)-recentPositions):]
			}
		}
		if err := topicread.Each(ctx, s.client, from, keep, s.topic); err != nil {
			return nil, err
		}
		if len(recent) == recentPositions || !hasEarlier {
			return recent, nil
		}
	}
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
