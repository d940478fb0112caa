package main

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/ebbline/ebb/saga/inbox"
)

// problem describes why a write is rejected with 503.
type problem struct{ kind, title, detail string }

// changesOnceOpen rejects writes with the given problem until check returns nil. Reads are always
// served.
func changesOnceOpen(next http.Handler, check func(context.Context) error, why problem) http.Handler {
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || r.Method == http.MethodHead || check(r.Context()) == nil {
			next.ServeHTTP(rw, r)
			return
		}
		rw.Header().Set("Content-Type", "application/problem+json")
		rw.Header().Set("Retry-After", "1")
		rw.WriteHeader(http.StatusServiceUnavailable)
		_ = json.NewEncoder(rw).Encode(map[string]any{
			"type": "urn:ebb:problem:" + why.kind, "title": why.title, "status": http.StatusServiceUnavailable,
			"detail": why.detail, "instance": r.URL.Path,
		})
	})
}

// publishing holds the flags for services that publish events.
type publishing struct {
	SchemaFile string `help:"Cache file for schema registry responses. Allows startup while the registry is unavailable." env:"EBB_SCHEMA_FILE" placeholder:"FILE" type:"path"`
}

// on returns w with the schema cache file set.
func (p publishing) on(w where) where {
	w.schemaFile = p.SchemaFile
	return w
}

// recordFlags describes the record format of an external outbox.
type recordFlags struct {
	HeaderID      string `help:"Header that contains the event ID." default:"id" env:"EBB_HEADER_ID" placeholder:"NAME"`
	HeaderType    string `help:"Header that contains the event type." default:"eventType" env:"EBB_HEADER_TYPE" placeholder:"NAME"`
	HeaderVersion string `help:"Header that contains the aggregate version. If set, it is required on every record. Otherwise, records without aggregateVersion use partition order." env:"EBB_HEADER_VERSION" placeholder:"NAME"`
	HeaderTime    string `help:"Header that contains the event creation time." env:"EBB_HEADER_TIME" placeholder:"NAME"`
	HeaderTrace   string `help:"Header that contains the trace context." default:"traceparent" env:"EBB_HEADER_TRACE" placeholder:"NAME"`
	EventType     string `help:"Event type for records without a type header. Use for topics with a single event type." env:"EBB_EVENT_TYPE" placeholder:"TYPE"`
}

func (f recordFlags) envelope() inbox.Envelope {
	return inbox.Envelope{ID: f.HeaderID, Type: f.HeaderType, EventType: f.EventType, Version: f.HeaderVersion, Time: f.HeaderTime, TraceParent: f.HeaderTrace}
}

// requireSchemas rejects writes until check reports that the schema IDs are known.
func requireSchemas(next http.Handler, check func(context.Context) error) http.Handler {
	return changesOnceOpen(next, check, problem{"schemas-unknown", "The schema registry is not available",
		"the ids of the event schemas are not known yet, so that nothing can be changed and nothing was; try again"})
}
