// Package tracecontext reads and writes W3C trace contexts. Ebb derives span IDs from stored IDs,
// so a call can reference its span before the span is exported, and a re-exported span keeps its
// ID.
package tracecontext

import (
	"encoding/hex"
	"fmt"
	"hash/fnv"
	"strings"
)

// Context identifies a span within a trace.
type Context struct {
	Trace [16]byte
	Span  [8]byte // zero if the trace has no span yet
	Flags byte
}

const sampled = 1

// Parse parses a traceparent of version 00, and reports whether it is valid.
func Parse(traceparent string) (c Context, ok bool) {
	if len(traceparent) != 55 || traceparent[:3] != "00-" || traceparent[35] != '-' ||
		traceparent[52] != '-' || strings.ToLower(traceparent) != traceparent {
		return Context{}, false
	}
	ids, err := hex.DecodeString(traceparent[3:35] + traceparent[36:52] + traceparent[53:])
	if err != nil {
		return Context{}, false
	}
	copy(c.Trace[:], ids)
	copy(c.Span[:], ids[16:])
	c.Flags = ids[24]
	return c, c.Trace != [16]byte{} && c.Span != [8]byte{}
}

// Of returns the context of the span that created an event. An event without a valid traceparent
// starts a new trace whose ID is the event ID.
func Of(traceparent string, event [16]byte) Context {
	if c, ok := Parse(traceparent); ok {
		return c
	}
	return Context{Trace: event, Flags: sampled}
}

// Sampled reports whether the client chose to sample the trace.
func (c Context) Sampled() bool { return c.Flags&sampled != 0 }

// With returns the context of another span of the same trace.
func (c Context) With(span [8]byte) Context {
	c.Span = span
	return c
}

// String returns the traceparent.
func (c Context) String() string { return fmt.Sprintf("00-%x-%x-%02x", c.Trace, c.Span, c.Flags) }

// SpanID derives a span ID from a name that is unique within its trace, such as an idempotency key.
func SpanID(name string) (id [8]byte) {
	h := fnv.New64a()
	h.Write([]byte(name))
	h.Sum(id[:0])
	return id
}

// Collector returns the span export URL from the standard OpenTelemetry environment variables, or
// "" if none is set.
func Collector(getenv func(name string) string) string {
	if url := getenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"); url != "" {
		return url
	}
	if base := getenv("OTEL_EXPORTER_OTLP_ENDPOINT"); base != "" {
		return strings.TrimSuffix(base, "/") + "/v1/traces"
	}
	return ""
}
