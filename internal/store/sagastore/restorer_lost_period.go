package sagastore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// LostPeriod is a period that both the saga store and a source's topic have lost. An unknown event
// that was written before it ended may have been sent, so its steps start in doubt.
//
// The period ends at the recovery. The processes' reports hold offsets, which say nothing about a
// row whose record is gone. An operator cannot supply an earlier end, because a wrong time would
// repeat calls.
type LostPeriod struct {
	Source string
	Loss
	// To is the end of the period.
	To time.Time
	// Republished is set once a recovery has sent the source's rows. Any row that is unknown after that
	// was written later, even if it has no time.
	Republished bool
}

// Covers reports whether an unknown row may have been sent in the period. written is the earliest time
// at which the row may have been written, or zero if that is unknown.
func (p LostPeriod) Covers(written time.Time) bool {
	switch {
	case p.To.IsZero():
		return false
	case written.IsZero():
		return !p.Republished
	}
	return !written.After(p.To)
}

// coversEvent is like Covers, for an event that is new to the store.
func (p LostPeriod) coversEvent(e *Event) bool {
	if e.Origin.InDoubt {
		return true
	}
	if !e.Origin.RowTime.IsZero() { // the recovery that published it has found otherwise
		return false
	}
	// The slot or the service may send an old event again.
	times := []time.Time{e.CreatedAt, e.OccurredAt, e.ID.Time()}
	return slices.ContainsFunc(times, func(at time.Time) bool { return !at.IsZero() && p.Covers(at) })
}

// SaveLostPeriod stores a source's lost period as not yet republished. It extends an earlier period whose rows have
// not been republished, and replaces any other.
func (rs *Restorer) SaveLostPeriod(ctx context.Context, period LostPeriod) error {
	_, err := rs.pool.Exec(ctx, `INSERT INTO ebb.lost_periods AS p (source, lost_from, lost_to, lost_until) VALUES ($1, $2, $3, $4)
		ON CONFLICT (source) DO UPDATE SET lost_from = CASE WHEN p.republished THEN $2 ELSE least(p.lost_from, $2) END,
			lost_to = $3, lost_until = $4, republished = false`, period.Source, period.From, period.To, period.Until)
	if err != nil {
		return fmt.Errorf("save lost period of source %s: %w", period.Source, err)
	}
	return nil
}

// MarkRepublished sets [LostPeriod.Republished], if the source has a lost period.
func (rs *Restorer) MarkRepublished(ctx context.Context, source string) error {
	_, err := rs.pool.Exec(ctx, "UPDATE ebb.lost_periods SET republished = true WHERE source = $1", source)
	if err != nil {
		return fmt.Errorf("update lost period of source %s: %w", source, err)
	}
	return nil
}

// LostPeriod returns a source's lost period, which is zero if it has none.
func (rs *Restorer) LostPeriod(ctx context.Context, source string) (LostPeriod, error) {
	periods, err := readLostPeriods(ctx, rs.pool)
	return periods[source], err
}

// lostPeriods holds lost periods by source.
type lostPeriods map[string]LostPeriod

// queue queues the statement that loads all lost periods.
func (l lostPeriods) queue(b *pgx.Batch) {
	b.Queue("SELECT source, lost_from, lost_to, lost_until, republished FROM ebb.lost_periods").Query(func(rows pgx.Rows) error {
		var p LostPeriod
		_, err := pgx.ForEachRow(rows, []any{&p.Source, &p.From, &p.To, &p.Until, &p.Republished}, func() error {
			l[p.Source] = p
			return nil
		})
		return err
	})
}

func readLostPeriods(ctx context.Context, db eventReader) (lostPeriods, error) {
	periods := lostPeriods{}
	b := &pgx.Batch{}
	periods.queue(b)
	if err := db.SendBatch(ctx, b).Close(); err != nil {
		return nil, fmt.Errorf("read lost periods: %w", err)
	}
	return periods, nil
}

// mark records in e the lost period in which it may have been sent, if there is one.
func (l lostPeriods) mark(e *Event) {
	p, found := l[e.Aggregate.Type]
	if found && p.coversEvent(e) {
		e.lost = p.period()
	}
}

func (l Loss) period() saga.LostPeriod {
	return saga.LostPeriod{From: saga.At(l.From), Until: saga.At(l.Until)}
}
