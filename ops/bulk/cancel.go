package bulk

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

const (
	releaseCancelsSQL = `UPDATE ebb.operation_items SET state = 'RELEASED', batch = $2
WHERE operation = $1 AND number IN (SELECT number FROM ebb.operation_items WHERE operation = $1
	AND state = 'PENDING' ORDER BY number LIMIT $3)`

	unsentSQL = `SELECT i.number, coalesce(s.aggregate_id, o.id::text, '') FROM ebb.operation_items i
LEFT JOIN ebb.sagas s ON s.id = i.saga_id LEFT JOIN orders.orders o ON o.created_event = i.saga_id
WHERE i.operation = $1 AND i.state = 'RELEASED' AND i.response = '' ORDER BY i.number`

	sentSQL = `UPDATE ebb.operation_items SET response = 'ACCEPTED', state = CASE WHEN $3 = '' THEN state ELSE 'SKIPPED' END, reason = $3
WHERE operation = $1 AND number = $2 AND state = 'RELEASED' AND response = ''`

	// A cancel's response is the first response to one of its undo calls. An order with nothing to
	// undo has none.
	observeCancelsSQL = `UPDATE ebb.operation_items i SET response = x.response, state = x.state, reason = x.reason
FROM (
	SELECT i.number, CASE WHEN i.response = 'ACCEPTED' THEN coalesce(c.response, i.response) ELSE i.response END AS response,
		CASE WHEN s.state = 'COMPENSATED' OR unread.id IS NOT NULL THEN 'SUCCEEDED' WHEN s.state IS NULL THEN 'SKIPPED'
			WHEN s.pending_decision <> '' OR s.state IN ('FAILING', 'COMPENSATING') AND s.attention <> '' THEN 'FAILED' ELSE 'RELEASED' END AS state,
		CASE WHEN s.state IS NULL AND unread.id IS NULL THEN 'its saga has been deleted'
			WHEN s.state <> 'COMPENSATED' THEN s.attention ELSE '' END AS reason
	FROM ebb.operation_items i
	LEFT JOIN ebb.sagas s ON s.id = i.saga_id
	LEFT JOIN orders.orders unread ON s.id IS NULL AND unread.created_event = i.saga_id AND unread.saga_revision = 0
	LEFT JOIN LATERAL (
		SELECT outcome || CASE WHEN status > 0 THEN ' ' || status ELSE '' END AS response FROM ebb.calls
		WHERE saga_id = i.saga_id AND direction = 'undo' AND outcome <> 'NOT_FOUND' ORDER BY recorded_at LIMIT 1
	) AS c ON true
	WHERE i.operation = $1 AND i.state = 'RELEASED' AND i.response <> ''
) AS x
WHERE i.operation = $1 AND i.number = x.number AND i.state = 'RELEASED' AND (i.response, i.state) IS DISTINCT FROM (x.response, x.state)`
)

// releaseCancels only marks items as released, so that a stop can tell which orders may have been
// canceled. observeCancels sends the cancels.
func (r *Runner) releaseCancels(ctx context.Context, o operation) error {
	return pgx.BeginFunc(ctx, r.cfg.Pool, func(tx pgx.Tx) error {
		done, err := tx.Exec(ctx, releaseCancelsSQL, o.id, o.batch, o.releaseLimit())
		if err != nil {
			return err
		}
		return o.recordRelease(ctx, tx, int(done.RowsAffected()))
	})
}

// observeCancels cancels the orders of released items and records the outcomes.
func (r *Runner) observeCancels(ctx context.Context, o operation) error {
	rows, err := r.cfg.Pool.Query(ctx, unsentSQL, o.id)
	if err != nil {
		return err
	}
	type unsent struct {
		Number int
		Order  string
	}
	list, err := pgx.CollectRows(rows, pgx.RowToStructByPos[unsent])
	if err != nil {
		return err
	}
	for _, i := range list {
		rejection, err := r.cfg.Cancel(ctx, i.Order, o.by)
		if err != nil {
			return fmt.Errorf("cancel order %s: %w", i.Order, err)
		}
		if err := failpoint.Hit("bulk.cancel.sent"); err != nil {
			return err
		}
		if _, err := r.cfg.Pool.Exec(ctx, sentSQL, o.id, i.Number, rejection); err != nil {
			return err
		}
	}
	_, err = r.cfg.Pool.Exec(ctx, observeCancelsSQL, o.id)
	return err
}

// addUnreadOrders adds the selected orders that have no saga yet to p.orders.
func (p *planner) addUnreadOrders(ctx context.Context, steps []sagastore.SelectedStep) error {
	var unread [][16]byte
	for _, t := range steps {
		if _, ok := p.orders[t.Saga]; !ok {
			unread = append(unread, t.Saga)
		}
	}
	rows, err := p.pool.Query(ctx, "SELECT created_event, id::text FROM orders.orders WHERE created_event = ANY ($1::uuid[])", unread)
	if err != nil {
		return err
	}
	var event [16]byte
	key := sagastore.Key{Type: schemas.AggregateOrder}
	_, err = pgx.ForEachRow(rows, []any{&event, &key.ID}, func() error { p.orders[event] = key; return nil })
	return err
}

// cancelChanges maps each status in which the order service accepts a cancel to whether the cancel
// changes the order.
var cancelChanges = map[string]bool{"PENDING": true, "CONFIRMED": true, "CANCELING": false, "CANCELED": false}

// simulateCancels returns what canceling the orders would undo. It skips those that the order
// service would not cancel.
func (p *planner) simulateCancels(ctx context.Context, steps []sagastore.SelectedStep) ([]sagastore.Released, error) {
	ids := make([]string, len(steps))
	for i, t := range steps {
		ids[i] = p.orders[t.Saga].ID
	}
	rows, err := p.pool.Query(ctx, `SELECT coalesce(o.status::text, '') FROM unnest($1::text[]) WITH ORDINALITY AS x (id, n)
LEFT JOIN orders.orders o ON o.id = CASE WHEN x.id ~ '^[0-9]{1,18}$' THEN x.id::bigint END AND o.deleted_at IS NULL ORDER BY x.n`, ids)
	if err != nil {
		return nil, err
	}
	statuses, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, err
	}
	var sagas []saga.ID
	for i, t := range steps {
		changed, accepted := cancelChanges[statuses[i]]
		switch {
		case statuses[i] == "":
			p.count(PlannedSteps{Effect: Skip, Reason: "order not found in the order service"}, 1)
		case !accepted:
			p.count(PlannedSteps{Effect: Skip, Reason: "the order is " + statuses[i]}, 1)
		case !changed:
			p.count(PlannedSteps{Effect: AlreadyDone}, 1)
		default:
			sagas = append(sagas, t.Saga)
			continue
		}
		p.skipped[t] = true
	}
	return p.store.PreviewCancel(ctx, sagas)
}
