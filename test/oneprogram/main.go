// Command oneprogram runs Ebb with the sample's Go handler inside, as a team's program would. The benchmark measures it.
package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/ebbline/ebb"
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
	return ebb.Run(ctx, client)
}
