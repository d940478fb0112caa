package republish

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/schemas"
)

// row is an outbox row without its payload, and what Ebb knows about it.
type row struct {
	key                          []byte
	id, aggregateType, aggregate string
	version                      string
	at                           time.Time // zero if unknown
	stored                       bool      // Ebb has the event, so consumers deduplicate it
	storedAt                     time.Time // the stored event's time
	prior, skipped               bool      // predates the publication; skipped by an operator
}

// readRows returns the rows created since the given time, and those without a time, in the most
// likely commit order.
func readRows(ctx context.Context, cfg Config, o cdc.Outbox, since time.Time) ([]row, error) {
	at, version := "NULL::timestamptz", "''"
	var columns []string
	if o.Timed() {
		at, columns = "created_at::timestamptz", append(columns, "created_at")
	}
	if o.Versioned() {
		version, columns = "coalesce(version::text, '')", append(columns, "version")
	}
	if o.Serial() {
		columns = append(columns, "id")
	}
	// Transaction IDs are assigned at the first write, not at commit. They are only good enough to
	// propose an order to the operator.
	order := strings.TrimPrefix(relay.RowOrder("", columns)+", age(xmin) DESC, ctid", ", ")
	found, _ := cfg.Pool.Query(ctx, fmt.Sprintf(`SELECT %s, concat(id), concat(aggregatetype), concat(aggregateid), %s, %s
		FROM %s WHERE coalesce(%[3]s >= $1, true) ORDER BY %[5]s`, cdc.RowKeySQL, version, at, o.Identifier(), order), since)
	rows, err := pgx.CollectRows(found, func(from pgx.CollectableRow) (r row, err error) {
		var at *time.Time
		if err = from.Scan(&r.key, &r.id, &r.aggregateType, &r.aggregate, &r.version, &at); at != nil {
			r.at = *at
		}
		return r, err
	})
	if err != nil {
		return nil, err
	}
	for batch := range slices.Chunk(rows, 10_000) {
		if err := lookUp(ctx, cfg, o, batch); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// lookUp adds what Ebb's database knows about the rows.
func lookUp(ctx context.Context, cfg Config, o cdc.Outbox, rows []row) error {
	keys, ids, aggregates := make([][]byte, len(rows)), make([][16]byte, len(rows)), make([]string, len(rows))
	for i, r := range rows {
		keys[i], ids[i], aggregates[i] = r.key, inbox.SagaID(schemas.TopicPrefix+r.aggregateType, r.id), r.aggregate
	}
	// A stored event of another aggregate means that the row reuses its ID.
	found, _ := cfg.Pool.Query(ctx, `SELECT r.n - 1,
		(SELECT created_at FROM ebb.events e WHERE e.id = r.id AND e.aggregate_id = r.aggregate), x.prior IS TRUE, x.prior IS FALSE
		FROM unnest($2::bytea[], $3::uuid[], $4::text[]) WITH ORDINALITY AS r (key, id, aggregate, n)
		LEFT JOIN ebb.excluded_rows x ON x.outbox = $1 AND x.key = r.key`, o.Name, keys, ids, aggregates)
	var i int
	var stored pgtype.Timestamptz
	var prior, skipped bool
	_, err := pgx.ForEachRow(found, []any{&i, &stored, &prior, &skipped}, func() error {
		rows[i].stored, rows[i].storedAt, rows[i].prior, rows[i].skipped = stored.Valid, stored.Time, prior, skipped
		return nil
	})
	return err
}

// follows reports whether the table's columns show that r was written after prev, the preceding
// row of its aggregate.
func (r row) follows(prev row, o cdc.Outbox) bool {
	if r.version != prev.version {
		return true
	}
	if o.Serial() { // false if the IDs contradict the times
		id, _ := strconv.ParseInt(r.id, 10, 64)
		prevID, _ := strconv.ParseInt(prev.id, 10, 64)
		return id > prevID
	}
	return !prev.at.IsZero() && r.at.After(prev.at)
}

// maxZoneOffset bounds the error of a timestamp that was written in an unknown time zone.
const maxZoneOffset = 26 * time.Hour

// timeBounds returns the earliest and latest time at which the row may have been written, or zero
// times if it has none.
func (r row) timeBounds(o cdc.Outbox) (earliest, latest time.Time) {
	if r.at.IsZero() || o.Columns["created_at"] == "timestamptz" {
		return r.at, r.at
	}
	return r.at.Add(-maxZoneOffset), r.at.Add(maxZoneOffset)
}
