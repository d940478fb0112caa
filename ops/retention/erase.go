package retention

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Erasure is the outcome of a customer erasure for one order.
type Erasure struct {
	Order int64 `json:"order"`
	// SkipReason explains why the order cannot be erased yet. It is empty otherwise.
	SkipReason string `json:"kept,omitempty"`
	// Last is when the order's last event was published.
	Last time.Time `json:"last"`
}

// ErrReasonMentionsCustomer is returned if the reason mentions the customer, because the reason is
// retained.
var ErrReasonMentionsCustomer = errors.New("the reason is stored permanently and must not contain the customer ID")

// An order can be erased once it is in a terminal state and Ebb has read all of its events and
// finished their calls. An unread event from the past hour is considered in flight.
var ordersSQL = fmt.Sprintf(`SELECT o.id, CASE
	WHEN o.attention IS NOT NULL THEN 'requires operator action: ' || o.attention
	WHEN o.status NOT IN ('DELIVERED', 'CANCELED', 'REJECTED') THEN 'status is ' || o.status || '; deliver or cancel it first'
	WHEN s.open THEN 'has unfinished steps; see ebb saga show ' || o.id
	WHEN EXISTS (SELECT FROM orders.outbox e WHERE e.id >= %s AND e.aggregateid = o.id::text
		AND EXISTS (SELECT FROM ebb.destinations d WHERE d.aggregate = 'order' AND e.type = ANY (d.event_types) AND d.applied_at <= e.created_at)
		AND NOT EXISTS (SELECT FROM ebb.events WHERE id = e.id)) THEN 'has unprocessed events; retry in a minute'
	ELSE '' END, greatest(o.updated_at, s.last)
FROM orders.orders o CROSS JOIN LATERAL (
	SELECT coalesce(bool_or(state IN ('RUNNING', 'FAILING', 'COMPENSATING') OR attention <> ''
		OR reopened), false) AS open, max(updated_at) AS last
	FROM ebb.sagas WHERE aggregate_type = 'order' AND aggregate_id = o.id::text
) AS s
WHERE o.id = ANY ($1) ORDER BY o.id`, sagastore.MinIDSQL("statement_timestamp() - interval '1 hour'"))

// PlanErasure returns a customer's orders, marking those that cannot be erased yet.
func PlanErasure(ctx context.Context, pool *pgxpool.Pool, customer string) ([]Erasure, error) {
	rows, err := pool.Query(ctx, "SELECT id FROM orders.orders WHERE customer_id = $1", customer)
	if err != nil {
		return nil, fmt.Errorf("read customer orders: %w", err)
	}
	ids, err := pgx.CollectRows(rows, pgx.RowTo[int64])
	if err != nil {
		return nil, fmt.Errorf("read customer orders: %w", err)
	}
	return refreshOrders(ctx, pool, ids)
}

func refreshOrders(ctx context.Context, db interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}, ids []int64,
) ([]Erasure, error) {
	rows, err := db.Query(ctx, ordersSQL, ids)
	if err != nil {
		return nil, fmt.Errorf("read orders: %w", err)
	}
	list, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Erasure])
	if err != nil {
		return nil, fmt.Errorf("read orders: %w", err)
	}
	return list, nil
}

// Erase removes a customer's data from all tables, keeping the orders' IDs, amounts and states. It
// is idempotent, so the next call resumes after a crash.
//
// Erase affects only the orders in list, the result of PlanErasure, and updates list in place.
// Orders that cannot be erased yet keep their customer and are returned with the reason.
func Erase(ctx context.Context, pool *pgxpool.Pool, customer string, list []Erasure, by sagastore.Action) ([]Erasure, error) {
	switch {
	case by.Who == "" || by.Reason == "":
		return nil, sagastore.ErrNoReason
	case sagastore.Mentions(by.Reason, customer):
		return nil, ErrReasonMentionsCustomer
	}
	if err := eraseMentions(ctx, pool, customer, list); err != nil {
		return nil, err
	}
	for i := range list {
		if list[i].SkipReason != "" {
			continue
		}
		if err := eraseOrder(ctx, pool, &list[i], by); err != nil {
			return nil, fmt.Errorf("erase order %d: %w", list[i].Order, err)
		}
		if err := failpoint.Hit("retention.erased"); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// eraseMentions removes data that is found by customer ID rather than by order. It must run
// first, because an erased order no longer refers to its customer.
func eraseMentions(ctx context.Context, pool *pgxpool.Pool, customer string, list []Erasure) error {
	if err := pool.SendBatch(ctx, mentionErasureBatch(customer, list)).Close(); err != nil {
		return fmt.Errorf("erase customer from audit records: %w", err)
	}
	return nil
}

// CountMentions returns how many rows Erase would change apart from the customer's orders, such as
// dead letters and audit reasons. It changes nothing.
func CountMentions(ctx context.Context, pool *pgxpool.Pool, customer string) (rows int64, err error) {
	tx, err := pool.Begin(ctx)
	if err != nil {
		return 0, err
	}
	b := mentionErasureBatch(customer, nil)
	for _, q := range b.QueuedQueries {
		q.Exec(func(tag pgconn.CommandTag) error {
			rows += tag.RowsAffected()
			return nil
		})
	}
	err = errors.Join(tx.SendBatch(ctx, b).Close(), tx.Rollback(ctx))
	return rows, err
}

// mentionErasureBatch returns the statements of eraseMentions.
func mentionErasureBatch(customer string, list []Erasure) *pgx.Batch {
	var ids []int64
	for _, o := range list {
		if o.SkipReason == "" {
			ids = append(ids, o.Order)
		}
	}
	b := &pgx.Batch{}
	// Keep the key, so that a repeated request is still deduplicated.
	b.Queue("UPDATE orders.request_keys SET response_body = '{}' WHERE order_id = ANY ($1)", ids)
	sagastore.QueueEraseMentions(b, customer)
	return b
}

// eraseOrder erases one order in a transaction, unless it is no longer eligible. Deleting outbox
// rows loses no events, because the change stream reads them from the WAL.
func eraseOrder(ctx context.Context, pool *pgxpool.Pool, o *Erasure, by sagastore.Action) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		id := strconv.FormatInt(o.Order, 10)
		_, err := tx.Exec(ctx,
			"SELECT pg_advisory_xact_lock(lock_key) FROM ebb.sagas WHERE aggregate_type = 'order' AND aggregate_id = $1 LIMIT 1", id)
		if err != nil {
			return err
		}
		var first string
		var created time.Time
		if err := tx.QueryRow(ctx, "SELECT created_event::text, created_at FROM orders.orders WHERE id = $1 FOR UPDATE", o.Order).Scan(&first,
			&created); err != nil {
			return err
		}
		now, err := refreshOrders(ctx, tx, []int64{o.Order})
		if err != nil || len(now) == 0 || now[0].SkipReason != "" {
			if len(now) > 0 {
				*o = now[0]
			}
			return err
		}
		b := orderErasureBatch(now[0], first, created)
		sagastore.QueueErasureAudit(b, id, by)
		return tx.SendBatch(ctx, b).Close()
	})
}

// orderErasureBatch returns the statements that erase an order, given the ID and time of its first
// event.
func orderErasureBatch(o Erasure, first string, created time.Time) *pgx.Batch {
	id, last := strconv.FormatInt(o.Order, 10), o.Last.Add(time.Hour)
	b := &pgx.Batch{}
	b.Queue("DELETE FROM orders.outbox WHERE id >= $1 AND id < "+sagastore.MinIDSQL("$2")+
		" AND aggregatetype = 'order' AND aggregateid = $3", first, last, id)
	b.Queue("UPDATE orders.orders SET customer_id = 'erased' WHERE id = $1", o.Order)
	sagastore.QueueEraseOrder(b, id, first, created, last)
	return b
}

// RestoreErasure repeats the erasure of an order after a database restore, and reports whether the
// order exists. Unlike Erase it ignores the order's restored status, which may be stale. It is
// idempotent. No service may be running.
func RestoreErasure(ctx context.Context, pool *pgxpool.Pool, order int64) (found bool, err error) {
	list, err := refreshOrders(ctx, pool, []int64{order})
	if err != nil || len(list) == 0 {
		return false, err
	}
	var customer, first string
	var created time.Time
	var erased bool
	err = pool.QueryRow(ctx, `SELECT customer_id, created_event::text, created_at,
		EXISTS (SELECT FROM ebb.cancel_markers WHERE aggregate_type = 'order' AND aggregate_id = o.id::text AND version = $2)
		FROM orders.orders o WHERE id = $1`, order, sagastore.ErasedVersion).Scan(&customer, &first, &created, &erased)
	if err != nil || erased {
		return true, err
	}
	if err := eraseMentions(ctx, pool, customer, []Erasure{{Order: order}}); err != nil {
		return true, err
	}
	return true, pool.SendBatch(ctx, orderErasureBatch(list[0], first, created)).Close() // a batch is one transaction
}
