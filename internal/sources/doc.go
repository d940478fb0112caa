// Package sources parses and stores source files. A source is a service whose events Ebb delivers.
// Its file names one aggregate type, which is a kind of business object such as "order". It also
// says where the events are, and what they mean. docs/reference/source-files.md describes the format.
//
// # From row to event
//
// An outbox table is streamed to the aggregate's topic by Debezium or the relay. They only copy
// columns: the key column to the record key, the payload column to the value, and the others to the
// headers listed by [Spec.Headers]. A team's own topic is read as it is.
//
// In both cases, readers then apply [Spec.RecordFields] to each record. Paths and constants are
// therefore evaluated in one place, and a record that does not match its mapping becomes a dead
// letter that can be retried after the file is fixed.
//
// # Versions
//
// Files are registered in ebb.sources, and every service and command reads them from there with
// [Load]. Versions are immutable. A file holds references to credentials, never their values.
package sources
