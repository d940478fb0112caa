package outbox_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/test/testkit"
)

// Setting the event ID lets a retry detect that an earlier attempt has already committed.
func ExampleTable_Write() {
	ctx := context.Background()
	pool, cleanup := testkit.TempPool(ctx) // in your service, use pgxpool.New
	defer cleanup()

	table := outbox.Table{Schema: "billing", Name: "outbox"}
	if _, err := pool.Exec(ctx, table.DDL()); err != nil {
		panic(err)
	}

	issued := outbox.Event{
		ID:            uuid.Must(uuid.NewV7()),
		AggregateType: "invoice",
		AggregateID:   "INV-7",
		Type:          "InvoiceIssued",
		Payload:       []byte(`{"total":99.90}`),
	}
	for range 2 {
		err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			_, err := table.Write(ctx, tx, issued)
			return err
		})
		switch {
		case errors.Is(err, outbox.ErrDuplicate):
			fmt.Println("already committed")
		case err != nil:
			panic(err)
		default:
			fmt.Println("committed")
		}
	}
	// Output:
	// committed
	// already committed
}

// Write and Insert validate events before any statement runs, and report every problem.
func ExampleInvalidError() {
	table := outbox.Table{Schema: "billing", Name: "outbox"}
	_, _, err := table.Insert(outbox.Event{AggregateType: "invoice", Type: "InvoiceIssued"})
	if invalid, ok := errors.AsType[*outbox.InvalidError](err); ok {
		for _, problem := range invalid.Problems {
			fmt.Printf("event %d: %s\n", invalid.Index, problem)
		}
	}
	// Output:
	// event 0: aggregate ID is empty
	// event 0: payload is nil
}
