package testkit

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
)

// OrderSourceFile is the source of most tests. It reads TopicOrder, so it needs no table or slot.
const OrderSourceFile = `aggregate: order
topic: ` + TopicOrder + `
fields: { version: aggregateVersion, traceparent: traceparent }
created_by: OrderCreated
canceled_by: OrderCanceled
cancel_reason: $.reason
amount: $.totalAmount
currency: $.currency
customer: $.customerId
`

// orderRules takes every row for an event of its own. OrderSourceFile lacks it, so that a test can append other rules.
const orderRules = "unique_by: { OrderCreated: id, OrderCanceled: id, OrderStatusUpdated: id }\n"

// OrderSource is a Migration that registers OrderSourceFile before all events, without a journal
// entry. It must follow sagastore.Migrate.
func OrderSource(ctx context.Context, dsn string) error {
	spec, err := sources.Parse("order.yaml", []byte(OrderSourceFile+orderRules))
	if err != nil {
		return err
	}
	conn, err := pgx.Connect(ctx, dsn)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SET LOCAL ebb.restoring = on"); err != nil {
			return err
		}
		return sources.Insert(ctx, tx, names.Default, &sources.Version{Spec: spec, Number: 1, AppliedAt: time.Unix(0, 0)})
	})
}
