package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb"
	"github.com/ebbline/ebb/consumers"

	"handlers/invoices"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	db, err := pgxpool.New(ctx, os.Getenv("INVOICES_DSN"))
	if err != nil {
		return err
	}
	defer db.Close()
	client := consumers.NewClient(consumers.Config{})
	consumers.Add(client, "invoices", invoices.Books{DB: db})
	return ebb.Run(ctx, client)
}
