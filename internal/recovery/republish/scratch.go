package republish

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// batchSize is the number of rows that are held in memory on their way to or from a temporary table.
const batchSize = 5000

// scratch is a session of Ebb's database whose temporary tables hold what may not fit in memory.
type scratch struct{ *pgx.Conn }

// openScratch connects to Ebb's database and runs the statements that create the temporary tables.
func openScratch(ctx context.Context, dsn, tables string) (scratch, error) {
	conn, err := pgsession.Connect(ctx, dsn, "ebb-recover")
	if err != nil {
		return scratch{}, err
	}
	s := scratch{conn}
	// A pooler may hand out a server session that still has the tables of an earlier client. The tables
	// have no indexes, so a nested loop, which the planner favors below EXISTS, would take quadratic time.
	_, err = s.Exec(ctx, "CLOSE ALL; DISCARD TEMP; SET statement_timeout = 0; SET jit = off; SET enable_nestloop = off; "+tables)
	if err != nil {
		s.close()
		return scratch{}, fmt.Errorf("create temporary tables: %w", err)
	}
	return s, nil
}

// close ends the session, which drops its tables.
func (s scratch) close() { _ = s.Close(context.Background()) }

// eachBatch calls each with the successive results of a query. Unlike a callback of an open query,
// each may use the session.
func eachBatch[T any](ctx context.Context, s scratch, query string, scan pgx.RowToFunc[T], each func([]T) error) error {
	if _, err := s.Exec(ctx, "DECLARE batches NO SCROLL CURSOR WITH HOLD FOR "+query); err != nil {
		return err
	}
	for {
		// A cached description would be that of an earlier cursor. CollectRows returns the error.
		rows, _ := s.Query(ctx, fmt.Sprintf("FETCH %d FROM batches", batchSize), pgx.QueryExecModeDescribeExec)
		batch, err := pgx.CollectRows(rows, scan)
		if err != nil {
			return err
		}
		if len(batch) == 0 {
			_, err = s.Exec(ctx, "CLOSE batches")
			return err
		}
		if err := each(batch); err != nil {
			return err
		}
	}
}

// tableWriter appends rows to a temporary table in batches.
type tableWriter struct {
	db      scratch
	table   string
	columns []string
	rows    [][]any
}

func (s scratch) writer(table string, columns ...string) *tableWriter {
	return &tableWriter{db: s, table: table, columns: columns}
}

func (w *tableWriter) add(ctx context.Context, values ...any) error {
	w.rows = append(w.rows, values)
	if len(w.rows) < batchSize {
		return nil
	}
	return w.flush(ctx)
}

func (w *tableWriter) flush(ctx context.Context) error {
	_, err := w.db.CopyFrom(ctx, pgx.Identifier{"pg_temp", w.table}, w.columns, pgx.CopyFromRows(w.rows))
	if err != nil {
		return fmt.Errorf("write temporary table %s: %w", w.table, err)
	}
	w.rows = w.rows[:0]
	return nil
}

// finish writes the remaining rows and analyzes the table, which autovacuum cannot do.
func (w *tableWriter) finish(ctx context.Context) error {
	if err := w.flush(ctx); err != nil {
		return err
	}
	_, err := w.db.Exec(ctx, "ANALYZE "+pgx.Identifier{"pg_temp", w.table}.Sanitize())
	return err
}
