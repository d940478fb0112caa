package storetest

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

// copiedColumnsSQL returns the select list that copies a row r of table $1. The columns that identify the row come from c.
const copiedColumnsSQL = `SELECT string_agg(CASE
	WHEN attname IN ('id', 'saga_id') THEN 'c.id'
	WHEN attname IN ('aggregate_id', 'lock_key') THEN 'c.' || attname
	WHEN attname = 'unique_hash' THEN 'sha256(r.unique_hash || uuid_send(c.id))'
	ELSE 'r.' || attname END, ', ' ORDER BY attnum)
FROM pg_attribute WHERE attrelid = $1::text::regclass AND attnum > 0 AND NOT attisdropped`

// copySQL takes a table, its select list and its column for the saga's ID.
const copySQL = `INSERT INTO %[1]s SELECT %[2]s
FROM ebb.sagas o JOIN %[1]s r ON r.%[3]s = o.id, LATERAL (
	SELECT (left(o.id::text, 24) || lpad(to_hex(n), 12, '0'))::uuid AS id, o.aggregate_id || '-' || n AS aggregate_id, lock_key
	FROM unnest($3::int[], $4::bigint[]) AS copies (n, lock_key)
) AS c WHERE o.aggregate_type = $1 AND o.aggregate_id = $2`

// copyBatch is small enough that logical decoding keeps each transaction in memory.
const copyBatch = 20_000

// CopyAggregate stores n copies of an aggregate whose only event is its create, without requests and calls. If its ID
// is "a", theirs are "a-1", "a-2" and so on.
func CopyAggregate(ctx context.Context, pool *pgxpool.Pool, original sagastore.Key, n int) error {
	return copyRows(ctx, pool, sagaTables, original, n)
}

// CopyAggregateWithCalls is like [CopyAggregate], but also copies the requests and calls.
func CopyAggregateWithCalls(ctx context.Context, pool *pgxpool.Pool, original sagastore.Key, n int) error {
	return copyRows(ctx, pool, slices.Concat(sagaTables, callTables), original, n)
}

// copiedTable names a table and its column for the saga's ID.
type copiedTable struct{ name, id string }

var (
	sagaTables = []copiedTable{{"ebb.events", "id"}, {"ebb.sagas", "id"}, {"ebb.steps", "saga_id"}}
	callTables = []copiedTable{{"ebb.requests", "saga_id"}, {"ebb.calls", "saga_id"}}
)

func copyRows(ctx context.Context, pool *pgxpool.Pool, tables []copiedTable, original sagastore.Key, n int) error {
	for first := 1; first <= n; first += copyBatch {
		if err := copyRange(ctx, pool, tables, original, first, min(first+copyBatch-1, n)); err != nil {
			return err
		}
	}
	return nil
}

func copyRange(ctx context.Context, pool *pgxpool.Pool, tables []copiedTable, original sagastore.Key, first, last int) error {
	var numbers []int
	var lockKeys []int64
	for n := first; n <= last; n++ {
		hash := fnv.New64a() // see the column ebb.sagas.lock_key
		hash.Write([]byte(original.Type + "\x00" + original.ID + "-" + strconv.Itoa(n)))
		numbers = append(numbers, n)
		lockKeys = append(lockKeys, int64(hash.Sum64()))
	}
	for _, table := range tables {
		var columns string
		if err := pool.QueryRow(ctx, copiedColumnsSQL, table.name).Scan(&columns); err != nil {
			return fmt.Errorf("read the columns of %s: %w", table.name, err)
		}
		_, err := pool.Exec(ctx, fmt.Sprintf(copySQL, table.name, columns, table.id), original.Type, original.ID, numbers, lockKeys)
		if err != nil {
			return fmt.Errorf("copy rows of %s: %w", table.name, err)
		}
	}
	return nil
}
