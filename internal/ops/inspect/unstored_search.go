package inspect

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

const (
	// Neither a topic nor the key column of a table has an index, so each is read for originTimeout.
	originTimeout = 3 * time.Second
	// searchedRecords is the number of records that are read from the end of each partition.
	searchedRecords = 20_000
	// maxSightings limits the events that are kept from a topic, and from each query of a table.
	maxSightings = 200
)

// tableSearches limits how many searches of a process read a source's table at once. Each has its own
// connection and may scan the table, and anyone who can view the console can start one.
var tableSearches = semaphore.NewWeighted(2)

// sighting is an event in a source's topic or table.
type sighting struct {
	inbox.Meta
	label *sagastore.Label
	// topicID is zero for a row whose record was not found.
	topicID [16]byte
}

func (s sighting) inTopic() bool { return s.topicID != [16]byte{} }

// originSearch finds the events with an ID in a source's topic and table.
type originSearch struct {
	StatusConfig
	source *sources.Version
	id     string
	// keyOnly restricts the search to aggregate IDs.
	keyOnly bool

	found []sighting
	// caveats describes what could not be searched.
	caveats []string
}

// run fills found and caveats. It reads the topic first, because a record tells more than its row.
func (s *originSearch) run(ctx context.Context) {
	mapping := inbox.NewMapping(s.Namespace, s.source.Spec, schemas.NewCodec(nil))
	if len(s.Kafka.Brokers) > 0 {
		if err := s.readTopic(ctx, mapping); err != nil {
			s.addCaveat(ctx, "topic "+s.source.Topic(s.Namespace), err)
		}
	}
	if s.source.HasStream() && !s.source.Outbox.RowsDeleted() {
		if err := s.readTable(ctx, mapping); err != nil {
			s.addCaveat(ctx, "table "+s.source.Outbox.Table, err)
		}
	}
}

// addCaveat omits the error from the text, because it may name a server to someone who is only a viewer.
func (s *originSearch) addCaveat(ctx context.Context, place string, err error) {
	s.Logger.DebugContext(ctx, "failed to search "+place, "error", err)
	s.caveats = append(s.caveats, place+" could not be searched completely")
}

// add adds a record if it matches and its event is new.
func (s *originSearch) add(ctx context.Context, m inbox.Mapping, r *kgo.Record, topicID [16]byte) error {
	meta, err := m.Identify(ctx, r)
	if err != nil {
		return err
	}
	if meta.Key != s.id && (s.keyOnly || meta.PublishedID != s.id) {
		return nil
	}
	label, err := m.Label(ctx, r)
	if err != nil {
		return err
	}
	if label == nil {
		return nil
	}
	for i, known := range s.found {
		if known.Meta == meta && known.label.EventName == label.EventName {
			if topicID != [16]byte{} { // a later copy may have been planned differently
				s.found[i].label = label
			}
			return nil
		}
	}
	if len(s.found) == maxSightings {
		s.found = s.found[1:]
	}
	s.found = append(s.found, sighting{Meta: meta, label: label, topicID: topicID})
	return nil
}

func (s *originSearch) readTopic(ctx context.Context, m inbox.Mapping) error {
	ctx, cancel := context.WithTimeout(ctx, originTimeout)
	defer cancel()
	client, err := s.Kafka.NewClient(kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RequestRetries(1))
	if err != nil {
		return err
	}
	defer client.Close()
	topic := s.source.Topic(s.Namespace)
	mark, err := inbox.Watermark(ctx, client, topic)
	if err != nil {
		return err
	}
	var unreadable error
	err = topicread.Each(ctx, client, func(_ string, _ int32, start, end int64) int64 { return max(start, end-searchedRecords) },
		func(r *kgo.Record) { unreadable = cmp.Or(s.add(ctx, m, r, mark.TopicID), unreadable) }, topic)
	return cmp.Or(err, unreadable)
}

func (s *originSearch) readTable(ctx context.Context, m inbox.Mapping) error {
	ctx, cancel := context.WithTimeout(ctx, originTimeout)
	defer cancel()
	if err := tableSearches.Acquire(ctx, 1); err != nil {
		return err
	}
	defer tableSearches.Release(1)
	conn, err := s.source.Outbox.Connect(ctx, s.DSN, "ebb-why")
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	// The server would otherwise finish a scan that nobody waits for.
	if _, err := conn.Exec(ctx, fmt.Sprintf("SET statement_timeout = %d", originTimeout.Milliseconds())); err != nil {
		return err
	}
	layout, err := cdc.ReadLayout(ctx, conn, s.source.Spec)
	if err != nil {
		return err
	}
	fields := []sources.Field{s.source.Fields.ID, s.source.Fields.Key}
	if s.keyOnly {
		fields = fields[1:]
	}
	for _, field := range fields {
		q := relay.Query{Tail: "WHERE " + matchSQL(layout, field, s.id), Args: []any{s.id}}
		if field.Path == nil { // otherwise, the rows that do not match would count toward the limit
			q.Tail += fmt.Sprintf(" LIMIT %d", maxSightings)
		}
		err := relay.ReadRecords(ctx, conn, s.Namespace, s.source.Spec, q, func(r *kgo.Record, _ []pgtype.Text) error {
			return s.add(ctx, m, r, [16]byte{})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// base64JSON matches the start of a JSON object or array in base64. SQL cannot search inside it, so any
// such row may hold the value.
const base64JSON = `(^|")(e[wy]|W[0-9A-Za-z]{7})`

// matchSQL returns a condition for the rows whose field may equal $1, which is value. It can use an
// index on a column of the common ID types.
func matchSQL(layout cdc.Layout, f sources.Field, value string) string {
	name := cmp.Or(f.Name, layout.Spec.Fields.Payload.Name)
	column := pgx.Identifier{name}.Sanitize()
	if f.Path != nil {
		text := column + "::text"
		if layout.Columns[name] == "bytea" {
			text = "encode(" + column + ", 'escape')"
		}
		return fmt.Sprintf("(strpos(%s, $1) > 0 OR %[1]s ~ '%s')", text, base64JSON)
	}
	var cast string
	var err error
	switch layout.Columns[f.Name] {
	case "uuid":
		cast = "uuid"
		err = uuid.Validate(value)
	case "int2", "int4", "int8":
		cast = "bigint"
		_, err = strconv.ParseInt(value, 10, 64)
	default:
		return column + "::text = $1"
	}
	if err != nil {
		return "false AND $1::text = ''"
	}
	return column + " = $1::text::" + cast
}
