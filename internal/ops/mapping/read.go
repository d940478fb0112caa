package mapping

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/schemas"
)

const (
	// maxRows is the number of rows that are examined.
	maxRows = 500
	// readTimeout limits the time spent on one source.
	readTimeout = 10 * time.Second
)

// Config holds the connections of a preview.
type Config struct {
	process.Env
	// Decoder may be nil, in which case Avro rows are not checked.
	Decoder inbox.Decoder
	// Subscribers holds the active destinations. A cancel needs a payload if one of them subscribes to it.
	Subscribers []*config.Spec
}

// Preview applies a mapping to recent rows. If the table or topic cannot be read, the report has a
// warning and no rows.
func Preview(ctx context.Context, cfg Config, spec *sources.Spec) *Report {
	r := newReader(cfg, spec)
	return r.report(ctx, r.readOrigin)
}

// PreviewRegistered is like [Preview]. If the service has emptied its table, it previews the rows that have
// been streamed since v was applied.
func PreviewRegistered(ctx context.Context, cfg Config, v *sources.Version) *Report {
	report := Preview(ctx, cfg, v.Spec)
	if !v.HasStream() || report.Read > 0 || len(report.Warnings) > 0 || len(cfg.Kafka.Brokers) == 0 {
		return report
	}
	r := newReader(cfg, v.Spec)
	r.since = v.AppliedAt // earlier records may hold other columns
	return r.report(ctx, r.readTopic)
}

// IgnoredAggregates returns the values of fields.aggregate for which a source ignores a recent create or cancel, sorted.
// Unlike [Preview], it fails if the table or topic cannot be read.
func IgnoredAggregates(ctx context.Context, cfg Config, spec *sources.Spec) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	rows, err := newReader(cfg, spec).readOrigin(ctx)
	if err != nil {
		return nil, fmt.Errorf("read recent rows of %s: %w", spec.Origin(), err)
	}
	types := slices.Concat(spec.CreatedBy, spec.CanceledBy)
	ignored := filter(rows, func(r row) bool { return spec.Ignores(r.otherAggregate) && slices.Contains(types, r.EventType) })
	return distinct(ignored, func(r row) string { return r.otherAggregate }), nil
}

// reader reads the recent rows of one source.
type reader struct {
	process.Env
	spec    *sources.Spec
	mapping inbox.Mapping
	since   time.Time // of the oldest record to read from a topic
	// subscribed lists the event types that a destination subscribes to.
	subscribed []string
}

func newReader(cfg Config, spec *sources.Spec) *reader {
	if cfg.Decoder == nil {
		cfg.Decoder = schemas.NewCodec(nil)
	}
	r := &reader{Env: cfg.Env, spec: spec, mapping: inbox.NewMapping(cfg.Namespace, spec, cfg.Decoder)}
	for _, destination := range cfg.Subscribers {
		if destination.Aggregate == spec.Aggregate {
			r.subscribed = append(r.subscribed, destination.EventTypes...)
		}
	}
	return r
}

func (r *reader) report(ctx context.Context, read func(context.Context) ([]row, error)) *Report {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	rows, err := read(ctx)
	if err != nil {
		return &Report{Warnings: []string{fmt.Sprintf("the mapping was not checked against %s: %v", r.spec.Origin(), err)}}
	}
	return newReport(r.spec, rows)
}

// readOrigin reads the source's table, or its topic if it has no table.
func (r *reader) readOrigin(ctx context.Context) ([]row, error) {
	if r.spec.HasStream() {
		return r.readTable(ctx)
	}
	return r.readTopic(ctx)
}

// readTable returns the recent rows, oldest first.
func (r *reader) readTable(ctx context.Context) ([]row, error) {
	conn, err := r.spec.Outbox.Connect(ctx, r.DSN, "ebb-source")
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	// The server would otherwise finish a query that nobody waits for.
	if _, err := conn.Exec(ctx, fmt.Sprintf("SET statement_timeout = %d", readTimeout.Milliseconds())); err != nil {
		return nil, err
	}
	layout, err := cdc.ReadLayout(ctx, conn, r.spec)
	if err != nil {
		return nil, err
	}
	if !layout.Exists() {
		return nil, errors.New("it does not exist")
	}
	clauses, err := cdc.RecentRowClauses(ctx, conn, layout, maxRows)
	if err != nil {
		return nil, err
	}
	var rows []row
	add := func(record *kgo.Record, _ []pgtype.Text) error {
		rows = append(rows, r.examine(ctx, record))
		return nil
	}
	for _, clause := range clauses {
		if err := relay.ReadRecords(ctx, conn, r.Namespace, r.spec, relay.Query{Tail: clause}, add); err != nil {
			return nil, err
		}
		if len(rows) > 0 {
			break
		}
	}
	slices.Reverse(rows)
	return rows, nil
}

// readTopic returns the recent committed records of all partitions, oldest first.
func (r *reader) readTopic(ctx context.Context) ([]row, error) {
	if len(r.Kafka.Brokers) == 0 {
		return nil, errors.New("no Kafka brokers are known; start `ebb up`, or set EBB_BROKERS")
	}
	client, err := r.Kafka.NewClient(kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RequestRetries(1))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var rows []row
	from := func(_ string, _ int32, start, end int64) int64 { return max(start, end-maxRows) }
	add := func(record *kgo.Record) {
		if !record.Timestamp.Before(r.since) {
			rows = append(rows, r.examine(ctx, record))
		}
	}
	if err := topicread.Each(ctx, client, from, add, r.spec.Topic(r.Namespace)); err != nil {
		return nil, err
	}
	slices.SortStableFunc(rows, func(a, b row) int { return a.timestamp.Compare(b.timestamp) })
	return rows[max(len(rows)-maxRows, 0):], nil
}
