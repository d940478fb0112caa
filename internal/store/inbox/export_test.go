package inbox

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Meta returns the metadata of a record's event.
func (m Mapping) Meta(ctx context.Context, r *kgo.Record) (Meta, error) {
	return m.parser(r).eventMeta(ctx)
}
