package republish

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/saga/inbox"
)

// row is an outbox row and what Ebb knows about it.
type row struct {
	cdc.Row
	stored   bool      // Ebb has the event, so consumers deduplicate it
	storedAt time.Time // the stored event's time
}

// readRows returns the rows of a source's table in their most likely commit order.
func readRows(ctx context.Context, ebb, conn pgsession.Database, o cdc.Outbox) ([]row, error) {
	found, err := o.Rows(ctx, ebb, conn, time.Time{})
	if err != nil {
		return nil, err
	}
	rows := make([]row, len(found))
	for i, r := range found {
		rows[i].Row = r
	}
	for batch := range slices.Chunk(rows, 10_000) {
		if err := lookUp(ctx, ebb, o, batch); err != nil {
			return nil, fmt.Errorf("look up stored events: %w", err)
		}
	}
	return rows, nil
}

// lookUp adds what Ebb's database knows about the rows.
func lookUp(ctx context.Context, ebb pgsession.Database, o cdc.Outbox, rows []row) error {
	ids, aggregates := make([][16]byte, len(rows)), make([]string, len(rows))
	for i, r := range rows {
		ids[i], aggregates[i] = inbox.EventID(o.Spec.Aggregate, r.ID), r.AggregateID
	}
	// A stored event of another aggregate means that the row reuses its ID.
	found, _ := ebb.Query(ctx, `SELECT r.n - 1,
		(SELECT max(created_at) FROM ebb.events e WHERE r.id IN (e.id, e.reused_id) AND e.aggregate_id = r.aggregate)
		FROM unnest($1::uuid[], $2::text[]) WITH ORDINALITY AS r (id, aggregate, n)`, ids, aggregates)
	var i int
	var stored pgtype.Timestamptz
	_, err := pgx.ForEachRow(found, []any{&i, &stored}, func() error {
		rows[i].stored, rows[i].storedAt = stored.Valid, stored.Time
		return nil
	})
	return err
}

// follows reports whether the table's columns show that r was written after prev, the preceding
// row of its aggregate.
func (r row) follows(prev row, o cdc.Outbox) bool {
	if r.Version != prev.Version {
		return true
	}
	if o.Serial() { // false if the IDs contradict the times
		id, _ := strconv.ParseInt(r.ID, 10, 64)
		prevID, _ := strconv.ParseInt(prev.ID, 10, 64)
		return id > prevID
	}
	return !prev.Time.IsZero() && r.Time.After(prev.Time)
}

// maxZoneOffset bounds the error of a timestamp that was written in an unknown time zone.
const maxZoneOffset = 26 * time.Hour

// timeBounds returns the earliest and latest time at which the row may have been written, or zero
// times if it has none.
func (r row) timeBounds(o cdc.Outbox) (earliest, latest time.Time) {
	if r.Time.IsZero() || !o.Zoneless() {
		return r.Time, r.Time
	}
	return r.Time.Add(-maxZoneOffset), r.Time.Add(maxZoneOffset)
}
