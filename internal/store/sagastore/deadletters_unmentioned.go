package sagastore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/saga"
)

// An event is unmentioned if the files in effect for its record gave it no destination, did not make it a cancel and
// did not list it under ignore. That is how a renamed event looks, so it becomes a dead letter.
//
// Such a dead letter does not block its aggregate. A later cancel leaves a marker that stops the
// event when it is retried, and a step parks if its destination has received a later event.
//
// The events are not delivered as soon as a file mentions them, because a new destination would get
// history that nobody asked for. Only counting them would leave nothing to retry, and a recovery
// could not tell which rows had been dropped.

// MaxUnmentioned is the number of a source's open dead letters with the code [DeadLetterUnmentioned] at which its
// reader pauses. Further events wait in Kafka. Each process may exceed the limit by one poll.
//
// The limit keeps a shared table from filling the database. It needs no other state, because the
// group's offset marks the remaining events. If Kafka deletes those unread, that is a gap like any
// other.
const MaxUnmentioned = 10_000

// openUnmentionedSQL is the condition of the index dead_letters_unmentioned.
const openUnmentionedSQL = "code = '" + string(DeadLetterUnmentioned) + "' AND resolution = ''"

// rejectUnmentioned stores a dead letter for each unmentioned event of a poll, and returns their number. It omits the
// events that a recovery has held, because their records may be in the wrong order. See admitHeld.
func (u *unitOfWork) rejectUnmentioned(p Poll) (rejected int) {
	for _, rec := range p.Records {
		topicID := p.Reader.TopicIDs[rec.Topic]
		held := rec.Event != nil && rec.Event.Origin.HoldReason != ""
		if held || rec.Label == nil || !u.store.definitions.IsUnmentioned(p.Source.Aggregate, rec.Label, topicID) {
			continue
		}
		letter := rec.Reject("no file delivers or ignores " + rec.Label.Describe(p.Source.Spec))
		letter.Code = DeadLetterUnmentioned
		letter.source = p.Source.Aggregate
		letter.name = rec.Label.EventName
		u.rows.deadLetter(rec.Position, topicID, letter)
		rejected++
	}
	return rejected
}

// Unmentioned counts the open dead letters of a source's unmentioned events with one name.
type Unmentioned struct {
	Source string
	EventName
	Events int64
	// Since is when the first of them was stored.
	Since time.Time
}

// CountUnmentioned returns the counts of all sources, earliest first.
func (dl *DeadLetters) CountUnmentioned(ctx context.Context) ([]Unmentioned, error) {
	// CollectRows returns the error
	rows, _ := dl.pool.Query(ctx, `SELECT source, aggregate_value AS aggregate, event_type AS type,
			count(*) AS events, min(created_at) AS since
		FROM ebb.dead_letters WHERE `+openUnmentionedSQL+` GROUP BY 1, 2, 3 ORDER BY min(id)`)
	counts, err := pgx.CollectRows(rows, pgx.RowToStructByName[Unmentioned])
	if err != nil {
		return nil, fmt.Errorf("count unmentioned events: %w", err)
	}
	return counts, nil
}

// AtUnmentionedLimit reports whether a source has reached [MaxUnmentioned].
func (dl *DeadLetters) AtUnmentionedLimit(ctx context.Context, source string) (reached bool, err error) {
	err = dl.pool.QueryRow(ctx, "SELECT count(*) >= $2 FROM ebb.dead_letters WHERE source = $1 AND "+openUnmentionedSQL,
		source, MaxUnmentioned).Scan(&reached)
	if err != nil {
		return false, fmt.Errorf("count unmentioned events: %w", err)
	}
	return reached, nil
}

// DeleteExcused deletes the open dead letters of the unmentioned events that the latest files excuse. Closing them would
// keep copies of data that is none of Ebb's business. The deletion is not journaled, because it follows from the files.
func (dl *DeadLetters) DeleteExcused(ctx context.Context) error {
	if _, err := dl.definitions.Versions(ctx); err != nil {
		return err
	}
	counts, err := dl.CountUnmentioned(ctx)
	if err != nil {
		return err
	}
	for _, c := range counts {
		if !dl.definitions.Excuses(c.Source, c.EventName) {
			continue
		}
		_, err := dl.pool.Exec(ctx, "DELETE FROM ebb.dead_letters WHERE (source, aggregate_value, event_type) = ($1, $2, $3) AND "+
			openUnmentionedSQL, c.Source, c.Aggregate, c.Type)
		if err != nil {
			return fmt.Errorf("delete the dead letters of ignored events: %w", err)
		}
	}
	return nil
}

// holdOrAdmit prepares the retry of an event that is unmentioned or has a hold reason. No consumer may have
// admitted it, so it may have to be held, and the result is then false.
//
// If the database has been restored since the event was written, its steps start in doubt: an operator may have
// retried it in the lost period, and a restore cannot rebuild such a saga from the files in effect for the record.
func (u *unitOfWork) holdOrAdmit(ctx context.Context, e *Event, holds knownHolds) (admitted bool, err error) {
	switch {
	case holds.withholds(e):
		return false, nil
	case holds.mustHold(e):
		return false, u.holdRecord(ctx, &Record{Event: e}, holds)
	case !e.lost.IsZero():
		return true, nil
	}
	var from, until pgtype.Timestamptz
	err = u.tx.QueryRow(ctx, `SELECT min(lost_from), max(lost_until) FROM ebb.database_identities
		WHERE lost_from IS NOT NULL AND finished_at >= $1`, u.createdAt(e).Time()).Scan(&from, &until)
	if err != nil {
		return false, fmt.Errorf("find restores: %w", err)
	}
	e.lost = saga.LostPeriod{From: saga.At(from.Time), Until: saga.At(until.Time)}
	return true, nil
}

// joinPlan adds the destinations of a plan to an event's saga, which a replay to only one of them may have started.
func (u *unitOfWork) joinPlan(ctx context.Context, e *Event, plan []saga.Planned) error {
	agg := u.aggs[e.Aggregate].agg
	outcomesUntil, err := u.outcomesUntil(ctx, agg, e)
	if err != nil {
		return err
	}
	ev := saga.Event{ID: e.ID, OutcomesUntil: outcomesUntil}
	for _, d := range plan {
		formerNames := u.store.catalog.find(d.Dest, d.SpecVersion).FormerNames
		if !slices.ContainsFunc(formerNames, func(name string) bool { return step(agg, e.ID, name, saga.Do) != nil }) {
			_ = agg.Join(u.env, ev, d) // each error is a reason why the step is not needed
		}
	}
	return nil
}
