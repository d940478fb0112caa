package sagastore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/schemas"
)

// ErrNoSource indicates that an aggregate type is unknown or has no active source.
var ErrNoSource = errors.New("no such source")

// Sources returns all registered source versions. Like Versions, it is cheap to call often.
func (defs *Definitions) Sources(ctx context.Context) (sources.Set, error) {
	if _, err := defs.Versions(ctx); err != nil {
		return nil, err
	}
	return defs.catalog.sourceSet(), nil
}

// SourceFollower returns the follower that all users of the store share.
func (defs *Definitions) SourceFollower() *sources.Follower { return defs.follower }

func (c *catalog) sourceSet() sources.Set {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.sources
}

// RegisterSource registers a source file for subsequent events. It is idempotent.
func (defs *Definitions) RegisterSource(ctx context.Context, spec *sources.Spec) (Change, error) {
	return defs.registerSource(ctx, spec.Aggregate, spec)
}

// RemoveSource removes a source. Its stored events and sagas remain.
func (defs *Definitions) RemoveSource(ctx context.Context, aggregate string) (Change, error) {
	return defs.registerSource(ctx, aggregate, nil)
}

// registerSource stores the next version of a source, which is a removal if spec is nil.
func (defs *Definitions) registerSource(ctx context.Context, aggregate string, spec *sources.Spec) (Change, error) {
	change := Change{Name: aggregate, Action: Changed}
	err := pgx.BeginFunc(ctx, defs.pool, func(tx pgx.Tx) error {
		next := &sources.Version{Spec: spec}
		if err := tx.QueryRow(ctx, lockConfigSQL, int64(configLock)).Scan(&next.AppliedAt); err != nil {
			return err
		}
		set, err := sources.Load(ctx, tx)
		if err != nil {
			return err
		}
		latest := set.Get(aggregate)
		switch active := latest.Number > 0 && !latest.Removed; {
		case spec == nil && !active:
			return ErrNoSource
		case spec == nil:
			change.Action = Removed
			next.Spec = latest.Spec
			next.Removed = true
		case set.Unchanged(spec):
			change.Action = Unchanged
			change.Version = latest.Number
			return nil
		case !active:
			change.Action = Added
		}
		if change.Action == Added && spec.HasStream() {
			next.PriorRows, err = cdc.PriorRowCount(ctx, tx, aggregate)
			if err != nil {
				return err
			}
		}
		next.Number = latest.Number + 1
		change.Version = next.Number
		if !next.AppliedAt.After(latest.AppliedAt) { // the clock was set back
			next.AppliedAt = latest.AppliedAt.Add(time.Microsecond)
		}
		next.Watermark, err = defs.sourceWatermark(ctx, next.Spec)
		if err != nil {
			return err
		}
		if err := sources.Insert(ctx, tx, defs.cfg.Namespace, next); err != nil {
			return err
		}
		return defs.auditChanges(ctx, tx, "source", change)
	})
	if err != nil {
		return Change{}, fmt.Errorf("register source %s: %w", aggregate, err)
	}
	return change, defs.deadLetters.DeleteExcused(ctx)
}

// sourceWatermark has no fallback to timestamps, because a topic's history must never be mistaken
// for new events.
func (defs *Definitions) sourceWatermark(ctx context.Context, source *sources.Spec) (json.RawMessage, error) {
	if defs.cfg.Watermark == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, watermarkTimeout)
	defer cancel()
	topic := source.Topic(defs.cfg.Namespace)
	w, err := defs.cfg.Watermark(ctx, topic)
	if err != nil {
		return nil, fmt.Errorf("read end offsets of %s: %w", topic, err)
	}
	if w == nil || source.Outcomes == nil {
		return json.Marshal(w)
	}
	topic = defs.cfg.Namespace.Topic(schemas.AggregateSaga)
	w.Outcomes, err = defs.cfg.Watermark(ctx, topic)
	if err != nil {
		return nil, fmt.Errorf("read end offsets of %s: %w", topic, err)
	}
	return json.Marshal(w)
}

// EventKindOf returns the kind of a source's event type.
func EventKindOf(source *sources.Spec, eventType string) saga.EventKind {
	switch {
	case slices.Contains(source.CreatedBy, eventType):
		return saga.Create
	case slices.Contains(source.CanceledBy, eventType):
		return saga.Canceling
	}
	return saga.Change
}

// kind returns the kind of an event under the latest version of its source.
func (c *catalog) kind(aggregate, eventType string) saga.EventKind {
	return EventKindOf(c.sourceSet().Get(aggregate).Spec, eventType)
}
