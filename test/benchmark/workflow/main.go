// Command workflow serves the sample's order saga as a Restate workflow, for the benchmark's comparison.
//
// It calls the benchmark's API at API_URL, and writes each order's final status to the database at SAMPLE_DSN.
// Restate invokes it on port 9080. Port 9081 responds with the number of finished orders.
package main

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	restate "github.com/restatedev/sdk-go"
	"github.com/restatedev/sdk-go/server"
	"golang.org/x/sync/errgroup"
)

func main() {
	if err := run(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "workflow:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	db, err := pgxpool.New(ctx, os.Getenv("SAMPLE_DSN"))
	if err != nil {
		return err
	}
	defer db.Close()
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 2000}, Timeout: 30 * time.Second}
	orders := &orderSaga{api: os.Getenv("API_URL"), client: client, db: db}

	counter := &http.Server{
		Addr: ":9081", ReadHeaderTimeout: 10 * time.Second,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, orders.finished.Load()) }),
	}
	// A workflow runs once for each key, even if Debezium sends its event twice.
	workflow := restate.NewWorkflow("Order").Handler("Run", restate.NewWorkflowHandler(orders.run))
	warnings := slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})

	servers, ctx := errgroup.WithContext(ctx)
	context.AfterFunc(ctx, func() { _ = counter.Close() })
	servers.Go(counter.ListenAndServe)
	servers.Go(func() error { return server.NewRestate().WithLogger(warnings, true).Bind(workflow).Start(ctx, ":9080") })
	return servers.Wait()
}
