package inbox

import (
	"fmt"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/schemas"
)

// rows describes the outbox row from which the record was made, once for each key that it may have. It returns
// nil if the source has no table.
func (p *parser) rows(meta Meta) []cdc.Candidate {
	if !p.source.HasStream() {
		return nil
	}
	fields := p.source.Fields
	idColumn := p.record.Value
	if fields.ID.Name != "" {
		idColumn = []byte(p.headers[schemas.HeaderID])
	}
	row := cdc.Candidate{Source: p.source.Aggregate, Key: cdc.RowKey(idColumn, p.record.Key), PublishedAt: p.record.Timestamp}
	// If the key is a path, the record may lack its column. Only the ID can match then, so no time may excuse that.
	if fields.Key.Path == nil && !meta.OccurredAt.IsZero() {
		row.WrittenAt = meta.OccurredAt.Add(-cdc.MaxZoneOffset) // a record does not show whether the column has a zone
	}
	if fields.ID.Path == nil {
		return []cdc.Candidate{row}
	}
	// Nor does it show whether a document is in a bytea column, whose text is hexadecimal.
	binary := row
	binary.Key = cdc.RowKey(fmt.Appendf(nil, `\x%x`, idColumn), p.record.Key)
	return []cdc.Candidate{row, binary}
}
