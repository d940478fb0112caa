package sagastore

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/saga"
)

// JoinAll is like RetryAll but adds steps to sagas whose plans lack them, and starts sagas for
// events stored by Learn. It also restarts unsent notices. Errors from saga.Aggregate.Replay are
// reported in the results.
func (o *Operator) JoinAll(ctx context.Context, steps []SelectedStep, limit int, by Action, beforeCommit BeforeCommitFunc) error {
	return o.releaseAll(ctx, "replay", steps, limit, by, beforeCommit, func(u *unitOfWork, a *saga.Aggregate, p SelectedStep) error {
		ev := saga.Event{ID: p.Saga}
		if found := a.Find(p.Saga); found != nil {
			ev.Type = found.EventType
			ev.Kind = found.Kind
		} else if err := u.loadStoredEvent(ctx, Key{a.Type, a.Key}, &ev); err != nil {
			return err
		}
		files := latestFiles{u.store.catalog}
		f := files.Latest(p.Dest, ev.Type)
		if f == nil {
			return fmt.Errorf("%w: %s does not subscribe to %s", ErrUnknownVersion, p.Dest, ev.Type)
		}
		var err error
		ev.OutcomesUntil, err = u.storedOutcomesUntil(ctx, a, ev.ID)
		if err != nil {
			return err
		}
		ev.FollowsCanceledCreate, err = u.followsCanceledCreate(ctx, a, ev)
		if err != nil {
			return err
		}
		return a.Replay(u.env, ev, f, files)
	})
}

// canceledCreateSQL finds a create below version $3 that precedes the event $4. No index has the events of an aggregate, so
// it reads the source's creates backward from that event.
const canceledCreateSQL = `SELECT (
	SELECT id FROM ebb.events
	WHERE aggregate_type = $1 AND aggregate_id = $2 AND aggregate_version < $3 AND is_create
		AND created_at <= (SELECT created_at FROM ebb.events WHERE id = $4)
	ORDER BY created_at DESC LIMIT 1
) IS NOT NULL`

// followsCanceledCreate returns the FollowsCanceledCreate of an event. It queries only for a create that would otherwise park.
func (u *unitOfWork) followsCanceledCreate(ctx context.Context, a *saga.Aggregate, ev saga.Event) (follows bool, err error) {
	if ev.Kind != saga.Create || !a.HasUnmatchedCancel() {
		return false, nil
	}
	if err := u.tx.QueryRow(ctx, canceledCreateSQL, a.Type, a.Key, a.CancelLimit, [16]byte(ev.ID)).Scan(&follows); err != nil {
		return false, fmt.Errorf("find canceled create: %w", err)
	}
	return follows, nil
}

// checkRetryOrder returns saga.ErrReplayOutOfOrder if it is too late for a call of a dead letter's event, which has its
// final version.
func (dl *DeadLetters) checkRetryOrder(ctx context.Context, e *Event) error {
	views, err := dl.views.SagasOf(ctx, e.Aggregate)
	if err != nil {
		return err
	}
	var a saga.Aggregate
	for _, view := range views {
		a.Sagas = append(a.Sagas, view.Saga)
	}
	ev := saga.Event{ID: e.ID, Version: e.Version}
	for _, planned := range dl.catalog.plan(dl.catalog.asRetried(e)) {
		f := fileOf(dl.catalog.find(planned.Dest, planned.SpecVersion))
		if err := a.CheckLateCall(ev, f, latestFiles{dl.catalog}); err != nil {
			return fmt.Errorf("%s: %w; replay the event to any other destinations, make the calls that the order lacks, then dismiss it",
				planned.Dest, err)
		}
	}
	return nil
}

// latestFiles implements saga.Files.
type latestFiles struct{ catalog *catalog }

func (l latestFiles) Latest(dest, eventType string) *saga.File {
	return fileOf(l.catalog.latest(dest, eventType))
}

func (l latestFiles) Successor(dest string) *saga.File { return fileOf(l.catalog.successor(dest)) }

// fileOf returns nil if v is nil.
func fileOf(v *Version) *saga.File {
	if v == nil {
		return nil
	}
	return &saga.File{Planned: saga.Planned{Dest: v.Name, SpecVersion: v.Version, Rules: &v.Rules}, FormerNames: v.FormerNames}
}
