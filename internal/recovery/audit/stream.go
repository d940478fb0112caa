package audit

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/schemas"
)

// stream is an open connection to an outbox table and to the topics that its rows go to.
type stream struct {
	Config
	pacer pacer
	// source is the aggregate type of the source, or "" for Ebb's own outbox.
	source string
	// tableName is for messages, and identifier for statements.
	tableName, identifier string
	names                 cdc.Stream
	topics                []string
	table                 table
	db                    pgsession.Database
	kafka                 *kgo.Client

	order order
	// unordered explains why order is zero.
	unordered *UnauditableError
	// outbox and conn are zero for Ebb's own outbox.
	outbox cdc.Outbox
	conn   *pgx.Conn

	// records counts the records that were read.
	records int
}

// table hides the layout of an outbox table and of its records.
type table interface {
	// readRows calls each for the rows that the clauses after the table's name select.
	readRows(ctx context.Context, o order, clauses string, args []any, each func(*row) error) error
	// eventOf returns inbox.ErrNoEvent for a record that belongs to another source.
	eventOf(ctx context.Context, r *kgo.Record) (Event, error)
}

// row is a row that is being audited.
type row struct {
	Event
	// key is the row's value of cdc.RowKeySQL.
	key []byte
	// prior is set if the row predates the source.
	prior         bool
	position      string
	aggregateType string
	topic         string
	// foreign is set for a row of another source, or one without an ID. Only its position and key are set.
	foreign bool
	// recordTime is the timestamp of the row's record, once that is found.
	recordTime time.Time
}

// openStream connects to a source's table, or to Ebb's own outbox if spec is nil. It returns an
// [*UnauditableError] if the source has no rows to read. The caller must close the stream.
func (c Config) openStream(ctx context.Context, spec *sources.Spec) (*stream, error) {
	if spec != nil {
		if err := checkHasRows(spec); err != nil {
			return nil, err
		}
	}
	client, err := c.client()
	if err != nil {
		return nil, err
	}
	if spec == nil {
		return &stream{
			Config: c, tableName: cdc.OwnOutbox, identifier: cdc.OwnOutbox, names: cdc.OwnStream(c.Slot),
			topics: schemas.OwnTopics(c.Namespace), table: ownTable{c.Pool, c.Namespace}, db: c.Pool, kafka: client,
			order: order{column: "id", sqlType: typeUUID},
		}, nil
	}
	s := &stream{
		Config: c, source: spec.Aggregate, tableName: spec.Outbox.Table, identifier: spec.Outbox.Identifier(),
		names: cdc.SourceStream(spec, c.Slot), topics: []string{spec.Topic(c.Namespace)}, kafka: client,
	}
	if err := s.connectSource(ctx, spec); err != nil {
		s.close(ctx)
		return nil, err
	}
	return s, nil
}

// checkHasRows returns an [*UnauditableError] if a source's file rules out an audit.
func checkHasRows(spec *sources.Spec) error {
	switch {
	case spec.Outbox == nil:
		return &UnauditableError{Reason: "it is an external topic, so Ebb has no table to compare it with"}
	case spec.Outbox.RowsDeleted():
		return &UnauditableError{Reason: "its rows are deleted when they are written"}
	}
	return nil
}

func (s *stream) connectSource(ctx context.Context, spec *sources.Spec) (err error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	s.conn, err = spec.Outbox.Connect(ctx, s.DSN, "ebb-audit")
	if err != nil {
		return err
	}
	s.db = s.conn
	s.table = sourceTable{s.conn, s.Namespace, inbox.NewMapping(s.Namespace, spec, s.Decoder)}
	s.outbox, err = cdc.ReadOutbox(ctx, s.Pool, s.conn, spec, s.Slot)
	if err != nil {
		return err
	}
	if !s.outbox.Exists() {
		return fmt.Errorf("table %s does not exist", s.tableName)
	}
	s.order, err = chooseOrder(ctx, s.conn, s.outbox.Layout)
	if errors.As(err, &s.unordered) {
		return nil
	}
	return err
}

func (s *stream) close(ctx context.Context) {
	s.kafka.Close()
	if s.conn != nil {
		_ = s.conn.Close(context.WithoutCancel(ctx))
	}
}

// isOwn reports whether the stream is Ebb's own outbox.
func (s *stream) isOwn() bool { return s.source == "" }

// priorRowsKnown reports whether Ebb knows which rows predate the stream.
func (s *stream) priorRowsKnown() bool { return s.isOwn() || !s.outbox.Start.IsZero() }

// zoneless reports whether the rows' times are in an unknown time zone.
func (s *stream) zoneless() bool { return !s.isOwn() && s.outbox.Zoneless() }

// sourceTable reads a source's rows and records through its mapping.
type sourceTable struct {
	conn    *pgx.Conn
	ns      names.Namespace
	mapping inbox.Mapping
}

func (t sourceTable) eventOf(ctx context.Context, r *kgo.Record) (Event, error) {
	return EventOf(ctx, t.mapping, r)
}

func (t sourceTable) readRows(ctx context.Context, o order, clauses string, args []any, each func(*row) error) error {
	spec := t.mapping.Source()
	q := relay.Query{Extra: []string{"encode(" + cdc.RowKeySQL(spec) + ", 'hex')", o.positionSQL()}, Tail: clauses, Args: args}
	topic := spec.Topic(t.ns)
	return relay.ReadRecords(ctx, t.conn, t.ns, spec, q, func(record *kgo.Record, extra []pgtype.Text) error {
		key, err := hex.DecodeString(extra[0].String)
		if err != nil {
			return err
		}
		e, err := t.eventOf(ctx, record)
		if err != nil && !errors.Is(err, inbox.ErrNoEvent) {
			return err
		}
		return each(&row{
			Event: e, key: key, position: extra[1].String, aggregateType: spec.Aggregate, topic: topic, foreign: e.ID == "",
		})
	})
}

// ownTable reads Ebb's own outbox, whose rows go to several topics.
type ownTable struct {
	db pgsession.Database
	ns names.Namespace
}

func (ownTable) eventOf(_ context.Context, r *kgo.Record) (Event, error) {
	id, err := uuid.ParseBytes(topicread.Header(r, schemas.HeaderID))
	if err != nil {
		return Event{}, inbox.ErrNoEvent
	}
	return Event{Identity: Identity{saga.ID(id), string(r.Key)}}, nil
}

func (t ownTable) readRows(ctx context.Context, _ order, clauses string, args []any, each func(*row) error) error {
	// ForEachRow returns the error
	rows, _ := t.db.Query(ctx, "SELECT id, aggregatetype, aggregateid, type, version, created_at FROM ebb.outbox "+clauses, args...)
	var next row
	targets := []any{(*[16]byte)(&next.Event.Event), &next.aggregateType, &next.AggregateID, &next.Type, &next.Version, &next.Time}
	_, err := pgx.ForEachRow(rows, targets, func() error {
		r := next
		r.ID = uuid.UUID(r.Event.Event).String()
		r.position = r.ID
		r.topic = t.ns.Topic(r.aggregateType)
		return each(&r)
	})
	return err
}

// printableAggregate returns the row's aggregate ID as text that PostgreSQL can store. The key of a
// row that does not match its mapping may hold any bytes.
func (r *row) printableAggregate() string { return Storable(r.AggregateID) }

// Storable replaces the bytes that a text column rejects. Anyone can write to a topic.
func Storable(text string) string {
	return strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", "\uFFFD"), "\uFFFD")
}
