package sagastore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// CompensatedChangeSQL is the condition that a row of ebb.sagas is a later event which has been compensated, and not
// only because the service's cancel covers it. It matches the indexes on such sagas.
const CompensatedChangeSQL = `state = 'COMPENSATED' AND kind <> 'create'
	AND (cause <> '' OR timed_out OR kind = 'change' AND cancel_limit <= aggregate_version)`

// Conditions on a saga s that meets CompensatedChangeSQL.
const (
	wasRejectedSQL         = `(s.cause <> '' OR s.timed_out)`
	wasUndoneByOperatorSQL = `NOT (` + wasRejectedSQL + ` OR s.failed_with_create OR s.canceled_by_operator OR s.cancel_limit <> 0)`

	hasReplacementSQL = `EXISTS (SELECT FROM ebb.sagas c
	WHERE (c.aggregate_type, c.aggregate_id, c.event_type, c.state) = (s.aggregate_type, s.aggregate_id, s.event_type, 'COMPLETED')
		AND c.kind <> 'repeat' AND (c.aggregate_version, c.id) > (s.aggregate_version, s.id) OFFSET 0)`

	// createStandsSQL is null if the aggregate has no create.
	createStandsSQL = `(SELECT bool_or(c.state IN ('RUNNING', 'COMPLETED') AND c.aggregate_version <= s.aggregate_version) FROM ebb.sagas c
	WHERE (c.aggregate_type, c.aggregate_id, c.kind) = (s.aggregate_type, s.aggregate_id, 'create'))`

	standsWithoutCreateSQL = `CASE WHEN ` + wasUndoneByOperatorSQL + ` THEN EXISTS (SELECT FROM ebb.sagas c
		WHERE (c.aggregate_type, c.aggregate_id, c.kind) = (s.aggregate_type, s.aggregate_id, 'change')
			AND c.state IN ('RUNNING', 'COMPLETED') OFFSET 0)
	ELSE ` + wasRejectedSQL + ` AND (` + hasCreatesSQL + ` OR EXISTS (SELECT FROM ebb.sagas c
		WHERE (c.aggregate_type, c.aggregate_id, c.state) = (s.aggregate_type, s.aggregate_id, 'COMPLETED') AND c.kind <> 'repeat' OFFSET 0))
	END`

	hasCreatesSQL = `(SELECT creates FROM ebb.sources WHERE aggregate = s.aggregate_type ORDER BY version DESC LIMIT 1) IS TRUE`
)

// UndoneChangeSQL is the condition that the saga s gives its aggregate the status "Change undone", as
// [saga.Aggregate.Status] defines it. The query must select from s alone.
const UndoneChangeSQL = `(` + CompensatedChangeSQL + `
	AND (` + wasUndoneByOperatorSQL + ` OR NOT ` + hasReplacementSQL + `)
	AND coalesce(` + createStandsSQL + `, ` + standsWithoutCreateSQL + `))`

// SagaOrderSQL sorts the rows of ebb.sagas that belong to one aggregate like saga.Aggregate.Sagas.
const SagaOrderSQL = "aggregate_version, kind NOT IN ('create', 'extra_create'), kind = 'cancel', id"

// UnfinishedSQL is saga.Saga.Unfinished for a row of ebb.sagas.
const UnfinishedSQL = "(state IN ('RUNNING', 'FAILING', 'COMPENSATING') OR attention <> '' OR reopened)"

// SagasOf returns an aggregate's sagas, ordered by version.
func (vs *Views) SagasOf(ctx context.Context, k Key) ([]SagaView, error) {
	return vs.views(ctx, "WHERE aggregate_type = $1 AND aggregate_id = $2 ORDER BY "+SagaOrderSQL, k.Type, k.ID)
}

// SagaOf returns one saga, or ErrNoSaga.
func (vs *Views) SagaOf(ctx context.Context, id saga.ID) (SagaView, error) {
	list, err := vs.SagasByID(ctx, []saga.ID{id})
	switch {
	case err != nil:
		return SagaView{}, err
	case len(list) == 0:
		return SagaView{}, fmt.Errorf("%w: %s", ErrNoSaga, id)
	}
	return list[0], nil
}

// SagasByID returns the sagas that exist, in the order of ids. It reads them together, and reads no events, requests or
// responses.
func (vs *Views) SagasByID(ctx context.Context, ids []saga.ID) ([]SagaView, error) {
	return vs.views(ctx, "JOIN unnest($1::uuid[]) WITH ORDINALITY AS page (id, n) USING (id) ORDER BY n", uuidsOf(ids))
}

// viewScopesSQL selects the columns of scanViewScope.
const viewScopesSQL = `SELECT id, aggregate_type, aggregate_id, ` + UnfinishedSQL + ` OR lacks_call
	OR EXISTS (SELECT FROM ebb.steps t WHERE t.saga_id = sagas.id AND t.effect_remains OFFSET 0)
FROM ebb.sagas `

// views returns the sagas that a clause selects from ebb.sagas, in its order.
func (vs *Views) views(ctx context.Context, clause string, args ...any) ([]SagaView, error) {
	rows, _ := vs.pool.Query(ctx, viewScopesSQL+clause, args...) // CollectRows returns the error
	scopes, err := pgx.CollectRows(rows, scanViewScope)
	if err != nil {
		return nil, fmt.Errorf("select sagas: %w", err)
	}
	if len(scopes) == 0 {
		return nil, nil
	}
	var views []SagaView
	err = vs.readSnapshot(ctx, scopes, func(u *unitOfWork) (err error) {
		views, err = u.loadViews(ctx, scopes)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read sagas: %w", err)
	}
	return views, nil
}

// scanViewScope returns what the view of a saga requires. Only one that is unfinished, lacks a call or has left an
// effect requires its whole history, because operator actions are tried on it.
func scanViewScope(row pgx.CollectableRow) (loadScope, error) {
	scope := loadScope{from: noHistory}
	var hasActions bool
	err := row.Scan((*[16]byte)(&scope.saga), &scope.key.Type, &scope.key.ID, &hasActions)
	if hasActions {
		scope.from = wholeHistory
	}
	return scope, err
}

// loadViews returns a view of each scope's saga, all as of one moment. It omits those that have been deleted.
func (u *unitOfWork) loadViews(ctx context.Context, scopes []loadScope) ([]SagaView, error) {
	secret, err := u.store.keys.loadKeySecret(ctx, u.tx)
	if err != nil {
		return nil, err
	}
	loaded := u.views()
	ids := make([]saga.ID, len(scopes))
	for i, scope := range scopes {
		ids[i] = scope.saga
	}
	rows, _ := u.tx.Query(ctx, storedFactsSQL, uuidsOf(ids)) // CollectRows returns the error
	facts, err := pgx.CollectRows(rows, pgx.RowToStructByName[storedFacts])
	if err != nil {
		return nil, err
	}
	for _, f := range facts {
		if err := f.addTo(loaded[f.SagaID], secret); err != nil {
			return nil, err
		}
	}

	var views []SagaView
	for _, id := range ids {
		if v := loaded[id]; v != nil {
			views = append(views, *v)
		}
	}
	return views, nil
}

// views returns a view of each saga of a snapshot.
func (u *unitOfWork) views() map[saga.ID]*SagaView {
	views := map[saga.ID]*SagaView{}
	for _, l := range u.aggs {
		fillMissingRules(l.agg)
		for _, v := range ViewsOf(l.agg, u.detachedEnv()) {
			views[v.ID] = &v
		}
	}
	return views
}

// fillMissingRules gives empty rules to the steps whose destination version is not registered. Transitions refuse such
// an aggregate, but an operator must still be able to see it.
func fillMissingRules(a *saga.Aggregate) {
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			if t.Rules == nil {
				t.Rules = &saga.Rules{}
			}
		}
	}
}

const storedFactsSQL = `SELECT s.*, t.destination, t.direction, t.updated_at AS step_updated_at,
	(SELECT count(*) FROM ebb.requests r
		WHERE r.saga_id = t.saga_id AND r.destination = t.destination AND r.direction = t.direction) AS requests,
	CASE t.conflict WHEN 'open' THEN ` + reportedSQL + ` ELSE '' END AS reported
FROM (
	SELECT id AS saga_id, created_at, updated_at, ` + UndoneChangeSQL + ` AS undone_change FROM ebb.sagas s WHERE id = ANY ($1::uuid[])
) AS s JOIN ebb.steps t USING (saga_id)`

// storedFacts is what the store knows about a step and its saga, and the state machine does not.
type storedFacts struct {
	SagaID                 [16]byte
	CreatedAt, UpdatedAt   time.Time
	UndoneChange           bool
	Destination, Direction string
	StepUpdatedAt          time.Time
	Requests               int
	Reported               string
}

func (f storedFacts) addTo(v *SagaView, secret saga.KeySecret) error {
	dir, err := saga.ParseDirection(f.Direction)
	if err != nil {
		return err
	}
	v.CreatedAt = f.CreatedAt
	v.UpdatedAt = f.UpdatedAt
	v.UndoneChange = f.UndoneChange
	t := v.FindStep(f.Destination, dir)
	t.Key = secret.Key(v.ID, t.Dest, dir, f.Requests)
	t.UpdatedAt = f.StepUpdatedAt
	t.Reported = reportedOutcome(f.Reported)
	return nil
}

// Snapshot returns the sagas' aggregates and their transition environment, for dry runs of
// transitions. Nothing is stored. Sagas that are unknown or use an unregistered destination version
// are omitted.
func (vs *Views) Snapshot(ctx context.Context, sagas []saga.ID) (map[saga.ID]*saga.Aggregate, saga.Env, error) {
	u, owners, err := vs.loadSnapshot(ctx, sagas)
	if err != nil {
		return nil, saga.Env{}, fmt.Errorf("read aggregates: %w", err)
	}
	out := map[saga.ID]*saga.Aggregate{}
	for id, key := range owners {
		if l := u.aggs[key]; l.err == nil && l.agg.Find(id) != nil {
			out[id] = l.agg
		}
	}
	return out, u.env, nil
}

// AggregatesOf returns the aggregate of each saga. Unknown sagas are omitted.
func (vs *Views) AggregatesOf(ctx context.Context, ids []saga.ID) (map[saga.ID]Key, error) {
	out := map[saga.ID]Key{}
	if len(ids) == 0 {
		return out, nil
	}
	rows, _ := vs.pool.Query(ctx, "SELECT id, aggregate_type, aggregate_id FROM ebb.events WHERE id = ANY ($1::uuid[])", uuidsOf(ids))
	var v saga.ID
	var k Key
	_, err := pgx.ForEachRow(rows, []any{(*[16]byte)(&v), &k.Type, &k.ID}, func() error {
		out[v] = k
		return nil
	})
	return out, err
}
