package faults

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	_ "time/tzdata" // the program runs in another time zone

	"github.com/ebbline/ebb"
	"github.com/ebbline/ebb/consumers"
)

// releaseVariable makes the test binary run the hotel's own program, which holds Ebb and the payment's Go handler.
const releaseVariable = "EBB_TEST_RELEASE"

// The releases of that program.
const (
	firstRelease = "first"
	// guestRelease adds an optional field to the input.
	guestRelease = "guest"
	// faultyRelease cannot decode the input.
	faultyRelease = "faulty"
	// stubbornRelease ignores the context of its calls.
	stubbornRelease = "stubborn"
)

// paymentHandlerFile is the file of firstRelease.
const paymentHandlerFile = `destination: payment
aggregate: booking
on: [booking.placed]
handler: go
idempotent: { same_response: true }
timeout: 5s
retry: { base: 100ms, max: 1s }
input:
  reference: "{{ event.reference }}"
`

type firstInput struct {
	Reference string `json:"reference"`
}

type guestInput struct {
	Reference string `json:"reference"`
	Guest     string `json:"guest,omitempty"`
}

type faultyInput struct {
	Reference int64 `json:"reference"`
}

// runRelease is the program's main function.
func runRelease(release string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	client := consumers.NewClient(consumers.Config{Logger: slog.New(slog.NewTextHandler(os.Stderr, nil))})
	switch release {
	case firstRelease:
		consumers.Add(client, "payment", paymentHandler[firstInput]{})
	case guestRelease:
		consumers.Add(client, "payment", paymentHandler[guestInput]{})
	case faultyRelease:
		consumers.Add(client, "payment", paymentHandler[faultyInput]{})
	case stubbornRelease:
		consumers.Add(client, "payment", paymentHandler[firstInput]{ignoresContext: true})
	}
	return ebb.Run(ctx, client)
}

// paymentHandler posts its input as a charge.
type paymentHandler[In any] struct{ ignoresContext bool }

func (h paymentHandler[In]) Do(ctx context.Context, c consumers.Call[In]) (receipt, error) {
	if h.ignoresContext {
		ctx = context.WithoutCancel(ctx)
	}
	return receipt{ID: c.Event.AggregateID}, post(ctx, os.Getenv("API_URL")+"/charges", c.IdempotencyKey, c)
}

func (paymentHandler[In]) Undo(ctx context.Context, c consumers.Call[In], charge receipt) error {
	return post(ctx, os.Getenv("API_URL")+"/charges/"+charge.ID+"/refund", c.IdempotencyKey, c)
}
