package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
)

// Retention applies Ebb's retention and erasure to the order tables. It implements
// retention.Sample. Orders are identified by aggregate ID, which may be any text.
type Retention struct{}

// Canceling returns those of the orders whose cancel is in progress.
func (Retention) Canceling(ctx context.Context, tx pgx.Tx, ids []string) ([]string, error) {
	// CollectRows returns the error
	rows, _ := tx.Query(ctx, "SELECT t FROM unnest($1::text[]) AS t JOIN orders.orders ON id = "+orderIDSQL("t")+
		" WHERE status = 'CANCELING'", ids)
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

// OrdersOf returns a customer's orders, including deleted ones.
func (Retention) OrdersOf(ctx context.Context, tx pgx.Tx, customer string) ([]string, error) {
	// CollectRows returns the error
	rows, _ := tx.Query(ctx, "SELECT o.id::text FROM orders.orders o WHERE customer_id = $1 ORDER BY o.id", customer)
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

// An order can be erased once it is in a terminal state and Ebb has read all of its events. An
// unread event from the past hour is considered in flight.
var checkErasureSQL = `SELECT CASE
	WHEN o.attention IS NOT NULL THEN 'requires operator action: ' || o.attention
	WHEN o.status NOT IN ('DELIVERED', 'CANCELED', 'REJECTED') THEN 'status is ' || o.status || '; deliver or cancel it first'
	WHEN EXISTS (SELECT FROM orders.outbox e WHERE e.id >= ` + minIDSQL("statement_timestamp() - interval '1 hour'") + `
		AND e.aggregateid = o.id::text
		AND EXISTS (SELECT FROM ebb.destinations d WHERE d.aggregate = 'order' AND e.type = ANY (d.event_types) AND d.applied_at <= e.created_at)
		AND NOT EXISTS (SELECT FROM ebb.events WHERE id = e.id)) THEN 'has unprocessed events; retry in a minute'
	ELSE '' END, o.updated_at
FROM orders.orders o WHERE o.id = ` + orderIDSQL("$1::text") + ` FOR UPDATE OF o`

// CheckErasure locks an order. It returns why the order cannot be erased yet, or "", and the time
// of its last change, which is zero if the order does not exist.
func (Retention) CheckErasure(ctx context.Context, tx pgx.Tx, id string) (skipReason string, changed time.Time, err error) {
	if err = tx.QueryRow(ctx, checkErasureSQL, id).Scan(&skipReason, &changed); errors.Is(err, pgx.ErrNoRows) {
		err = nil
	}
	return skipReason, changed, err
}

// Request keys are kept, so that a repeated request is still deduplicated. Deleting outbox rows loses
// no events, because the change stream reads them from the WAL.
var eraseSQL = `WITH o AS (SELECT * FROM orders.orders WHERE id = $1::text::bigint
), keys AS (UPDATE orders.request_keys k SET response_body = '{}' FROM o WHERE k.order_id = o.id
), events AS (DELETE FROM orders.outbox WHERE aggregatetype = 'order' AND aggregateid = $1
	AND id >= (SELECT created_event FROM o) AND id < (SELECT ` + minIDSQL("updated_at + interval '1 hour'") + ` FROM o)
) UPDATE orders.orders t SET customer_id = 'erased', lines = NULL, metadata = NULL FROM o WHERE t.id = o.id
RETURNING coalesce(nullif(o.customer_id, 'erased'), '')`

// Erase removes the customer, lines and metadata from an existing order, regardless of its status.
// It returns the customer, or "" if the order was already erased.
func (Retention) Erase(ctx context.Context, tx pgx.Tx, id string) (customer string, err error) {
	err = tx.QueryRow(ctx, eraseSQL, id).Scan(&customer)
	return customer, err
}

// orderIDSQL returns an SQL expression for the order ID that text spells, or NULL.
func orderIDSQL(text string) string {
	return "CASE WHEN " + text + " ~ '^[1-9][0-9]{0,17}$' THEN " + text + "::bigint END"
}

// minIDSQL returns an SQL expression for the lowest UUIDv7 at the given time.
func minIDSQL(at string) string {
	return "(lpad(to_hex((extract(epoch FROM " + at + ") * 1000)::bigint), 12, '0') || repeat('0', 20))::uuid"
}
