package outbox

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// ErrDuplicate is returned when an event with the same ID already exists in the table. The
// transaction is aborted.
var ErrDuplicate = errors.New("outbox: duplicate event ID; roll back and check whether the existing event is the intended one")

// Table is an outbox table. Both names are required, and must be plain lowercase identifiers of at
// most 40 characters.
type Table struct {
	Schema string
	Name   string
}

// Write inserts the events in order with a single statement and returns their IDs in the same
// order. It does not commit or roll back tx, and is a no-op if there are no events.
//
// If any events are invalid, Write returns their joined *InvalidError values without accessing the
// database. It returns ErrDuplicate for a duplicate ID and wraps other database errors.
func (t Table) Write(ctx context.Context, tx pgx.Tx, events ...Event) ([]uuid.UUID, error) {
	if len(events) == 0 {
		return nil, nil
	}
	sql, args, err := t.Insert(events...)
	if err != nil {
		return nil, err
	}
	rows, err := tx.Query(ctx, sql, args...)
	if err != nil {
		return nil, t.writeError(err)
	}
	ids, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (uuid.UUID, error) {
		var id pgtype.UUID
		err := row.Scan(&id)
		return id.Bytes, err
	})
	if err != nil {
		return nil, t.writeError(err)
	}
	if len(ids) == 0 {
		for i := range events {
			ids = append(ids, events[i].ID)
		}
	}
	return ids, nil
}

// Insert validates the events and returns the statement and arguments that Write would execute. The
// statement returns the IDs in order, or no rows if there are multiple events and all have explicit
// IDs. At least one event is required. Use Insert to send the statement in a pgx.Batch with others
// from the same transaction; otherwise use Write.
func (t Table) Insert(events ...Event) (sql string, args []any, err error) {
	if err := t.validate(); err != nil {
		return "", nil, err
	}
	if len(events) == 0 || len(events) > MaxEvents {
		return "", nil, fmt.Errorf("outbox: got %d events, want 1 to %d per insert; split larger batches across calls in the same transaction",
			len(events), MaxEvents)
	}
	if err := validateAll(events); err != nil {
		return "", nil, err
	}
	if len(events) == 1 {
		return fmt.Sprintf(insertOneSQL, t.quoted(), t.function("uuid7")), values(&events[0]), nil
	}
	if !slices.ContainsFunc(events, func(e Event) bool { return e.ID == uuid.Nil }) {
		return fmt.Sprintf(insertNamedSQL, t.quoted()), columns(events), nil
	}
	return fmt.Sprintf(insertManySQL, t.quoted(), t.function("uuid7")), columns(events), nil
}

// insertOneSQL handles the common single-event case at half the cost of insertManySQL.
const insertOneSQL = `INSERT INTO %[1]s (id, aggregatetype, aggregateid, type, payload, version, schema_version, traceparent)
	VALUES (coalesce($1::uuid, %[2]s()), $2, $3, $4, $5, $6, $7, $8) RETURNING id`

// insertManySQL generates IDs before the INSERT, because callers match IDs to events by position
// and RETURNING does not guarantee order.
const insertManySQL = `WITH event AS MATERIALIZED (
	SELECT coalesce(id, %[2]s()) AS id, aggregatetype, aggregateid, type, payload, version, schema_version, traceparent, n
	FROM unnest($1::uuid[], $2::text[], $3::text[], $4::text[], $5::bytea[], $6::bigint[], $7::int[], $8::text[])
		WITH ORDINALITY AS e (id, aggregatetype, aggregateid, type, payload, version, schema_version, traceparent, n)
), inserted AS (
	INSERT INTO %[1]s (id, aggregatetype, aggregateid, type, payload, version, schema_version, traceparent)
	SELECT id, aggregatetype, aggregateid, type, payload, version, schema_version, traceparent FROM event ORDER BY n
)
SELECT id FROM event ORDER BY n`

// insertNamedSQL is used when all events have explicit IDs.
const insertNamedSQL = `INSERT INTO %s (id, aggregatetype, aggregateid, type, payload, version, schema_version, traceparent)
	SELECT * FROM unnest($1::uuid[], $2::text[], $3::text[], $4::text[], $5::bytea[], $6::bigint[], $7::int[], $8::text[])`

func values(e *Event) []any {
	return []any{
		pgtype.UUID{Bytes: e.ID, Valid: e.ID != uuid.Nil}, e.AggregateType, e.AggregateID, e.Type,
		e.Payload, e.Version, int32(e.SchemaVersion), pgtype.Text{String: e.TraceParent, Valid: e.TraceParent != ""},
	}
}

func columns(events []Event) []any {
	n := len(events)
	ids := make([]pgtype.UUID, n)
	types := make([]string, n)
	keys := make([]string, n)
	kinds := make([]string, n)
	payloads := make([][]byte, n)
	versions := make([]int64, n)
	schemas := make([]int32, n)
	traces := make([]pgtype.Text, n)
	for i := range events {
		e := &events[i]
		ids[i] = pgtype.UUID{Bytes: e.ID, Valid: e.ID != uuid.Nil}
		types[i] = e.AggregateType
		keys[i] = e.AggregateID
		kinds[i] = e.Type
		payloads[i] = e.Payload
		versions[i] = e.Version
		schemas[i] = int32(e.SchemaVersion)
		traces[i] = pgtype.Text{String: e.TraceParent, Valid: e.TraceParent != ""}
	}
	return []any{ids, types, keys, kinds, payloads, versions, schemas, traces}
}

func validateAll(events []Event) error {
	var invalid []error
	for i := range events {
		if problems := events[i].check(); len(problems) > 0 {
			invalid = append(invalid, &InvalidError{Index: i, Problems: problems})
		}
	}
	return errors.Join(invalid...)
}

func (t Table) writeError(err error) error {
	const uniqueViolation = "23505"
	var pg *pgconn.PgError
	if errors.As(err, &pg) && pg.Code == uniqueViolation {
		return fmt.Errorf("%w: %w", ErrDuplicate, err)
	}
	return fmt.Errorf("outbox: insert: %w", err)
}

// Querier is a pool, a connection or a transaction.
type Querier interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// MakePartitions creates any missing daily partitions from today (UTC, by the database clock)
// through today plus days, and returns the number created. days must be between 0 and 366.
// Concurrent calls are serialized.
func (t Table) MakePartitions(ctx context.Context, db Querier, days int) (int, error) {
	if err := t.validate(); err != nil {
		return 0, err
	}
	var created int
	if err := db.QueryRow(ctx, "SELECT "+t.function(t.Name+"_make_partitions")+"($1)", days).Scan(&created); err != nil {
		return 0, fmt.Errorf("outbox: create partitions for %s.%s: %w", t.Schema, t.Name, err)
	}
	return created, nil
}

// identifier matches valid names. It ensures that derived partition and function names fit within
// PostgreSQL's 63-byte limit and need no quoting.
var identifier = regexp.MustCompile(`^[a-z_][a-z0-9_]{0,39}$`)

func (t Table) validate() error {
	if !identifier.MatchString(t.Schema) || !identifier.MatchString(t.Name) {
		return fmt.Errorf("outbox: table %s.%s: schema and name must match %s", truncate(t.Schema), truncate(t.Name), identifier)
	}
	return nil
}

func (t Table) quoted() string { return pgx.Identifier{t.Schema, t.Name}.Sanitize() }

func (t Table) function(name string) string { return pgx.Identifier{t.Schema, name}.Sanitize() }
