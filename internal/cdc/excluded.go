package cdc

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype/zeronull"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// A row of ebb.excluded_rows holds many keys. Every slot on the server has to decode the transaction that
// writes them, and one row for each of ten million keys would hold up those streams for minutes.
//
// A time or an ID cannot replace the keys, because a service may backdate a row.
const (
	// excludeBatchSize is the number of keys that one statement stores.
	excludeBatchSize = 500_000
	// progressInterval is the number of rows between two reports of progress.
	progressInterval = 10_000
)

// excludeSQL returns a statement that stores the keys that a query returns, for source $1.
func excludeSQL(prior bool, keys string) string {
	return fmt.Sprintf(`INSERT INTO ebb.excluded_rows (aggregate, prior, prefix, keys)
		SELECT $1, %t, substr(key, 1, 2), array_agg(key) FROM (%s) AS excluded (key) GROUP BY 3 ORDER BY 3`, prior, keys)
}

// These queries return the distinct keys of the rows that predate source $1, and of the events whose
// loss was accepted, in a column named key.
const (
	PriorKeysSQL    = "SELECT DISTINCT unnest(keys) AS key FROM ebb.excluded_rows WHERE aggregate = $1 AND prior"
	AcceptedKeysSQL = "SELECT DISTINCT unnest(keys) AS key FROM ebb.excluded_rows WHERE aggregate = $1 AND NOT prior"
)

// IsPriorSQL returns a condition that holds if the row with a key predates source $1. key is a qualified column. The condition
// probes the index once per row, whatever the planner's settings.
func IsPriorSQL(key string) string {
	return fmt.Sprintf(`(SELECT bool_or(%s = ANY (keys)) FROM ebb.excluded_rows
		WHERE aggregate = $1 AND prior AND prefix = substr(%[1]s, 1, 2))`, key)
}

type progressKey struct{}

// WithProgress returns a context with which [StartSource] calls progress after each batch of rows.
func WithProgress(ctx context.Context, progress func()) context.Context {
	return context.WithValue(ctx, progressKey{}, progress)
}

func reportProgress(ctx context.Context) {
	if progress, ok := ctx.Value(progressKey{}).(func()); ok {
		progress()
	}
}

// excludeRows replaces the source's excluded rows with those that are visible to snapshot, and counts them.
func (o Outbox) excludeRows(ctx context.Context, tx pgx.Tx, snapshot *pgx.Conn, counter *priorCounter) error {
	if _, err := tx.Exec(ctx, "DELETE FROM ebb.excluded_rows WHERE aggregate = $1", o.Spec.Aggregate); err != nil {
		return err
	}
	insert := excludeSQL(true, "SELECT substr($2::bytea, at, $3::int) FROM generate_series(1, length($2::bytea), $3::int) AS at")
	var batch []byte // concatenated keys
	flush := func() error {
		_, err := tx.Exec(ctx, insert, o.Spec.Aggregate, batch, rowKeySize)
		batch = batch[:0]
		reportProgress(ctx)
		return err
	}
	var key []byte
	var aggregate string
	// ForEachRow returns the error
	rows, _ := snapshot.Query(ctx, "SELECT "+RowKeySQL(o.Spec)+", "+counter.aggregateSQL()+" FROM "+o.Spec.Outbox.Identifier())
	_, err := pgx.ForEachRow(rows, []any{&key, &aggregate}, func() error {
		counter.add(aggregate)
		batch = append(batch, key...)
		n := len(batch) / rowKeySize
		if n%progressInterval == 0 {
			reportProgress(ctx)
		}
		if n < excludeBatchSize {
			return nil
		}
		return flush()
	})
	if err != nil {
		return err
	}
	if err := flush(); err != nil {
		return err
	}
	return counter.store(ctx, tx)
}

// FindPriorRows returns the indexes of the keys whose rows predate a source. The keys are values of
// [RowKeySQL], and ebb is Ebb's database.
func FindPriorRows(ctx context.Context, ebb pgsession.Database, source string, keys [][]byte) ([]int, error) {
	// CollectRows returns the error
	rows, _ := ebb.Query(ctx, "SELECT n - 1 FROM unnest($2::bytea[]) WITH ORDINALITY AS r (key, n) WHERE "+IsPriorSQL("r.key"), source, keys)
	indexes, err := pgx.CollectRows(rows, pgx.RowTo[int])
	if err != nil {
		return nil, fmt.Errorf("read excluded rows: %w", err)
	}
	return indexes, nil
}

// SourcesWithPriorRows returns the sources that have rows from before them. A source joins the list in
// [StartSource], which a new version of it follows, so the result may be cached with the versions. Until the next version, such a
// cache lacks only the sources whose rows were unknown before [Outbox.AddPriorRows].
func SourcesWithPriorRows(ctx context.Context, ebb pgsession.Database) (names []string, err error) {
	err = ebb.QueryRow(ctx, `SELECT array_agg(source) FROM ebb.streams,
		LATERAL (SELECT FROM ebb.excluded_rows WHERE aggregate = source AND prior LIMIT 1) any_row`).Scan(&names)
	if err != nil {
		return nil, fmt.Errorf("read excluded rows: %w", err)
	}
	return names, nil
}

// Candidate is a row that appears to be new, in a source's table or in its topic.
type Candidate struct {
	Source string
	// Key is the row's value of [RowKeySQL].
	Key []byte
	// WrittenAt is the earliest time that the row's time field allows, or zero.
	WrittenAt time.Time
	// PublishedAt is the timestamp of the row's record, or zero.
	PublishedAt time.Time
}

// priorCheckSQL probes the index once for each candidate. It reads ebb.streams only for those whose ID is recorded.
var priorCheckSQL = fmt.Sprintf(`SELECT n - 1
FROM unnest($1::text[], $2::bytea[], $3::timestamptz[], $4::timestamptz[]) WITH ORDINALITY AS r (source, key, written_at, published_at, n),
LATERAL (
	SELECT bool_or(r.key = recorded) AS same_key FROM ebb.excluded_rows, unnest(keys) AS recorded
	WHERE aggregate = r.source AND prior AND prefix = substr(r.key, 1, 2) AND substr(recorded, 1, %d) = substr(r.key, 1, %[1]d)
	HAVING count(*) > 0
) same_id,
LATERAL (SELECT started_at FROM ebb.streams WHERE source = r.source) stream
WHERE coalesce(published_at >= started_at, true) AND (same_key OR coalesce(written_at <= started_at, true))`, hashSize)

// QueuePriorCheck queues a statement for Ebb's database that calls found with the index of each candidate that
// may predate its source. Recoveries and consumers both use it, and neither sends such a row on its own.
//
// A row may predate its source if its key is recorded. It also may if only its ID is, because its aggregate ID
// may have been erased. In that case, a time after the start of the stream shows that it merely reuses the ID.
//
// A record from before that start belongs to an earlier stream, to which its row was new. For example, a source
// may be removed and added again while a consumer has a backlog.
func QueuePriorCheck(b *pgx.Batch, candidates []Candidate, found func(index int)) {
	if len(candidates) == 0 {
		return
	}
	var sourceNames []string
	var keys [][]byte
	var written, published []zeronull.Timestamptz
	for _, c := range candidates {
		sourceNames = append(sourceNames, c.Source)
		keys = append(keys, c.Key)
		written = append(written, zeronull.Timestamptz(c.WrittenAt))
		published = append(published, zeronull.Timestamptz(c.PublishedAt))
	}
	b.Queue(priorCheckSQL, sourceNames, keys, written, published).Query(func(rows pgx.Rows) error {
		var index int
		_, err := pgx.ForEachRow(rows, []any{&index}, func() error {
			found(index)
			return nil
		})
		return err
	})
}

// AddPriorRows records that the rows whose keys a query returns predate the source.
func (o Outbox) AddPriorRows(ctx context.Context, tx pgx.Tx, keys string) error {
	if _, err := tx.Exec(ctx, excludeSQL(true, keys), o.Spec.Aggregate); err != nil {
		return fmt.Errorf("record the rows that predate source %s: %w", o.Spec.Aggregate, err)
	}
	return nil
}

// RemovePriorRows records that a backfill has sent the rows whose keys a query returns. The query takes arg as $2.
func (o Outbox) RemovePriorRows(ctx context.Context, tx pgx.Tx, keys string, arg any) error {
	var b pgx.Batch
	b.Queue(`UPDATE ebb.excluded_rows x SET keys = ARRAY(SELECT unnest(x.keys) EXCEPT SELECT unnest(sent.keys))
		FROM (SELECT substr(key, 1, 2), array_agg(key) FROM (`+keys+`) AS k (key) GROUP BY 1) AS sent (prefix, keys)
		WHERE aggregate = $1 AND prior AND x.prefix = sent.prefix AND x.keys && sent.keys`, o.Spec.Aggregate, arg)
	b.Queue("DELETE FROM ebb.excluded_rows WHERE aggregate = $1 AND cardinality(keys) = 0", o.Spec.Aggregate)
	if err := tx.SendBatch(ctx, &b).Close(); err != nil {
		return fmt.Errorf("record the backfill of source %s: %w", o.Spec.Aggregate, err)
	}
	return nil
}
