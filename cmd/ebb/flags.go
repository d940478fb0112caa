package main

import (
	"github.com/ebbline/ebb/saga/inbox"
)

// schemaCacheFlag holds the flags for services that publish events.
type schemaCacheFlag struct {
	SchemaFile string `help:"Cache file for schema registry responses. Allows startup while the registry is unavailable." env:"EBB_SCHEMA_FILE" placeholder:"FILE" type:"path"`
}

// withSchemaFile returns w with the schema cache file set.
func (p schemaCacheFlag) withSchemaFile(w connFlags) connFlags {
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
	return inbox.Envelope{
		ID: f.HeaderID, Type: f.HeaderType, EventType: f.EventType, Version: f.HeaderVersion, Time: f.HeaderTime, TraceParent: f.HeaderTrace,
	}
}
