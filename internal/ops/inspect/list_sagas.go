package inspect

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// maxSorted is the number of sleeping sagas up to which ListSagas reads and sorts all open ones. Beyond that, it walks the
// events by time.
const maxSorted = 2000

// ListSagas returns up to limit matching sagas with their wait reasons, latest event first. With a period, the latest
// aggregate is first, and its events follow each other. after is the last saga of the previous page, or zero. It may
// return sagastore.ErrNoSaga or an error of Filter.Compile.
func ListSagas(ctx context.Context, cfg StatusConfig, f Filter, after saga.ID, limit int) ([]sagastore.SagaView, error) {
	p, err := f.Compile(ctx, cfg, Resolve)
	if err != nil {
		return nil, err
	}
	paged := after != saga.ID{}
	if paged {
		if _, err := cfg.Store.Views.SagaOf(ctx, after); err != nil {
			return nil, err
		}
	}
	asleep, err := cfg.Store.Views.CountAsleep(ctx, maxSorted+1)
	if err != nil {
		return nil, err
	}
	p.manyAsleep = asleep > maxSorted
	sql := p.latestSagasQuery(paged)
	if p.hasPeriod() {
		sql = p.sagasOfPeriodQuery(paged)
	}
	ids, err := queryFiltered(ctx, cfg.Pool, p, sql, pgx.NamedArgs{"after": after.String(), "limit": limit}, pgx.RowTo[saga.ID])
	if err != nil {
		return nil, fmt.Errorf("list sagas: %w", err)
	}
	return explained(ctx, cfg, ids)
}

// afterEventSQL is the time and the ID of the last event on the previous page.
const afterEventSQL = "(SELECT created_at FROM ebb.events WHERE id = @after::uuid), @after::uuid"

// listedSagas is like Sagas, but omits the repeats unless the filter names one.
func (p Predicate) listedSagas() string {
	return p.Sagas() + when(p.Target.Saga == saga.ID{}, "NOT "+sagastore.RepeatSQL)
}

// latestSagasQuery returns the query of ListSagas for a filter without a period.
func (p Predicate) latestSagasQuery(paged bool) string {
	return "SELECT e.id FROM ebb.events e JOIN ebb.sagas o USING (id) WHERE true" + p.listedSagas() +
		when(paged, "(e.created_at, e.id) < ("+afterEventSQL+")") +
		" ORDER BY " + sortKey("e.created_at", p.sparse()) + " DESC, e.id DESC LIMIT @limit"
}

// sagasOfPeriodQuery returns the query of ListSagas for a filter with a period. It sorts by the aggregate's first
// event s, because a walk of all events by time would have to pass those that followed the period.
func (p Predicate) sagasOfPeriodQuery(paged bool) string {
	created := p.inPeriod("s.at")
	p.Since = time.Time{}
	p.Until = time.Time{}
	afterCreated := func(column string) string {
		return "(SELECT (SELECT " + column + " FROM " + createdEventSQL("a") + ") FROM ebb.sagas a WHERE a.id = @after::uuid)"
	}
	after := afterCreated("f.created_at") + ", " + afterCreated("f.id")
	return "SELECT e.id FROM (" + allSagas.query() + ") AS s JOIN ebb.sagas o ON " + sameAggregate +
		" JOIN ebb.events e ON e.id = o.id WHERE " + allSagas.isFirst() + created + p.listedSagas() +
		when(paged, "(s.at, s.id, e.created_at, e.id) < ("+after+", "+afterEventSQL+")") +
		" ORDER BY " + sortKey("s.at", p.sparse()) + " DESC, s.id DESC, e.created_at DESC, e.id DESC LIMIT @limit"
}

// explained returns sagas with their wait reasons.
func explained(ctx context.Context, cfg StatusConfig, ids []saga.ID) ([]sagastore.SagaView, error) {
	sagas, err := cfg.Store.Views.SagasByID(ctx, ids)
	if err != nil {
		return nil, err
	}
	return sagas, Explain(ctx, cfg.Pool, cfg.Store, sagas)
}
