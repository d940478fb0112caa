package cdc

import (
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/ebbline/ebb/internal/sources"
)

// Stream names an outbox table, and the publication and slot through which its rows reach Kafka.
type Stream struct {
	// Spec is the stream's source, or nil for Ebb's own outbox.
	Spec        *sources.Spec
	Slot        string
	Publication string
	// Table is in schema.table form.
	Table string
}

// OwnStream returns the stream of Ebb's own outbox.
func OwnStream(slot string) Stream {
	return Stream{Slot: slot, Publication: DefaultPublication, Table: OwnOutbox}
}

// SourceStream returns the stream of a source that has one. ownSlot is the slot of Ebb's own stream,
// from which the source's names are derived.
func SourceStream(spec *sources.Spec, ownSlot string) Stream {
	named := spec.Stream(ownSlot)
	return Stream{Spec: spec, Slot: named.Slot, Publication: named.Publication, Table: spec.Outbox.Table}
}

// Source returns the aggregate type of the stream's source, or "" for Ebb's own outbox.
func (s Stream) Source() string {
	if s.Spec == nil {
		return ""
	}
	return s.Spec.Aggregate
}

// columns returns the columns that the publication must include.
func (s Stream) columns() []string {
	if s.Spec == nil {
		return standardColumns
	}
	mapped := []string{s.Spec.Fields.Key.Name, s.Spec.Fields.Payload.Name}
	for _, h := range s.Spec.Headers() {
		mapped = append(mapped, h.Column)
	}
	return mapped
}

// MissingColumns returns the columns that the rows of a Relation message lack, in the stream of Ebb's own outbox. The
// message has only the columns that the table and its publication had when those rows were written.
func (s Stream) MissingColumns(m *pglogrepl.RelationMessage) (missing []string) {
	if m.Namespace+"."+m.RelationName != s.Table { // the publication may have other tables
		return nil
	}
	for _, name := range s.columns() {
		present := slices.ContainsFunc(m.Columns, func(c *pglogrepl.RelationMessageColumn) bool { return c.Name == name })
		if !present {
			missing = append(missing, name)
		}
	}
	return missing
}
