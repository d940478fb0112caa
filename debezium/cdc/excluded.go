package cdc

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/pgsession"
)

// A row of ebb.excluded_rows holds many keys. Every slot on the server has to decode the transaction that
// writes them, and one row for each of ten million keys would hold up those streams for minutes.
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

// excludeRows replaces the source's excluded rows with those that are visible to snapshot.
func (o Outbox) excludeRows(ctx context.Context, tx pgx.Tx, snapshot *pgx.Conn) error {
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
	// ForEachRow returns the error
	rows, _ := snapshot.Query(ctx, "SELECT "+RowKeySQL(o.Spec)+" FROM "+o.Spec.Outbox.Identifier())
	_, err := pgx.ForEachRow(rows, []any{&key}, func() error {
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
	return flush()
}

// FindPriorRows returns the indexes of the keys whose rows predate a source. The keys are values of
// [RowKeySQL], and ebb is Ebb's database.
func FindPriorRows(ctx context.Context, ebb pgsession.Database, source string, keys [][]byte) ([]int, error) {
	return findPrior(ctx, ebb, source, keys, "r.key = ANY (keys)")
}

// FindPriorIDs is like [FindPriorRows], but compares only the rows' IDs. It also finds a row whose
// aggregate ID was overwritten, and a new row that reuses an ID.
func FindPriorIDs(ctx context.Context, ebb pgsession.Database, source string, keys [][]byte) ([]int, error) {
	return findPrior(ctx, ebb, source, keys, fmt.Sprintf("substr(r.key, 1, %d) IN (SELECT substr(unnest(keys), 1, %[1]d))", hashSize))
}

func findPrior(ctx context.Context, ebb pgsession.Database, source string, keys [][]byte, match string) ([]int, error) {
	// CollectRows returns the error
	rows, _ := ebb.Query(ctx, `SELECT n - 1 FROM unnest($2::bytea[]) WITH ORDINALITY AS r (key, n) WHERE EXISTS (
		SELECT FROM ebb.excluded_rows WHERE aggregate = $1 AND prior AND prefix = substr(r.key, 1, 2) AND `+match+")", source, keys)
	indexes, err := pgx.CollectRows(rows, pgx.RowTo[int])
	if err != nil {
		return nil, fmt.Errorf("read excluded rows: %w", err)
	}
	return indexes, nil
}

// KeepPriorRows replaces the keys of the rows that predate the source with those that the query keys
// returns, because the other rows have been sent.
func (o Outbox) KeepPriorRows(ctx context.Context, tx pgx.Tx, keys string) error {
	var b pgx.Batch
	b.Queue("DELETE FROM ebb.excluded_rows WHERE aggregate = $1 AND prior", o.Spec.Aggregate)
	b.Queue(excludeSQL(true, keys), o.Spec.Aggregate)
	if err := tx.SendBatch(ctx, &b).Close(); err != nil {
		return fmt.Errorf("record the backfill of source %s: %w", o.Spec.Aggregate, err)
	}
	return nil
}
