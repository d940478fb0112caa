package sagastore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
)

// PostgreSQL streams an old row as an insert if an update moves it to another partition, or if its table is
// reloaded. Consumers look for such rows, because Debezium could not.
//
// A row that is found becomes a dead letter rather than being skipped. It may be new after all: once the
// sequences have restarted, the first event of order 1 has the ID and the key of an old row.

// Reasons why a row from before its source becomes a dead letter.
var (
	errPriorRow = withCode(DeadLetterDoubtfulEvent, priorRowReason+"dismiss it if the old row was inserted again, "+
		"as by a partition move or a table restore, or retry it to send it as a new event"+priorRowRemedy)
	errPriorCancel = doubtfulCancel(priorRowReason + "dismiss it if the old row was inserted again, " +
		"as by a partition move or a table restore, or retry it to cancel the aggregate" + priorRowRemedy)
)

const (
	priorRowReason = "the outbox had a row with this ID before the source was added; "
	priorRowRemedy = "; if the ID sequence was restarted, advance it past the old IDs"
)

// OutboxRow is what a record shows of the row from which it was made.
type OutboxRow struct {
	// ID and Key are the values of the columns that hold those fields.
	ID, Key []byte
	// MayBeBinary is set if the column of the ID may have the type bytea.
	MayBeBinary bool
	// WrittenAt and PublishedAt are those of [cdc.Candidate].
	WrittenAt, PublishedAt time.Time
}

// candidates returns the row once for each key that it may have.
func (r OutboxRow) candidates(source string) []cdc.Candidate {
	text := cdc.Candidate{Source: source, Key: cdc.RowKey(r.ID, r.Key), WrittenAt: r.WrittenAt, PublishedAt: r.PublishedAt}
	if !r.MayBeBinary {
		return []cdc.Candidate{text}
	}
	binary := text
	binary.Key = cdc.RowKey(fmt.Appendf(nil, `\x%x`, r.ID), r.Key) // the text of a bytea is hexadecimal
	return []cdc.Candidate{text, binary}
}

// hasPriorRows reports whether a source has rows from before it. Ingestion spares the others the lookup.
func (c *catalog) hasPriorRows(source string) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Contains(c.withPriorRows, source)
}

// priorRows holds the positions of the records whose rows may predate their source.
type priorRows map[Position]bool

// queue queues the statement that looks up the rows of events. It leaves out the records to which a recovery has
// added a row time or a hold reason, because that has looked them up already, or was asked for a backfill.
func (p priorRows) queue(b *pgx.Batch, events []*Event) {
	var candidates []cdc.Candidate
	var positions []Position
	for _, e := range events {
		if e.Row == nil || !e.Origin.RowTime.IsZero() || e.Origin.HoldReason != "" {
			continue
		}
		for _, row := range e.Row.candidates(e.Aggregate.Type) {
			candidates = append(candidates, row)
			positions = append(positions, e.Origin.Position)
		}
	}
	cdc.QueuePriorCheck(b, candidates, func(i int) { p[positions[i]] = true })
}

// has reports whether the row of an event may predate its source.
func (p priorRows) has(e *Event) bool { return p[e.Origin.Position] }

// MayPredateSource reports whether the outbox row of an event may predate its source.
func (in *Inbox) MayPredateSource(ctx context.Context, e *Event) (bool, error) {
	var b pgx.Batch
	rows := priorRows{}
	rows.queue(&b, []*Event{e})
	if b.Len() == 0 {
		return false, nil
	}
	if err := in.pool.SendBatch(ctx, &b).Close(); err != nil {
		return false, fmt.Errorf("find rows that predate the source: %w", err)
	}
	return rows.has(e), nil
}
