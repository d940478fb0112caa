// Command stripe serves a Go handler that authorizes payments with Stripe's SDK. It reads the secret key from
// STRIPE_KEY. STRIPE_URL optionally replaces Stripe's address.
package main

import (
	"cmp"
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/stripe/stripe-go/v84"

	"github.com/ebbline/ebb/consumers"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	key := os.Getenv("STRIPE_KEY")
	if key == "" {
		return errors.New("STRIPE_KEY is not set")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	client := consumers.NewClient(consumers.Config{})
	consumers.Add(client, "authorize", newAuthorizer(key, cmp.Or(os.Getenv("STRIPE_URL"), stripe.APIURL)))
	return client.Run(ctx)
}
