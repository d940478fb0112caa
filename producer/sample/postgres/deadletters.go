package postgres

import (
	"context"
	"strings"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/schemas"
)

// SaveDeadLetter stores a record that cannot be applied, with the reason. It is idempotent.
func (s *Store) SaveDeadLetter(ctx context.Context, r *kgo.Record, cause error) error {
	var eventID string
	id, err := uuid.ParseBytes(topicread.Header(r, schemas.HeaderID))
	if err == nil {
		eventID = id.String()
	}
	// The reason may quote the record, and a text column rejects NUL and invalid UTF-8.
	reason := strings.ToValidUTF8(strings.ReplaceAll(cause.Error(), "\x00", " "), "\uFFFD")
	_, err = s.cfg.Pool.Exec(ctx, `INSERT INTO orders.dead_letters (topic, partition, record_offset, event_id, key, value, reason)
		VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT DO NOTHING`, r.Topic, r.Partition, r.Offset, eventID, r.Key, r.Value, reason)
	return classify(err)
}
