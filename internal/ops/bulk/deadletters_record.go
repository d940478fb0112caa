package bulk

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

type storedRecord struct {
	*kgo.Record
	topicID      [16]byte
	delayed      bool   // a webhook retries it
	cancelSource string // see inspect.DeadLetter.CancelSource
	code         sagastore.DeadLetterCode
}

const deadLetterSQL = `SELECT topic, partition, record_offset, key, headers, value, record_time, topic_id, webhook <> '',
		cancel_source, ` + sagastore.DeadLetterCodeSQL + ` FROM ebb.dead_letters WHERE id = $1 AND resolution = ''`

// record returns the record of a dead letter as it was read from Kafka.
func (r DeadLetterResolver) record(ctx context.Context, id int64) (storedRecord, error) {
	out := storedRecord{Record: &kgo.Record{}}
	var column []byte
	var at pgtype.Timestamptz
	if err := r.Pool.QueryRow(ctx, deadLetterSQL, id).Scan(&out.Topic, &out.Partition,
		&out.Offset, &out.Key, &column, &out.Value, &at, &out.topicID, &out.delayed, &out.cancelSource, &out.code); err != nil {
		return out, err
	}
	out.Timestamp = at.Time
	headers, err := sagastore.DecodeHeaders(column)
	out.Headers = headers
	return out, err
}

// events returns a record's event for each source that owns it. There is at least one.
func (r DeadLetterResolver) events(ctx context.Context, set sources.Set, record storedRecord) (events []*sagastore.Event, err error) {
	for _, source := range set.OnTopic(r.Namespace, record.Topic) {
		e, err := inbox.NewMapping(r.Namespace, source.Spec, r.Decoder).Event(ctx, record.Record)
		if errors.Is(err, inbox.ErrNoEvent) {
			continue
		} else if err != nil {
			return nil, skipError(err.Error() + republishHint(source, record.Record, err))
		}
		e.Origin.TopicID = record.topicID
		events = append(events, e)
	}
	if len(events) == 0 {
		return nil, skipError("the record belongs to no source")
	}
	if r.Decoder != nil {
		inbox.DecodeBodies(ctx, r.Decoder, events)
	}
	return events, nil
}
