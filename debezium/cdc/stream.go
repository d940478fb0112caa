package cdc

import (
	"github.com/ebbline/ebb/sources"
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
