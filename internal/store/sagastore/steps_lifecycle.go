package sagastore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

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

// setLaterNames sets Rules.LaterNames in the versions of each renamed destination.
func setLaterNames(byName map[string][]*Version) {
	for name, versions := range byName {
		for _, former := range versions[len(versions)-1].FormerNames {
			for _, v := range byName[former] {
				v.Rules.LaterNames = append(v.Rules.LaterNames, name)
			}
		}
	}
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

const (
	// A call with an error and no body stands for a response that could not be stored or restored.
	earlierResponseSQL = `SELECT status, response_body, response_body IS NULL AND error <> '' FROM ebb.calls
WHERE saga_id = $1 AND destination = $2 AND direction = 'do' AND settled ORDER BY epoch DESC LIMIT 1`
)

// isPartial reports whether the unit has loaded only a part of an aggregate's sagas.
func (u *unitOfWork) isPartial(k Key) bool { return u.loadedFrom[k] != wholeHistory }

// loadRestIfNeeded loads the rest of an aggregate if any saga of its history may decide what becomes of a cancel,
// or of a step that depends on a given-up call.
func (u *unitOfWork) loadRestIfNeeded(ctx context.Context, k Key) error {
	if !u.isPartial(k) {
		return nil
	}
	agg := u.aggs[k].agg
	isNeeded := agg.HasUndecidedCancel() || agg.LacksCall() && u.store.catalog.spansEvents(k.Type)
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

// addEarlierResponses adds the responses that do step t reads from earlier events.
func (u *unitOfWork) addEarlierResponses(ctx context.Context, k Key, s *saga.Saga, t *saga.Step, to *requestInput) error {
	names := s.EarlierDependencies(t)
	if len(names) == 0 || len(u.store.catalog.sourceSet().Get(k.Type).CreatedBy) == 0 {
		return nil
	}
	if err := u.loadEarlierSuccesses(ctx, k, s, names); err != nil {
		return err
	}
	for _, name := range names {
		from, success, err := u.aggs[k].agg.EarlierSuccess(s, name)
		if err != nil {
			to.responses[name] = Response{Missing: err.Error()}
			continue
		}
		if from == nil {
			continue
		}
		response, err := readResponse(ctx, u.tx, from, success)
		if err != nil {
			return err
		}
		response.Body = to.decrypt(u.store.steps, response.Body, from.ID)
		to.responses[name] = response
	}
	return nil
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

// readResponse returns the response to a successful do step, with the body in its stored form.
func readResponse(ctx context.Context, db eventReader, s *saga.Saga, t *saga.Step) (Response, error) {
	var r Response
	var lost bool
	err := db.QueryRow(ctx, earlierResponseSQL, [16]byte(s.ID), t.Dest).Scan(&r.Status, &r.Body, &lost)
	missing := Response{Missing: "its response to " + s.EventType + " was erased or is not stored"}
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return missing, nil
	case err != nil:
		return Response{}, fmt.Errorf("read response of %s: %w", t.Dest, err)
	case lost:
		return missing, nil
	}
	return r, nil
}

// Responses returns the responses that a step's expressions can read, by destination. They are those that
// finished the do steps of its saga, and those from earlier events that it depends on.
func (s *Steps) Responses(ctx context.Context, c Claimed) (map[string]Response, error) {
	b := &pgx.Batch{}
	in := &requestInput{responses: map[string]Response{}}
	s.queueResponses(b, uuidsOf([]saga.ID{c.Saga}), map[saga.ID]*requestInput{c.Saga: in})
	if err := s.pool.SendBatch(ctx, b).Close(); err != nil {
		return nil, fmt.Errorf("load responses: %w", err)
	}
	if !s.registry.SpansEvents(c.Aggregate.Type) {
		return in.responses, in.err
	}
	if err := s.readEarlierResponses(ctx, c, in); err != nil {
		return nil, fmt.Errorf("load responses: %w", err)
	}
	return in.responses, in.err
}

// readEarlierResponses is like addEarlierResponses, in a transaction of its own.
func (s *Steps) readEarlierResponses(ctx context.Context, c Claimed, to *requestInput) error {
	return s.readSnapshot(ctx, []loadScope{scopeForSaga(c.Aggregate, c.Saga)}, func(u *unitOfWork) error {
		l := u.aggs[c.Aggregate]
		if l.err != nil {
			return l.err
		}
		t := step(l.agg, c.Saga, c.Dest, saga.Do)
		if t == nil {
			return saga.ErrNoStep
		}
		return u.addEarlierResponses(ctx, c.Aggregate, l.agg.Find(c.Saga), t, to)
	})
}
