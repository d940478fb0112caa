package sagastore

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// The rule once says nothing about a row itself. Its payload and its place among the aggregate's sagas therefore decide
// whether it is a repeat; see saga.Aggregate.DoubtOnce. This file loads them.

var errCancelOfLaterAttempt = doubtfulCancel("unique_by is once, but the aggregate was created again after its earlier cancel; " +
	"dismiss this cancel if it is a repeat, or retry it to cancel the events in between")

// onceRowsSQL selects what saga.Aggregate.DoubtOnce needs for an event of the type $3.
var onceRowsSQL = `WITH chosen AS (SELECT id FROM ebb.sagas WHERE aggregate_type = $1 AND aggregate_id = $2
	AND (kind IN ('create', 'extra_create') OR event_type = $3 AND NOT ` + RepeatSQL + `)) ` + selectChosenSQL

// loadOnceRows returns the aggregate of e, with its creates and the sagas of e's type.
func (u *unitOfWork) loadOnceRows(ctx context.Context, e *Event) (*saga.Aggregate, error) {
	if u.isPartial(e.Aggregate) {
		if err := u.loadMore(ctx, e.Aggregate, onceRowsSQL, e.Type); err != nil {
			return nil, err
		}
	}
	l := u.aggs[e.Aggregate]
	return l.agg, l.err
}

// compareOnce compares an event whose rule is once with the stored events of its type.
func (u *unitOfWork) compareOnce(ctx context.Context, e *Event, hash []byte) (comparison, error) {
	agg, err := u.loadOnceRows(ctx, e)
	if err != nil {
		return comparison{}, err
	}
	known, err := u.loadPayloads(ctx, originalsOfType(agg, e.Type))
	if err != nil {
		return comparison{}, err
	}
	known[e.ID] = payloadOf(e)
	kind := u.store.catalog.kindOf(e)
	doubt := agg.DoubtOnce(saga.Event{ID: e.ID, Type: e.Type, Kind: kind, Version: e.Version}, known.compare)
	if doubt == nil || kind != saga.Create {
		return comparison{hash: hash, repeats: doubt == nil, doubt: doubt}, nil
	}

	// A cancel can be read before the create that it follows, and then seems to have nothing new to cancel.
	var mayBeCanceled bool
	err = u.tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM ebb.cancels
	WHERE aggregate_type = $1 AND aggregate_id = $2 AND version >= $3 AND repeats)`,
		e.Aggregate.Type, e.Aggregate.ID, e.Version).Scan(&mayBeCanceled)
	if err != nil {
		return comparison{}, fmt.Errorf("find repeated cancels: %w", err)
	}
	if mayBeCanceled {
		doubt = fmt.Errorf("a later cancel was taken for a repeat, but may be meant for this create; %w", doubt)
	}
	return comparison{hash: hash, doubt: doubt}, nil
}

func originalsOfType(agg *saga.Aggregate, eventType string) []*saga.Saga {
	return slices.DeleteFunc(slices.Clone(agg.Sagas), func(s *saga.Saga) bool { return s.EventType != eventType || s.Kind == saga.Repeat })
}

// doubtRepeatsAfter compares the rows again that have overtaken a new create. Its ingestion has loaded all later sagas.
func (u *unitOfWork) doubtRepeatsAfter(create *Event) {
	source := u.store.catalog.sourceSet().Get(create.Aggregate.Type)
	isOnce := func(eventType string) bool {
		return source.UniqueBy[eventType].Once && EventKindOf(source.Spec, eventType) == saga.Change
	}
	u.aggs[create.Aggregate].agg.DoubtRepeatsAfter(u.env, create.ID, isOnce)
}

// doubtRepeatsOfUndone compares the repeats of a create again, if this transaction has begun to undo it. A rejection, a
// timeout and a cancel each load the whole aggregate.
func (u *unitOfWork) doubtRepeatsOfUndone(ctx context.Context, k Key) error {
	l := u.aggs[k]
	for _, s := range l.agg.Sagas {
		repeats := l.agg.RepeatsLeftBy(s)
		if len(repeats) == 0 {
			continue
		}
		was, _ := l.snapshot(s.ID)
		wasUndone := was.head.State.BeingCompensated() || was.head.State == saga.Compensated
		if wasUndone || !u.store.catalog.sourceSet().Get(k.Type).UniqueBy[s.EventType].Once {
			continue
		}
		known, err := u.loadPayloads(ctx, append(originalsOfType(l.agg, s.EventType), repeats...))
		if err != nil {
			return err
		}
		l.agg.DoubtRepeatsLeftBy(u.env, s, known.compare)
	}
	return nil
}

// payload is what is known of an event's payload. It is zero if that was erased.
type payload struct {
	digest, body []byte
	undecoded    bool
}

func payloadOf(e *Event) payload {
	return payload{digest: e.digest(), body: e.Body, undecoded: e.Body == nil}
}

// payloads holds the payloads of events by their IDs.
type payloads map[saga.ID]payload

// compare implements saga.ComparePayloads.
func (p payloads) compare(storedID, rowID saga.ID) saga.Likeness {
	stored := p[storedID]
	row := p[rowID]
	sameBytes := stored.digest != nil && bytes.Equal(stored.digest, row.digest)
	sameBody, _ := sameJSON(stored.body, row.body) // false if either is missing
	switch {
	case sameBytes, sameBody:
		return saga.SamePayload
	case stored.undecoded:
		return saga.UndecodedPayload
	}
	return saga.OtherPayload
}

// loadPayloads returns the payloads of the sagas' events, including those that this transaction has yet to store.
func (u *unitOfWork) loadPayloads(ctx context.Context, sagas []*saga.Saga) (payloads, error) {
	found := payloads{}
	var ids []saga.ID
	for _, s := range sagas {
		ids = append(ids, s.ID)
		if pending, ok := u.identities[s.ID]; ok {
			found[s.ID] = payloadOf(pending.event)
		}
	}
	var id saga.ID
	var p payload
	var isEncrypted bool
	// ForEachRow returns the error
	rows, _ := u.tx.Query(ctx, `SELECT id, digest, body, encrypted, body IS NULL AND payload IS NOT NULL
FROM ebb.events WHERE id = ANY ($1::uuid[])`, uuidsOf(ids))
	_, err := pgx.ForEachRow(rows, []any{(*[16]byte)(&id), &p.digest, &p.body, &isEncrypted, &p.undecoded}, func() error {
		p.body, _ = u.store.keys.decryptEvent(p.body, isEncrypted, id) // without its key, a body counts as another
		found[id] = p
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the payloads of earlier events: %w", err)
	}
	return found, nil
}
