package cdc

import (
	"maps"
	"slices"

	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/schemas"
)

// standardColumns are the columns of a table that package producer/outbox creates.
var standardColumns = []string{
	"id", "aggregatetype", "aggregateid", "type", "payload", "version", "schema_version", "traceparent", "created_at",
}

func hasStandardColumns(columns []string) bool {
	return !slices.ContainsFunc(standardColumns, func(name string) bool { return !slices.Contains(columns, name) })
}

// Headers returns the headers of the records made from a source's table with the given columns, in
// order. They are the mapped columns, followed by the schema version if the table has the columns
// of package producer/outbox. Debezium and the relay both write exactly these.
func Headers(spec *sources.Spec, columns []string) []sources.Header {
	headers := spec.Headers()
	if hasStandardColumns(columns) {
		headers = append(headers, sources.Header{Column: "schema_version", Name: schemas.HeaderSchemaVersion})
	}
	return headers
}

// Headers is like the function [Headers], for the table's current columns.
func (l Layout) Headers() []sources.Header {
	return Headers(l.Spec, slices.Collect(maps.Keys(l.Columns)))
}

// Standard reports whether Debezium's EventRouter can stream the table: it has the columns of
// package producer/outbox, and the mapping reads only those, with the ID, key and payload in their
// default columns.
func (l Layout) Standard() bool {
	if !hasStandardColumns(slices.Collect(maps.Keys(l.Columns))) {
		return false
	}
	// The EventRouter stops at a row whose aggregate type is null or not a string.
	if !slices.Contains(l.NotNull, "aggregatetype") || !slices.Contains([]string{"text", "varchar"}, l.Columns["aggregatetype"]) {
		return false
	}
	if slices.ContainsFunc(l.Spec.Headers(), func(h sources.Header) bool { return !slices.Contains(standardColumns, h.Column) }) {
		return false
	}
	f := l.Spec.Fields
	return f.ID.Name == "id" && f.Key.Name == "aggregateid" && f.Payload.Name == "payload"
}
