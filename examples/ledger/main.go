// Command ledger serves a Go handler that books entries in the PostgreSQL database at DATABASE_URL.
package main

import (
	"context"
	_ "embed"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/consumers"
)

//go:embed schema.sql
var schema string

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	db, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer db.Close()
	if _, err := db.Exec(ctx, schema); err != nil {
		return fmt.Errorf("create the ledger at DATABASE_URL: %w", err)
	}
	client := consumers.NewClient(consumers.Config{})
	consumers.Add(client, "ledger", ledger{db})
	return client.Run(ctx)
}
