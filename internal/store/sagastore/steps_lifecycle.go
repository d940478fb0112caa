package sagastore

import (
	"context"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

func (c *catalog) spansEvents(source string) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.spanning[source] || c.sources.Get(source).CancelsNameAttempts()
}

// spanningSources returns the sources whose destinations make SpansEvents true.
func spanningSources(byName map[string][]*Version) map[string]bool {
	out := map[string]bool{}
	for _, versions := range byName {
		for _, v := range versions {
			mayMissEvent := func(name string) bool { return !alwaysReceived(byName[name], v) }
			if v.Rules.Pivot || slices.ContainsFunc(v.Rules.After, mayMissEvent) {
				out[v.Aggregate] = true
			}
		}
	}
	return out
}

// alwaysReceived reports whether a destination has received all event types of v since v was registered.
func alwaysReceived(versions []*Version, v *Version) bool {
	first := max(0, slices.Index(versions, activeAt(versions, v.AppliedAt)))
	lacksType := func(d *Version) bool {
		return slices.ContainsFunc(v.EventTypes, func(eventType string) bool { return !slices.Contains(d.EventTypes, eventType) })
	}
	return len(versions) > 0 && !slices.ContainsFunc(versions[first:], lacksType)
}

// allNames returns a destination's name, followed by those that it had before.
func (c *catalog) allNames(name string) []string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	names := []string{name}
	if versions := c.versions[name]; len(versions) > 0 {
		names = append(names, versions[len(versions)-1].FormerNames...)
	}
	return names
}

var (
	selectChosenSQL = `SELECT ` + loadedColumns + `
FROM chosen c JOIN ebb.sagas s ON s.id = c.id JOIN ebb.steps t ON t.saga_id = s.id`

	wholeHistorySQL = `WITH chosen AS (SELECT id FROM ebb.sagas WHERE aggregate_type = $1 AND aggregate_id = $2) ` + selectChosenSQL

	// earlierSuccessesSQL selects what saga.Aggregate.EarlierSuccess needs for the saga with version $3 and the
	// destinations $4. The creates that are not completed are always loaded. Package saga orders the events of one
	// version, so the query takes all of them.
	earlierSuccessesSQL = `WITH chosen AS MATERIALIZED (
	SELECT id FROM ebb.sagas WHERE aggregate_type = $1 AND aggregate_id = $2 AND kind = 'create' AND state = 'COMPLETED'
	UNION
	SELECT latest.saga_id FROM unnest($4::text[]) AS d (name) CROSS JOIN LATERAL (
		SELECT saga_id FROM ebb.steps t
		WHERE queue_id = $2 AND destination = d.name AND queue_type = $1 AND queue_type <> '' AND state = 'SUCCEEDED'
			AND queue_version < $3 AND NOT EXISTS (SELECT FROM ebb.steps u
				WHERE (u.saga_id, u.destination, u.direction, u.seq, u.state) = (t.saga_id, t.destination, 'undo', t.seq, 'SUCCEEDED'))
		ORDER BY queue_version DESC FETCH FIRST ROW WITH TIES
	) AS latest
	UNION
	SELECT id FROM ebb.sagas WHERE aggregate_type = $1 AND aggregate_id = $2 AND aggregate_version = $3
) ` + selectChosenSQL
)

// isPartial reports whether the unit has loaded only a part of an aggregate's sagas.
func (u *unitOfWork) isPartial(k Key) bool { return u.loadedFrom[k] != wholeHistory }

// loadRestIfNeeded loads the rest of an aggregate if any saga of its history may decide what becomes of a cancel,
// of an undo, or of a step that depends on a given-up call.
func (u *unitOfWork) loadRestIfNeeded(ctx context.Context, k Key) error {
	if !u.isPartial(k) {
		return nil
	}
	agg := u.aggs[k].agg
	isNeeded := agg.HasUndecidedCancel() || agg.MayRepayTwice() || agg.LacksCall() && u.store.catalog.spansEvents(k.Type)
	if !isNeeded {
		return nil
	}
	u.loadedFrom[k] = wholeHistory
	return u.loadMore(ctx, k, wholeHistorySQL)
}

// loadMore adds the sagas that a query selects to an aggregate. The first two parameters are its key.
func (u *unitOfWork) loadMore(ctx context.Context, k Key, sql string, args ...any) error {
	l := &load{sagas: map[saga.ID]loadedRow{}}
	rows, _ := u.tx.Query(ctx, sql, append([]any{k.Type, k.ID}, args...)...) // collect returns the error
	defer rows.Close()
	if err := l.collect(rows); err != nil {
		return fmt.Errorf("load earlier sagas of %s: %w", k, err)
	}
	u.attach(slices.DeleteFunc(l.rows, func(r loadedRow) bool { return u.aggs[k].agg.Find(r.saga.ID) != nil }))
	return u.loadRestIfNeeded(ctx, k)
}

func (u *unitOfWork) loadEarlierSuccesses(ctx context.Context, k Key, s *saga.Saga, names []string) error {
	if !u.isPartial(k) {
		return nil
	}
	var all []string
	for _, name := range names {
		all = append(all, u.store.catalog.allNames(name)...)
	}
	if err := u.loadMore(ctx, k, earlierSuccessesSQL, s.Version, all); err != nil {
		return err
	}
	return u.aggs[k].err
}
