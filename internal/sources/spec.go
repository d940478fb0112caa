package sources

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/parse/secretfile"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/schemas"
)

// Spec is a parsed source file. It is immutable. docs/reference/source-files.md describes each key.
type Spec struct {
	// File is the file's name, for messages, and Text is its content.
	File string
	Text []byte

	Aggregate string
	// AggregateValue is the value of Fields.Aggregate in this source's events. See Owns.
	AggregateValue string
	// OwnedAllRows reports whether an earlier version had no Fields.Aggregate. Only [Load] sets it.
	OwnedAllRows bool

	// Exactly one of Outbox and ExternalTopic is set in a file. See also Topic.
	Outbox        *Outbox
	ExternalTopic string
	Format        Format
	// Fields is the mapping as written, with the defaults of an outbox table applied.
	Fields Fields

	CreatedBy       []string
	CanceledBy      []string
	OperatorsCancel bool
	// CancelAfterPivot is "ask" or "keep". See KeepsAfterPivot.
	CancelAfterPivot string
	// UniqueBy holds the rule that recognizes the repeats of each event type. A type without an entry
	// gets the zero rule.
	UniqueBy map[string]UniqueRule
	// Ignore lists event types and values of Fields.Aggregate that need no delivery. See Ignores.
	Ignore []string

	// These are constants or paths into the payload. CancelReason applies to cancel events, and the
	// others to create events.
	CancelReason Field
	Amount       Field
	AmountUnit   AmountUnit
	Currency     Field
	Customer     Field
	Search       []Field

	// Retention is the minimum time for which finished aggregates are kept, or zero. It applies if it
	// exceeds the retention period of the installation.
	Retention time.Duration

	// Outcomes is the webhook section, or nil. It has the syntax of a destination file, so package
	// internal/destinations/config parses it from Text.
	Outcomes *yamlfile.Node
	// DeclinesOutcomes is set by `outcomes: none`, which says that the service is owed no outcomes.
	DeclinesOutcomes bool

	createdByPos  yamlfile.Pos
	canceledByPos yamlfile.Pos
}

// Format is the event format of an external topic.
type Format string

// CloudEvents selects the CloudEvents Kafka binding, in binary or structured mode. Without a
// format, a value is JSON or is framed for the schema registry.
const CloudEvents Format = "cloudevents"

// AmountUnit is the unit of Spec.Amount.
type AmountUnit string

// AmountUnit values.
const (
	Major AmountUnit = "major" // 12.50 for EUR 12.50; the default
	Minor AmountUnit = "minor" // 1250 for EUR 12.50
)

// Fields maps the parts of an event to a row or record.
type Fields struct {
	ID          Field
	Key         Field // the aggregate ID
	Type        Field
	Payload     Field
	Aggregate   Field // the aggregate type, if the table or topic has several
	Version     Field
	Time        Field
	TraceParent Field
}

// Outbox locates an outbox table.
type Outbox struct {
	// Database is a reference to a connection string, or "" for Ebb's database. See DSN.
	Database string
	// Table has the form schema.table. Names are case-sensitive and unquoted.
	Table string
	// Rows is "deleted" if the service deletes each row right after inserting it.
	Rows string
	// Failover is "lossless" if the operator declares that the database's failovers lose no commits.
	Failover string
}

// Identifier returns the table name quoted for SQL.
func (o *Outbox) Identifier() string { return pgx.Identifier(strings.Split(o.Table, ".")).Sanitize() }

// Lossless reports whether the database's failovers are declared to lose no commits.
func (o *Outbox) Lossless() bool { return o.Failover == "lossless" }

// RowsDeleted reports whether rows exist only in the write-ahead log.
func (o *Outbox) RowsDeleted() bool { return o.Rows == "deleted" }

var databaseReference = regexp.MustCompile(`^\$\{(env|file):([^}]+)\}$`)

// UnsetError indicates that the reference to a connection string has no value.
type UnsetError struct {
	// Reference is ${env:NAME} or ${file:PATH}.
	Reference string
}

func (e *UnsetError) Error() string { return "outbox.database: " + e.Reference + " is not set" }

// Variable returns the environment variable that Reference names, or "".
func (e *UnsetError) Variable() string {
	if m := databaseReference.FindStringSubmatch(e.Reference); m != nil && m[1] == "env" {
		return m[2]
	}
	return ""
}

// DSN returns the connection string of the table's database, given that of Ebb's own. It resolves
// the reference on each call. The error never includes the connection string.
func (o *Outbox) DSN(own string) (string, error) {
	m := databaseReference.FindStringSubmatch(o.Database)
	if m == nil {
		return own, nil
	}
	dsn := os.Getenv(m[2])
	if m[1] == "file" {
		data, err := secretfile.Read(m[2])
		if err != nil {
			return "", fmt.Errorf("outbox.database: %w", err)
		}
		dsn = string(data)
	}
	dsn = strings.TrimSpace(dsn)
	if dsn == "" {
		return "", &UnsetError{Reference: o.Database}
	}
	err := pgsession.CheckDSN(dsn)
	if errors.Is(err, pgsession.ErrOtherDatabase) {
		return "", fmt.Errorf("outbox.database: %s %w; publish its outbox to Kafka with your own Debezium connector, "+
			"and add the topic as the source (see examples/mysql)", o.Database, err)
	}
	if err != nil {
		return "", fmt.Errorf("outbox.database: %s %w", o.Database, err)
	}
	return dsn, nil
}

// Connect connects to the table's database, given the connection string of Ebb's own. app is the
// session's application_name.
func (o *Outbox) Connect(ctx context.Context, own, app string) (*pgx.Conn, error) {
	dsn, err := o.DSN(own)
	if err != nil {
		return nil, err
	}
	return pgsession.Connect(ctx, dsn, app)
}

// Topic returns the topic that carries the source's events. An external topic is not qualified.
func (s *Spec) Topic(ns names.Namespace) string {
	if s.ExternalTopic != "" {
		return s.ExternalTopic
	}
	return ns.Topic(s.Aggregate)
}

// Origin describes where the source's events come from, as in "table shop.outbox".
func (s *Spec) Origin() string {
	if s.Outbox == nil {
		return "topic " + s.ExternalTopic
	}
	return "table " + s.Outbox.Table
}

// HasFile reports whether the source was parsed from a file. See also [Set.Get].
func (s *Spec) HasFile() bool { return len(s.Text) > 0 }

// IsExternal reports whether the file names a team's own topic, which Ebb only reads.
func (s *Spec) IsExternal() bool { return s.HasFile() && s.Outbox == nil }

// HasStream reports whether the source is an outbox table, which has its own replication slot and
// publication.
func (s *Spec) HasStream() bool { return s.Outbox != nil }

// CancelNeedsPayload reports whether a cancel of the given type cannot be applied without its payload. That is so
// if it comes from an outbox table, and unique_by or a subscribed destination reads the payload.
func (s *Spec) CancelNeedsPayload(eventType string, hasSubscriber bool) bool {
	return s.HasStream() && (hasSubscriber || !s.UniqueBy[eventType].Path.IsZero())
}

// Stream returns the names of the source's stream, given the slot of Ebb's own database.
func (s *Spec) Stream(slot string) names.Stream { return names.SourceStream(slot, s.Aggregate) }

// Owns reports whether an event whose Fields.Aggregate has the given value belongs to this source.
// Case is ignored.
func (s *Spec) Owns(value string) bool { return strings.EqualFold(value, s.AggregateValue) }

// Ignores reports whether Ignore lists an event type or aggregate value. Case is ignored, and an
// entry that ends in an asterisk matches every name that starts with the rest of it.
func (s *Spec) Ignores(name string) bool {
	name = strings.ToLower(name)
	return name != "" && slices.ContainsFunc(s.Ignore, func(entry string) bool {
		prefix, wildcard := strings.CutSuffix(strings.ToLower(entry), "*")
		return name == prefix || wildcard && strings.HasPrefix(name, prefix)
	})
}

// KeepsAfterPivot reports whether an aggregate that is canceled after a pivot is kept without asking an operator.
func (s *Spec) KeepsAfterPivot() bool { return s.CancelAfterPivot == "keep" }

// SharesOrigin reports whether two sources name the same table or topic.
func (s *Spec) SharesOrigin(other *Spec) bool {
	if s.Outbox == nil || other.Outbox == nil {
		return s.ExternalTopic == other.ExternalTopic
	}
	return s.Outbox.Database == other.Outbox.Database && s.Outbox.Table == other.Outbox.Table
}

// Header is a column that a stream copies to a record header.
type Header struct{ Column, Name string }

type headerField struct {
	field *Field
	name  string
}

func (f *Fields) headers() []headerField {
	return []headerField{
		{&f.ID, schemas.HeaderID}, {&f.Type, schemas.HeaderEventType}, {&f.Version, schemas.HeaderAggregateVersion},
		{&f.TraceParent, schemas.HeaderTraceParent}, {&f.Aggregate, schemas.HeaderAggregateType}, {&f.Time, schemas.HeaderEventTime},
	}
}

// Headers returns the headers of the records made from the source's table, in order. They are named
// after fields, not columns, so records stay readable when a column is renamed.
func (s *Spec) Headers() []Header {
	var out []Header
	for _, h := range s.Fields.headers() {
		if h.field.Name != "" {
			out = append(out, Header{Column: h.field.Name, Name: h.name})
		}
	}
	return out
}

// RecordFields returns the mapping that applies to the records in Topic. A name is a header or
// RecordKey, and a path without a name applies to the record value. Unset fields follow the event
// contract of package schemas, or Format.
func (s *Spec) RecordFields() Fields {
	f := s.Fields
	if s.Outbox == nil {
		return f
	}
	for _, h := range f.headers() {
		if h.field.Name != "" {
			h.field.Name = h.name
		}
	}
	f.Key = Field{} // the stream has evaluated the key
	f.Payload.Name = ""
	return f
}
