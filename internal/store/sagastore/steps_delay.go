package sagastore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/parse/timetext"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
)

// EventTime returns the time of an event as destination files see it. That is the timestamp of a UUIDv7, which comes from the
// source's clock, or else the stored time.
func EventTime(id saga.ID, stored time.Time) time.Time { return cmp.Or(id.Time(), stored).UTC() }

// DelayedTime returns the time at which a delay ends, for an event with the given JSON body and [EventTime].
// The error never includes the event's data.
func DelayedTime(delay saga.Delay, body []byte, eventTime time.Time) (time.Time, error) {
	if delay.Path == "" {
		return eventTime.Add(delay.Duration), nil
	}
	field, err := sources.ParseField(delay.Path)
	if err != nil {
		return time.Time{}, fmt.Errorf("delay: %w", err)
	}
	doc, err := sources.ParseDocument(body)
	if err != nil {
		return time.Time{}, fmt.Errorf("delay: the event is %w", err)
	}
	text, found := field.Text(doc)
	if !found {
		return time.Time{}, fmt.Errorf("delay: the event has no time at %s", delay.Path)
	}
	at, err := timetext.ParseZoned(text)
	if err != nil {
		return time.Time{}, fmt.Errorf("delay: the value at %s %w", delay.Path, err)
	}
	switch {
	case at.Year() <= 1970:
		return time.Time{}, fmt.Errorf("delay: the time at %s is in 1970 or earlier, so it was probably never set", delay.Path)
	case at.After(eventTime.Add(saga.MaxDelay)):
		return time.Time{}, fmt.Errorf("delay: the time at %s is more than 10 years after the event", delay.Path)
	}
	return at, nil
}

// withNotBefore returns an event's plan with the times of its delayed steps. They are known from the start, because a cancel
// or a recovery may need them before any claim. A time that cannot be computed is left to the step's claim.
func (u *unitOfWork) withNotBefore(plan []saga.Planned, e *Event) []saga.Planned {
	if !slices.ContainsFunc(plan, func(p saga.Planned) bool { return !p.Rules.Delay.IsZero() }) {
		return plan
	}
	plan = slices.Clone(plan)
	for i, p := range plan {
		if p.Rules.Delay.IsZero() || u.mayHaveHadEarlierTime(e, p) {
			continue
		}
		at, err := DelayedTime(p.Rules.Delay, e.Body, EventTime(e.ID, u.eventTime(e)))
		if err != nil {
			continue
		}
		plan[i].NotBefore = saga.At(at)
	}
	return plan
}

// mayHaveHadEarlierTime reports whether a step's time cannot prove that it was not sent in a lost period. A republished event
// without a time of its own counts as new, so its duration starts again, and it is planned with the latest file.
func (u *unitOfWork) mayHaveHadEarlierTime(e *Event, p saga.Planned) bool {
	if e.lost.IsZero() || !EventTime(e.ID, e.OccurredAt).IsZero() {
		return false
	}
	return p.Rules.Delay.Duration != 0 || saga.At(u.store.catalog.find(p.Dest, p.SpecVersion).AppliedAt) >= e.lost.From
}

// repeatsLostCondition reports whether step t is about to fall asleep after a lost period. That shows that it was not skipped in
// that period, but only if its condition comes from the same version.
func (u *unitOfWork) repeatsLostCondition(s *saga.Saga, t *saga.Step) bool {
	return s.LostUntil != 0 && t.NotBefore > u.env.Now
}

// setMissingNotBefore gives a step its time, if it lacks one. It returns why the event has no valid time.
func setMissingNotBefore(a *saga.Aggregate, id saga.ID, t *saga.Step, m *requestInput) error {
	if !t.LacksNotBefore() || m.err != nil {
		return nil
	}
	at, err := DelayedTime(t.Rules.Delay, m.body, EventTime(id, m.at))
	if err != nil {
		return err
	}
	a.SetNotBefore(id, t.Dest, saga.At(at))
	return nil
}

// SendNow ends the delay of a saga's step. See saga.Aggregate.SendNow for the errors.
func (o *Operator) SendNow(ctx context.Context, id saga.ID, dest string, by Action) error {
	return o.operate(ctx, id, "send "+dest+" now", by, func(_ context.Context, u *unitOfWork, a *saga.Aggregate) error {
		return a.SendNow(u.env, id, dest)
	})
}

// delayedOfSQL selects the delay queue of the destination $1.
const delayedOfSQL = " FROM ebb.steps WHERE destination = $1 AND direction = 'do' AND " + delayQueueSQL

// HasDelayEndingWithin reports whether a delayed step of the destination is due, or will be within the given duration.
func (w *Workers) HasDelayEndingWithin(ctx context.Context, destination string, within time.Duration) (bool, error) {
	const sql = "SELECT (min(next_attempt_at) <= statement_timestamp() + $2::interval) IS TRUE" + delayedOfSQL
	var found bool
	if err := w.pool.QueryRow(ctx, sql, destination, within).Scan(&found); err != nil {
		return false, fmt.Errorf("find the first delayed step of %s: %w", destination, err)
	}
	return found, nil
}

// stepsOfOpenSagasSQL selects the steps t of the open sagas s. Its condition matches the index sagas_active.
const stepsOfOpenSagasSQL = `SELECT FROM ebb.sagas s JOIN ebb.steps t ON t.saga_id = s.id
	WHERE (s.state IN ('RUNNING', 'FAILING', 'COMPENSATING') OR s.reopened)`

// HasCallsToMake reports whether Ebb will call a destination again without an operator's action or a new event.
func (vs *Views) HasCallsToMake(ctx context.Context, destination string) (bool, error) {
	const sql = `SELECT EXISTS (` + stepsOfOpenSagasSQL + `
			AND t.destination = $1 AND t.state IN ('WAITING', 'READY', 'CALLING', 'RESOLVING'))`
	var found bool
	if err := vs.pool.QueryRow(ctx, sql, destination).Scan(&found); err != nil {
		return false, fmt.Errorf("find the open steps of %s: %w", destination, err)
	}
	return found, nil
}

// ScheduledUntil returns the time of the destination's last sleeping step, or nil if it has none.
func (vs *Views) ScheduledUntil(ctx context.Context, destination string) (*time.Time, error) {
	const sql = "SELECT max(next_attempt_at)" + delayedOfSQL + " AND next_attempt_at > statement_timestamp()"
	var last *time.Time
	if err := vs.pool.QueryRow(ctx, sql, destination).Scan(&last); err != nil {
		return nil, fmt.Errorf("find the last delayed step of %s: %w", destination, err)
	}
	return last, nil
}
