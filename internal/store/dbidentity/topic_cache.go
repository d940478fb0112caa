package dbidentity

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topicread"
)

// topicCache holds what has been read of the identity topic. Every service checks the identity every few seconds,
// and announcements pile up until Kafka compacts them, so a check reads only the new records.
type topicCache struct {
	// identities lists the records whose key is that of an identity.
	identities []identityRecord
	// start is the topic's start offset, and last is its last record or nil.
	start int64
	last  *kgo.Record
}

// identities returns the published identities in the order of their records. It is not safe for concurrent use.
func (k *kafka) identities(ctx context.Context) ([]identityRecord, error) {
	cached := k.cache
	var start int64
	from := func(_ string, _ int32, first, _ int64) int64 {
		start = first
		if cached.last == nil {
			return first
		}
		return max(first, cached.last.Offset)
	}
	var records []*kgo.Record
	if err := topicread.Each(ctx, k.client, from, func(r *kgo.Record) { records = append(records, r) }, k.topic); err != nil {
		return nil, err
	}
	if cached.last != nil {
		// The last record is read again, which shows whether the topic was recreated or truncated.
		if start != cached.start || len(records) == 0 || !sameRecord(records[0], cached.last) {
			k.cache = topicCache{}
			return k.identities(ctx)
		}
		records = records[1:]
	}
	k.cache.start = start
	for _, r := range records {
		k.cache.last = r
		if !strings.HasPrefix(string(r.Key), identityPrefix) {
			continue
		}
		var published identityRecord
		if err := json.Unmarshal(r.Value, &published); err != nil {
			continue
		}
		k.cache.identities = append(k.cache.identities, published)
	}
	return slices.Clone(k.cache.identities), nil
}

func sameRecord(a, b *kgo.Record) bool {
	return a.Offset == b.Offset && a.Timestamp.Equal(b.Timestamp) && bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value)
}
