package audit

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/schemas"
)

// Identity is what a row, its records and its stored event have in common.
type Identity struct {
	Event       saga.ID
	AggregateID string
}

// Event describes a source's row or record. If that does not match the mapping, only Identity and
// ID are set, from its raw key and ID header.
type Event struct {
	Identity
	// ID is the event ID as the service wrote it.
	ID, Type string
	// Version and Time are the values of the source's fields, or zero.
	Version int64
	Time    time.Time
	// Digest is the SHA-256 of the payload. It is nil if the record may hold a placeholder instead.
	Digest []byte
	// NoPayload reports whether the payload is missing where the source expects one.
	NoPayload bool
}

// EventOf describes a source's record. It returns inbox.ErrNoEvent for a record of another aggregate type.
func EventOf(ctx context.Context, m inbox.Mapping, r *kgo.Record) (Event, error) {
	e, err := m.Event(ctx, r)
	if _, invalid := errors.AsType[inbox.InvalidError](err); invalid {
		id := string(topicread.Header(r, schemas.HeaderID))
		return Event{Identity: Identity{m.EventID(id), string(r.Key)}, ID: id}, nil
	}
	if err != nil {
		return Event{}, err
	}
	out := Event{Identity: Identity{e.ID, e.Aggregate.ID}, ID: e.PublishedID, Type: e.Type, Time: e.OccurredAt, NoPayload: e.NoPayload != nil}
	if !e.Unversioned {
		out.Version = e.Version
	}
	if sum := sha256.Sum256(e.Payload); len(r.Value) <= outbox.MaxPayload {
		out.Digest = sum[:]
	}
	return out, nil
}

// compareIDs orders nonnegative integers that are written as text.
func compareIDs(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

func (c Config) client() (*kgo.Client, error) {
	client, err := c.Kafka.NewClient(
		kgo.ClientID("ebb-audit"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
	)
	if err != nil {
		return nil, fmt.Errorf("create Kafka client: %w", err)
	}
	return client, nil
}
