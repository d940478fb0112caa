// Command travel is a travel agency. It serves its own HTTP API, and the four Go handlers that book
// a trip. docs/guides/go-consumer.md explains it.
//
// It reads these environment variables:
//
//   - DATABASE_URL is the connection string of the agency's database.
//   - ADDRESS is the host and port to listen on. The outcomes URL in sources/trip.yaml must reach it.
//   - CONSOLE_URL is the address of Ebb's console, which receives the bank's webhooks.
//   - CONSOLE_TOKEN is a token with the role callback, if the console requires sign-in.
//
// The defaults of the last three suit `ebb up`.
package main

import (
	"cmp"
	"context"
	"errors"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/consumers"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func addHandlers(client *consumers.Client, api *sandbox) {
	consumers.Add(client, "flight", flightHandler{api})
	consumers.Add(client, "hotel", hotelHandler{api})
	consumers.Add(client, "payment", paymentHandler{api})
	consumers.Add(client, "email", emailHandler{api})
}

func run() error {
	dsn := os.Getenv("DATABASE_URL")
	if dsn == "" {
		return errors.New("DATABASE_URL is not set")
	}
	address := cmp.Or(os.Getenv("ADDRESS"), "127.0.0.1:9000")
	consoleURL := cmp.Or(os.Getenv("CONSOLE_URL"), "http://127.0.0.1:8080")

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	db, err := pgxpool.New(ctx, dsn)
	if err != nil {
		return err
	}
	defer db.Close()

	api := &sandbox{}
	mux := http.NewServeMux()
	service{db: db, console: consoleURL, consoleToken: os.Getenv("CONSOLE_TOKEN")}.addRoutes(mux)
	api.addRoutes(mux, "http://"+address+"/webhooks/bank")
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	defer server.Close()
	go func() {
		log.Print(server.Serve(listener))
		stop()
	}()

	client := consumers.NewClient(consumers.Config{})
	addHandlers(client, api)
	return client.Run(ctx)
}
