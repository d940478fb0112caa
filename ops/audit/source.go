package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/sources"
)

// Skipped is a stream that was not compared. Its rows may or may not be in Kafka.
type Skipped struct {
	Source string `json:"source,omitempty"` // empty for Ebb's own outbox
	Reason string `json:"reason"`
	// Failed reports whether the comparison was attempted and failed, rather than being impossible
	// with this source or environment.
	Failed bool `json:"failed"`
}

// incomparable is the reason a source cannot be compared.
type incomparable string

func (e incomparable) Error() string { return string(e) }

// addSource adds the comparison of a source, or the reason it is missing, to the report.
func (c Config) addSource(ctx context.Context, spec *sources.Spec, report *Report) {
	if err := c.compareSource(ctx, spec, report); err != nil {
		_, expected := errors.AsType[incomparable](err)
		report.Skipped = append(report.Skipped, Skipped{Source: spec.Aggregate, Reason: err.Error(), Failed: !expected})
	}
}

func (c Config) compareSource(ctx context.Context, spec *sources.Spec, report *Report) error {
	if spec.Outbox == nil {
		return incomparable("it is an external topic, so Ebb has no table to compare it with")
	}
	if spec.Outbox.RowsDeleted() {
		return incomparable("its rows are deleted when they are written")
	}
	dsn, err := spec.Outbox.DSN(c.DSN)
	if err != nil {
		return incomparable(err.Error())
	}
	conn, err := pgsession.Connect(ctx, dsn, "ebb-audit")
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	o, err := cdc.ReadOutbox(ctx, c.Pool, conn, spec, c.Slot)
	if err != nil {
		return err
	}
	rows, err := c.ReadRows(ctx, conn, o.Layout, report.From)
	if err != nil {
		return err
	}
	rows = slices.DeleteFunc(rows, func(r Row) bool { return r.Prior || r.Skipped })
	var end string
	if err := conn.QueryRow(ctx, "SELECT pg_current_wal_insert_lsn()::text").Scan(&end); err != nil {
		return fmt.Errorf("read WAL position: %w", err)
	}
	found, err := c.findRows(ctx, o.Layout, rows, report.From)
	// The slot of a quiet database may confirm rarely, so wait only if a row could be in flight.
	// Nothing is in flight while the source requires a recovery.
	if err == nil && len(found.Missing) > 0 && o.Err() == nil {
		err = c.confirmed(ctx, conn, spec.Stream(c.Slot).Slot, end)
		if _, noSlot := errors.AsType[*NoSlotError](err); err == nil || noSlot {
			found, err = c.findRows(ctx, o.Layout, rows, report.From)
		}
	}
	if err != nil {
		return err
	}
	if o.Start.IsZero() && len(found.Missing) > 0 {
		return incomparable(fmt.Sprintf("%d rows have no record, but it is unknown which rows predate the source; "+
			"run %s to decide on them", len(found.Missing), suggest.RecoverSince(spec.Aggregate, report.From).Code()))
	}
	report.Rows += len(rows)
	report.Records += found.Records
	report.Copies += found.Copies
	report.Missing = append(report.Missing, found.Missing...)
	return nil
}

// findRows looks for the rows, which are in commit order, in their source's topic.
func (c Config) findRows(ctx context.Context, l cdc.Layout, rows []Row, from time.Time) (out Report, err error) {
	margin := slack
	if l.Zoneless() {
		margin = cdc.MaxZoneOffset
	}
	from = from.Add(-margin)
	if slices.ContainsFunc(rows, func(r Row) bool { return r.Time.IsZero() }) {
		from = time.Time{}
	}
	published := map[Identity]time.Time{}
	err = c.ReadTopic(ctx, l, from, func(e Event, r *kgo.Record) {
		out.Records++
		if published[e.Identity].IsZero() {
			published[e.Identity] = r.Timestamp
		} else {
			out.Copies++
		}
	})
	if err != nil {
		return out, err
	}
	client, err := c.client()
	if err != nil {
		return out, err
	}
	defer client.Close()
	kept, err := retainedSince(ctx, kadm.NewClient(client), []string{l.Spec.Topic(c.Namespace)})
	var previous time.Time // record time of the latest row that was found
	for _, r := range rows {
		if at, ok := published[r.Identity]; ok {
			previous = at
			continue
		}
		earliest := previous
		if !r.Time.IsZero() {
			earliest = r.Time
		}
		out.Missing = append(out.Missing, Missing{
			Source: l.Spec.Aggregate, Table: l.Spec.Outbox.Table, ID: r.ID, AggregateType: l.Spec.Aggregate, AggregateID: r.AggregateID,
			Type: r.Type, Version: r.Version, CreatedAt: r.Time, Deleted: earliest.Before(kept[l.Spec.Topic(c.Namespace)]),
		})
	}
	return out, err
}
