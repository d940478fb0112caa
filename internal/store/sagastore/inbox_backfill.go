package sagastore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/saga"
)

// MissingEvents returns those of the events that are not stored and had no destination when they were created. The
// others are left to their consumers. It omits events from before the retention horizon or an erasure of their
// aggregate, those that are held or were dismissed, and those for which [Inbox.MayPredateSource] is true.
func (in *Inbox) MissingEvents(ctx context.Context, events []*Event) ([]*Event, error) {
	if err := in.definitions.refresh(ctx); err != nil {
		return nil, err
	}
	events = slices.DeleteFunc(slices.Clone(events), func(e *Event) bool { return len(in.catalog.plan(e)) > 0 })
	if len(events) == 0 {
		return nil, nil
	}
	ids := make([]pgtype.UUID, len(events))
	needs := make([]loadScope, len(events))
	for i, e := range events {
		needs[i] = loadScope{key: e.Aggregate}
		ids[i] = pgtype.UUID{Bytes: e.ID, Valid: true}
	}
	known := map[saga.ID]bool{}
	var since time.Time
	rows, _ := in.pool.Query(ctx, `SELECT r.horizon, e.id FROM ebb.retention r LEFT JOIN ebb.events e ON e.id = ANY ($1::uuid[])`, ids)
	var id pgtype.UUID
	if _, err := pgx.ForEachRow(rows, []any{&since, &id}, func() error { known[id.Bytes] = true; return nil }); err != nil {
		return nil, fmt.Errorf("find events: %w", err)
	}
	b := &pgx.Batch{}
	prior := priorRows{}
	prior.queue(b, events)
	holds := knownHolds{}
	holds.queue(b, needs)
	if err := in.pool.SendBatch(ctx, b).Close(); err != nil {
		return nil, fmt.Errorf("find held events and rows that predate the source: %w", err)
	}
	events = slices.DeleteFunc(events, holds.withholds)
	erased, err := in.erasedUntil(ctx, events)
	return slices.DeleteFunc(events, func(e *Event) bool {
		return known[e.ID] || prior.has(e) || e.CreatedAt.Before(erased[e.Aggregate]) || e.CreatedAt.Before(since)
	}), err
}

// StoreEvents stores events without starting sagas. Only JoinAll triggers calls for them. It omits,
// with a warning, unversioned events that cannot be ordered among those already stored.
func (in *Inbox) StoreEvents(ctx context.Context, events []*Event) error {
	if len(events) == 0 {
		return nil
	}
	if err := in.keys.CheckKey(ctx); err != nil {
		return err
	}
	var needs []loadScope
	for _, e := range events {
		if e.Unversioned {
			needs = append(needs, scopeForSaga(e.Aggregate, e.ID))
		}
	}
	return in.transact(ctx, "backfill", needs, func(u *unitOfWork) error {
		lines := timelines{}
		b := &pgx.Batch{}
		lines.queue(b, events)
		if err := u.tx.SendBatch(ctx, b).Close(); err != nil {
			return err
		}
		for _, i := range mergeByTime(events) {
			at := saga.At(events[i].CreatedAt)
			e, ordered := lines.place(events[i], at)
			if !ordered {
				in.log.WarnContext(ctx, "skipped an unversioned event that is older than its aggregate's events in another partition",
					"event", e.ID, "partition", e.Origin.Partition, "offset", e.Origin.Offset)
				continue
			}
			lines.add(e, at)
			u.saveEvent(e, at, u.identify(in.catalog.asRetried(e)).hash) // it is compared once a replay starts its saga
		}
		return nil
	})
}

// loadStoredEvent completes ev, an event of aggregate k that StoreEvents has stored. It returns
// ErrNoSaga if the event is unknown or its saga may have been purged.
func (u *unitOfWork) loadStoredEvent(ctx context.Context, k Key, ev *saga.Event) error {
	var at time.Time
	var body []byte
	var isEncrypted bool
	err := u.tx.QueryRow(ctx, "SELECT type, aggregate_version, created_at, body, encrypted FROM ebb.events WHERE id = $1",
		[16]byte(ev.ID)).Scan(&ev.Type, &ev.Version, &at, &body, &isEncrypted)
	if errors.Is(err, pgx.ErrNoRows) {
		return ErrNoSaga
	}
	if err != nil {
		return err
	}
	body, err = u.store.keys.decryptEvent(body, isEncrypted, ev.ID)
	if err != nil {
		return err
	}
	ev.Kind = u.store.catalog.kind(k.Type, ev.Type)
	compared, err := u.compareNew(ctx, &Event{ID: ev.ID, Aggregate: k, Type: ev.Type, Version: ev.Version, Body: body})
	if err != nil {
		return err
	}
	compared.apply(ev)
	purged, err := u.ignoreIfPurged(ctx, saga.At(at))
	if err != nil {
		return errors.Join(ErrNoSaga, err)
	}
	if purged {
		return ErrNoSaga
	}
	return nil
}
