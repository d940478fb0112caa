package inbox

import (
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// row describes the outbox row from which the record was made. It returns nil if the source has no table.
func (p *parser) row(meta Meta) *sagastore.OutboxRow {
	if !p.source.HasStream() {
		return nil
	}
	fields := p.source.Fields
	// A record does not show whether a document is in a bytea column.
	row := &sagastore.OutboxRow{ID: p.record.Value, Key: p.record.Key, MayBeBinary: fields.ID.Path != nil, PublishedAt: p.record.Timestamp}
	if fields.ID.Name != "" {
		row.ID = []byte(p.headers[schemas.HeaderID])
	}
	// If the key is a path, the record may lack its column. Only the ID can match then, so no time may excuse that.
	if fields.Key.Path == nil && !meta.OccurredAt.IsZero() {
		row.WrittenAt = meta.OccurredAt.Add(-cdc.MaxZoneOffset) // a record does not show whether the column has a zone
	}
	return row
}
