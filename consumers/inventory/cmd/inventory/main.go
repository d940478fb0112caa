// Command inventory serves the sample's Go handler, which calls the API at INVENTORY_URL.
//
// It connects to a local `ebb up`, unless EBB_DSN and EBB_BROKERS are set.
package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/inventory"
)

func main() {
	slog.SetDefault(slog.New(slog.NewTextHandler(os.Stderr, nil)))
	if err := run(); err != nil {
		slog.Error("exiting", "error", err)
		os.Exit(1)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	client := consumers.NewClient(consumers.Config{})
	consumers.Add(client, "inventory", inventory.NewHandler(os.Getenv(inventory.URLVariable)))
	return client.Run(ctx)
}
