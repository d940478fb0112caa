// Command invoices is an example service that has its own tables and publishes events through its
// own outbox.
//
// An invoice and its InvoiceIssued event are committed atomically, and the service has no
// dependency on Kafka. The payload is plain JSON, and the event is published to the topic
// outbox.event.invoice.
package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/producer/outbox"
)

// table is the service's outbox; sources/invoices.yaml describes it to Ebb.
var table = outbox.Table{Schema: "invoices", Name: "outbox"}

//go:embed schema.sql
var schema string

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "invoices:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	conn, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	switch {
	case len(args) == 1 && args[0] == "migrate":
		_, err := conn.Exec(ctx, schema+table.DDL())
		return err
	case len(args) == 4 && args[0] == "issue":
		return issue(ctx, conn, invoice{Customer: args[1], Total: json.Number(args[2]), Currency: args[3]})
	}
	return errors.New("usage: invoices migrate | invoices issue CUSTOMER TOTAL CURRENCY")
}

// invoice is the payload of the InvoiceIssued event. Total is a decimal such as 99.90, because
// money must never be a float.
type invoice struct {
	ID       string      `json:"invoiceId"`
	Customer string      `json:"customer"`
	Total    json.Number `json:"total"`
	Currency string      `json:"currency"`
}

var decimal = regexp.MustCompile(`^(0|[1-9][0-9]{0,14})(\.[0-9]{1,4})?$`)

// issue writes the invoice and its event in one transaction and prints the invoice ID.
func issue(ctx context.Context, conn *pgx.Conn, in invoice) error {
	if in.Customer == "" || !decimal.MatchString(in.Total.String()) || len(in.Currency) != 3 {
		return errors.New("an invoice requires a customer, a total such as 99.90, and a three-letter currency code")
	}
	err := pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		const sql = `INSERT INTO invoices.invoices (customer, total, currency) VALUES ($1, $2::text::numeric, $3) RETURNING 'INV-' || id`
		if err := tx.QueryRow(ctx, sql, in.Customer, in.Total.String(), in.Currency).Scan(&in.ID); err != nil {
			return err
		}
		payload, err := json.Marshal(in)
		if err != nil {
			return err
		}
		_, err = table.Write(ctx, tx, outbox.Event{
			AggregateType: "invoice", AggregateID: in.ID, Type: "InvoiceIssued", Payload: payload, Version: 1, SchemaVersion: 1,
		})
		return err
	})
	if err == nil {
		fmt.Println(in.ID)
	}
	return err
}
