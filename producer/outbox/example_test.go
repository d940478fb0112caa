package outbox_test

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/test/testkit"
)

var events = outbox.Table{Schema: "shop", Name: "outbox"} // events.DDL() creates it

// placeOrder stores an order and its event, or neither.
func placeOrder(ctx context.Context, pool *pgxpool.Pool, id, total string) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "INSERT INTO shop.orders VALUES ($1, $2)", id, total); err != nil {
			return err
		}
		_, err := events.Write(ctx, tx, outbox.Event{
			AggregateType: "shop", AggregateID: id, Type: "OrderPlaced", Version: 1, SchemaVersion: 1,
			Payload: fmt.Appendf(nil, `{"orderId":%q,"total":%s}`, id, total),
		})
		return err
	})
}

// This example commits an order and its event in one transaction.
func Example() {
	ctx := context.Background()
	pool, cleanup := testkit.TempPool(ctx) // in your service, use pgxpool.New
	defer cleanup()

	for _, migration := range []string{events.DDL(), "CREATE TABLE shop.orders (id text PRIMARY KEY, total numeric)"} {
		if _, err := pool.Exec(ctx, migration); err != nil {
			panic(err)
		}
	}

	if err := placeOrder(ctx, pool, "A-1", "12.50"); err != nil {
		panic(err)
	}

	// Debezium or Ebb's relay publishes this row to the topic outbox.event.shop.
	var eventType string
	var payload []byte
	if err := pool.QueryRow(ctx, "SELECT type, payload FROM shop.outbox").Scan(&eventType, &payload); err != nil {
		panic(err)
	}
	fmt.Printf("%s %s\n", eventType, payload)
	// Output: OrderPlaced {"orderId":"A-1","total":12.50}
}
