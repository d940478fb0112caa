package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/recovery/audit"
	"github.com/ebbline/ebb/store/inbox"
	"github.com/ebbline/ebb/store/sagastore"
)

// A copy of Ebb's database may have streamed a copy of the service's, so a source's topic can have events that the real
// service never wrote. Their records look like any other. If the operator doubts the copy's results, a new event is
// therefore held unless the real outbox has its row.

// Reasons why such an event is held.
const (
	reasonNoRow = "the service's outbox does not have it, so a copy of the service wrote it, " +
		"unless the row was pruned, updated or lost in a restore"
	reasonNoTable     = "a copy of the service may have written it, and the source keeps no rows that could rule that out"
	reasonUnreachable = "a copy of the service may have written it, and the service's outbox could not be read to rule that out"
)

// holdForeignEvents holds the events that a doubted copy may have published for another service than the real one. It must
// precede their ingestion. No reach applies, because the copy need not have read what it published.
func (r *Recovery) holdForeignEvents(ctx context.Context, out *Report) error {
	if out.foreignChoice() != DoubtForeign && out.doubtedAt.IsZero() {
		return nil
	}
	list, err := r.sourceTopics(ctx)
	if err != nil {
		return err
	}
	for _, t := range list {
		if err := r.holdForeignEventsOf(ctx, out, t); err != nil {
			return fmt.Errorf("hold the events of a copy in topic %s: %w", t.name, err)
		}
	}
	return nil
}

func (r *Recovery) holdForeignEventsOf(ctx context.Context, out *Report, t sourceTopic) error {
	suspects, err := r.findSuspects(ctx, out, t)
	if err != nil {
		return err
	}
	if len(suspects) == 0 {
		return nil
	}
	reason := reasonNoTable
	if t.source.HasStream() && !t.source.Outbox.RowsDeleted() {
		reason = reasonNoRow
		unconfirmed, err := r.withoutRows(ctx, t, suspects)
		if err != nil { // failing would keep the other sources stopped too
			r.cfg.Logger.WarnContext(ctx, "holding all new events because the outbox cannot be read", "source", t.source.Aggregate, "error", err)
			reason = reasonUnreachable
			unconfirmed = suspects
		}
		suspects = unconfirmed
	}
	for chunk := range slices.Chunk(suspects, batch) {
		records := make([]*kgo.Record, len(chunk))
		for i, s := range chunk {
			records[i] = s.record
		}
		events, err := r.mappingOf(t).Records(ctx, records)
		if err != nil {
			return err
		}
		if err := r.cfg.Store.HoldDoubted(ctx, t.state.ID, events, reason); err != nil {
			return err
		}
	}
	return nil
}

// suspect is a record that a copy may have published.
type suspect struct {
	record *kgo.Record
	row    rowKey
}

// rowKey is what a record has in common with the row from which it was made.
type rowKey struct {
	audit.Identity
	eventType string
	// digest is set only for an integer ID, which the sequences of the service and its copy both issue.
	digest string
}

func rowKeyOf(e audit.Event) rowKey {
	key := rowKey{Identity: e.Identity, eventType: e.Type}
	if _, err := strconv.ParseInt(e.ID, 10, 64); err == nil {
		key.digest = string(e.Digest)
	}
	return key
}

// findSuspects returns the records that none of this database's consumers has read, and that a copy may have published.
// It omits those that their header holds anyway.
func (r *Recovery) findSuspects(ctx context.Context, out *Report, t sourceTopic) (suspects []suspect, err error) {
	mapping := r.mappingOf(t)
	err = r.read(ctx, t.name, t.latestOffset, func(records []*kgo.Record) error {
		for _, rec := range records {
			e, err := audit.EventOf(ctx, mapping, rec)
			if errors.Is(err, inbox.ErrNoEvent) {
				continue
			}
			if err != nil {
				return err
			}
			if out.mayBeForeign(rec, e.Identity) && !hasHoldReason(rec) {
				suspects = append(suspects, suspect{record: rec, row: rowKeyOf(e)})
			}
		}
		return nil
	})
	return suspects, err
}

// latestOffset returns the first offset of a partition that none of the readers has stored.
func (t sourceTopic) latestOffset(partition int32) (latest int64) {
	for _, d := range t.readers {
		latest = max(latest, resumeOffset(d.stored[topics.TopicPartition{Topic: t.name, Partition: partition}], t.state, partition))
	}
	return latest
}

// mayBeForeign reports whether a doubted copy may have published an unread record. If the doubt is that of an earlier recovery,
// the later records are production's, and so is an event with a result that was not doubted.
func (r *Report) mayBeForeign(rec *kgo.Record, e audit.Identity) bool {
	if r.foreignChoice() == DoubtForeign {
		return true
	}
	isOfEvent := func(step sagastore.LostStep) bool { return r.lost.byID[step.Event].key == e.AggregateID }
	return rec.Timestamp.Before(r.doubtedAt.Add(sagastore.MaxSkew)) && !slices.ContainsFunc(r.lost.steps[e.Event], isOfEvent)
}

// withoutRows returns the suspects whose rows are not in the source's table. It returns an error if that table may be a
// copy's, which would confirm the copy's own events.
func (r *Recovery) withoutRows(ctx context.Context, t sourceTopic, suspects []suspect) ([]suspect, error) {
	dsn, err := t.source.Outbox.DSN(r.cfg.DSN)
	if err != nil {
		return nil, err
	}
	conn, err := pgsession.Connect(ctx, dsn, "ebb-recover")
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	stream, err := cdc.Check(ctx, r.cfg.Pool, conn, cdc.SourceStream(t.source.Spec, r.cfg.Slot), nil)
	if err != nil {
		return nil, err
	}
	if stream.MayBeCopy() {
		return nil, errors.New(stream.CopyReason())
	}
	if _, err := conn.Exec(ctx, "SET statement_timeout = 0"); err != nil {
		return nil, err
	}
	missing := map[rowKey]bool{}
	for _, s := range suspects {
		missing[s.row] = true
	}
	mapping := r.mappingOf(t)
	err = relay.ReadRecords(ctx, conn, r.cfg.Namespace, t.source.Spec, relay.Query{}, func(row *kgo.Record, _ []pgtype.Text) error {
		e, err := audit.EventOf(ctx, mapping, row)
		if errors.Is(err, inbox.ErrNoEvent) {
			return nil
		}
		if err != nil {
			return err
		}
		delete(missing, rowKeyOf(e))
		return nil
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(suspects), func(s suspect) bool { return !missing[s.row] }), nil
}
