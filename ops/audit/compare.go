package audit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/sources"
)

// Missing is a committed row without a record.
type Missing struct {
	// Source names the stream. It is empty for Ebb's own, and otherwise equals AggregateType.
	Source        string    `json:"-"`
	Table         string    `json:"table"`
	ID            string    `json:"eventId"`
	AggregateType string    `json:"source"`
	AggregateID   string    `json:"aggregateId"`
	Type          string    `json:"eventType"`
	Version       int64     `json:"version"`
	CreatedAt     time.Time `json:"createdAt,omitzero"`
	// Deleted reports whether the row predates the topic's retained records, in which case its
	// record may have been deleted.
	Deleted bool `json:"deleted,omitempty"`
}

// Report is the result of a comparison.
type Report struct {
	From    time.Time `json:"since"`
	To      time.Time `json:"until"`
	Rows    int       `json:"rows"`
	Records int       `json:"records"` // records read
	Copies  int       `json:"copies"`  // duplicate records
	Missing []Missing `json:"missing"` // oldest first within each stream
	Skipped []Skipped `json:"skipped"`
}

// window holds the rows of a time window.
type window struct {
	from, to time.Time
	rows     map[uuid.UUID]bool // whether the record was read, by row ID
	topics   map[string]bool
	behind   string // WAL position after all rows
}

// Run compares the rows created since from with Kafka. It may return sagastore.ErrNoSource, or for Ebb's own
// stream a *SlotBehindError, *NoSlotError or *TooManyRowsError. A source that cannot be compared is
// listed in Report.Skipped.
func Run(ctx context.Context, cfg Config, from time.Time) (*Report, error) {
	cfg, err := cfg.validate()
	if err != nil {
		return nil, err
	}
	set, err := sources.Load(ctx, cfg.Pool)
	if err != nil {
		return nil, err
	}
	selected := slices.DeleteFunc(set.Active(), func(v *sources.Version) bool { return cfg.Source != "" && v.Aggregate != cfg.Source })
	if cfg.Source != "" && len(selected) == 0 {
		return nil, fmt.Errorf("%w: %s", sagastore.ErrNoSource, cfg.Source)
	}
	report := &Report{From: from.UTC(), To: time.Now().UTC(), Missing: []Missing{}, Skipped: []Skipped{}}
	if cfg.Source == "" {
		if err := cfg.compareOwn(ctx, report); err != nil {
			return nil, err
		}
	}
	for _, v := range selected {
		cfg.addSource(ctx, v.Spec, report)
	}
	return report, ctx.Err()
}

// compareOwn compares Ebb's own outbox, whose IDs contain their time.
func (c Config) compareOwn(ctx context.Context, report *Report) error {
	w, err := c.read(ctx, report.From)
	if err != nil {
		return err
	}
	err = c.confirmed(ctx, c.Pool, c.Slot, w.behind)
	unread, isUnread := errors.AsType[incomparable](err)
	if err != nil && !isUnread {
		return err
	}
	report.To = w.to
	kept, err := c.scan(ctx, w, report)
	if err != nil {
		return err
	}
	if isUnread && slices.Contains(slices.Collect(maps.Values(w.rows)), false) {
		report.Skipped = append(report.Skipped, Skipped{Reason: unread.Error()})
		return nil
	}
	report.Rows = len(w.rows)
	return c.describe(ctx, w, kept, report)
}

// read reads the rows in one snapshot, and the WAL position after them.
func (c Config) read(ctx context.Context, from time.Time) (*window, error) {
	w := &window{from: from.UTC(), rows: map[uuid.UUID]bool{}, topics: map[string]bool{}}
	err := pgx.BeginTxFunc(ctx, c.Pool, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		// ForEachRow returns the error
		rows, _ := tx.Query(ctx, "SELECT id, aggregatetype FROM ebb.outbox WHERE id >= $1", lowestID(w.from))
		var id [16]byte
		var aggregate string
		_, err := pgx.ForEachRow(rows, []any{&id, &aggregate}, func() error {
			if len(w.rows) == c.MaxRows {
				return &TooManyRowsError{c.MaxRows}
			}
			w.rows[id] = false
			w.topics[c.Namespace.Topic(aggregate)] = true
			return nil
		})
		if err != nil {
			return err
		}
		return tx.QueryRow(ctx, "SELECT clock_timestamp(), pg_current_wal_insert_lsn()::text").Scan(&w.to, &w.behind)
	})
	var pgErr *pgconn.PgError
	if errors.As(err, &pgErr) && pgErr.Code == "42501" { // insufficient_privilege
		return nil, fmt.Errorf("read outbox: %s; use a database role that can read it, such as the one for ebb admin migrate",
			pgErr.Message)
	}
	if err != nil {
		return nil, fmt.Errorf("read outbox: %w", err)
	}
	return w, nil
}

// confirmed waits until the slot has confirmed the position.
func (c Config) confirmed(ctx context.Context, db pgsession.Database, slot, lsn string) error {
	limit := time.NewTimer(c.Wait)
	defer limit.Stop()
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		var passed, active bool
		err := db.QueryRow(ctx, "SELECT coalesce(confirmed_flush_lsn >= $2::text::pg_lsn, "+
			"false), active FROM pg_replication_slots WHERE slot_name = $1 AND database = current_database()",
			slot, lsn).Scan(&passed, &active)
		switch {
		case errors.Is(err, pgx.ErrNoRows):
			return &NoSlotError{slot}
		case err != nil:
			return fmt.Errorf("read slot %s: %w", slot, err)
		case passed:
			return nil
		case !active && c.SkipUnread:
			return incomparable("slot " + slot + " has no reader, so the latest rows are not published yet; start the relay or the connector")
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-limit.C:
			return &SlotBehindError{slot, c.Wait}
		case <-time.After(pause):
		}
	}
}

// slack is how far a record's timestamp may precede its row's, to allow for clock skew between the
// connector and the database.
const slack = 10 * time.Minute

// scan reads the window's topics and marks the rows that it finds. It returns the result of
// retainedSince for those topics.
func (c Config) scan(ctx context.Context, w *window, report *Report) (map[string]time.Time, error) {
	if len(w.topics) == 0 {
		return nil, nil
	}
	client, err := c.client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	names := slices.Collect(maps.Keys(w.topics))
	err = topicread.Since(ctx, client, w.from.Add(-slack), func(r *kgo.Record) {
		report.Records++
		// If the header is repeated, the last value wins, as in the consumers.
		id, err := uuid.ParseBytes(topicread.Header(r, schemas.HeaderID))
		if err != nil {
			return
		}
		seen, known := w.rows[id]
		switch {
		case !known:
		case seen:
			report.Copies++
		default:
			w.rows[id] = true
		}
	}, names...)
	if err != nil {
		return nil, err
	}
	return retainedSince(ctx, kadm.NewClient(client), names)
}

// retainedSince returns, for each topic with deleted records, the time from which all partitions
// are complete.
func retainedSince(ctx context.Context, admin *kadm.Client, names []string) (map[string]time.Time, error) {
	first, err := topics.OffsetsSince(ctx, admin, time.Time{}, names...)
	if err != nil {
		return nil, err
	}
	out := map[string]time.Time{}
	first.Each(func(o kadm.ListedOffset) {
		if o.Offset == 0 {
			return // nothing was deleted
		}
		at := time.Now()
		if o.Timestamp > 0 {
			at = time.UnixMilli(o.Timestamp)
		}
		if at.After(out[o.Topic]) {
			out[o.Topic] = at
		}
	})
	return out, nil
}

// describe adds the details of the missing rows to the report.
func (c Config) describe(ctx context.Context, w *window, kept map[string]time.Time, report *Report) error {
	var lost [][16]byte
	for id, seen := range w.rows {
		if !seen {
			lost = append(lost, id)
		}
	}
	// ForEachRow returns the error
	rows, _ := c.Pool.Query(ctx, "SELECT id::text, aggregatetype, aggregateid, type, version, created_at FROM ebb.outbox WHERE id = ANY ($1)",
		lost)
	m := Missing{Table: cdc.OwnOutbox}
	_, err := pgx.ForEachRow(rows, []any{&m.ID, &m.AggregateType, &m.AggregateID, &m.Type, &m.Version, &m.CreatedAt}, func() error {
		m.Deleted = m.CreatedAt.Before(kept[c.Namespace.Topic(m.AggregateType)])
		report.Missing = append(report.Missing, m)
		return nil
	})
	if err != nil {
		return fmt.Errorf("read missing rows: %w", err)
	}
	slices.SortFunc(report.Missing, func(a, b Missing) int { return strings.Compare(a.ID, b.ID) })
	return nil
}

// lowestID returns the lowest UUIDv7 with the given timestamp, as used for partition bounds.
func lowestID(at time.Time) (id [16]byte) {
	ms := at.UnixMilli()
	for i := range 6 {
		id[i] = byte(ms >> (40 - 8*i))
	}
	return id
}
