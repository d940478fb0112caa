package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/stripe/stripe-go/v84"

	"github.com/ebbline/ebb/consumers"
)

// payment is the input that consumers/authorize.yaml supplies.
type payment struct {
	Amount        int64   `json:"amount"` // in the currency's minor unit
	Currency      string  `json:"currency"`
	PaymentMethod string  `json:"paymentMethod"`
	Customer      *string `json:"customer"`
}

// authorization is the output. It omits the client secret, so that Ebb does not store it.
type authorization struct {
	ID string `json:"id"` // of the payment intent
}

// authorizer holds an amount on a card.
type authorizer struct{ client *stripe.Client }

func newAuthorizer(key, url string) authorizer {
	backends := stripe.NewBackendsWithConfig(&stripe.BackendConfig{
		URL: &url,
		// If the SDK retried, its last error could hide an earlier attempt that took effect. So could net/http, which
		// resends a request with an idempotency key if a reused connection breaks.
		HTTPClient:        &http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}},
		MaxNetworkRetries: stripe.Int64(0),
		LeveledLogger:     &stripe.LeveledLogger{Level: stripe.LevelNull}, // Ebb logs the errors
	})
	return authorizer{stripe.NewClient(key, stripe.WithBackends(backends))}
}

// Do creates and confirms a payment intent. It is pending if the card requires 3-D Secure.
func (a authorizer) Do(ctx context.Context, call consumers.Call[payment]) (authorization, error) {
	params := &stripe.PaymentIntentCreateParams{
		Amount:             &call.Input.Amount,
		Currency:           &call.Input.Currency,
		Customer:           call.Input.Customer,
		PaymentMethod:      &call.Input.PaymentMethod,
		PaymentMethodTypes: stripe.StringSlice([]string{"card"}),
		CaptureMethod:      stripe.String(stripe.PaymentIntentCaptureMethodManual),
		Confirm:            stripe.Bool(true),
		Metadata:           map[string]string{"order_id": call.Event.AggregateID},
	}
	params.SetIdempotencyKey(call.IdempotencyKey)
	intent, err := a.client.V1PaymentIntents.Create(ctx, params)
	if refusal, ok := errors.AsType[*stripe.Error](err); ok && isDecline(refusal) {
		return authorization{}, consumers.Reject(consumers.WithCode(string(refusal.Code), nil))
	}
	if err != nil {
		return authorization{}, classify(err)
	}
	if intent.Status == stripe.PaymentIntentStatusRequiresPaymentMethod {
		return authorization{}, consumers.Reject(errors.New("the card was not accepted"))
	}
	return resultOf(intent)
}

// isDecline reports whether Stripe has refused this payment, as opposed to the way in which it was requested.
func isDecline(refusal *stripe.Error) bool {
	isOutOfRange := refusal.Code == stripe.ErrorCodeAmountTooSmall || refusal.Code == stripe.ErrorCodeAmountTooLarge
	return refusal.HTTPStatusCode == http.StatusPaymentRequired || isOutOfRange
}

// Poll reports whether the customer has finished paying.
func (a authorizer) Poll(ctx context.Context, _ consumers.Call[payment], pending authorization) (authorization, error) {
	intent, err := a.client.V1PaymentIntents.Retrieve(ctx, pending.ID, nil)
	if err != nil {
		return authorization{}, classify(err)
	}
	return resultOf(intent)
}

// Abort cancels a payment that the customer has not finished. The poll that follows reports whether it was in time.
func (a authorizer) Abort(ctx context.Context, _ consumers.Call[payment], pending authorization) error {
	_, err := a.client.V1PaymentIntents.Cancel(ctx, pending.ID, nil)
	return classify(err)
}

// Undo releases the amount. It first reads the payment, because Stripe refuses to cancel one that has expired, or
// that an earlier attempt has canceled. That also makes it safe to repeat without an idempotency key.
func (a authorizer) Undo(ctx context.Context, _ consumers.Call[payment], authorized authorization) error {
	intent, err := a.client.V1PaymentIntents.Retrieve(ctx, authorized.ID, nil)
	if err != nil {
		return classify(err)
	}
	switch intent.Status {
	case stripe.PaymentIntentStatusCanceled:
		return nil
	case stripe.PaymentIntentStatusSucceeded:
		return consumers.Reject(errors.New("the payment has been captured, so it needs a refund"))
	}
	_, err = a.client.V1PaymentIntents.Cancel(ctx, authorized.ID, nil)
	return classify(err)
}

// resultOf follows https://docs.stripe.com/payments/paymentintents/lifecycle. A failed authentication is not final,
// because the customer can still pay with another card.
func resultOf(intent *stripe.PaymentIntent) (authorization, error) {
	switch intent.Status {
	case stripe.PaymentIntentStatusRequiresCapture, stripe.PaymentIntentStatusSucceeded:
		return authorization{ID: intent.ID}, nil
	case stripe.PaymentIntentStatusCanceled:
		return authorization{}, consumers.Reject(errors.New("the payment was canceled"))
	}
	return authorization{ID: intent.ID}, consumers.ErrPending
}

// classify marks the errors that show that Stripe did not process a request. Any other error leaves the
// call in doubt. See https://docs.stripe.com/error-low-level.
func classify(err error) error {
	if network, ok := errors.AsType[*net.OpError](err); ok && network.Op == "dial" {
		return consumers.Unavailable(err)
	}
	response, ok := errors.AsType[*stripe.Error](err)
	if !ok {
		return err
	}
	// The SDK's own message is the whole response, which can include the client secret.
	err = consumers.WithCode(string(response.Code), fmt.Errorf("status %d: %s", response.HTTPStatusCode, response.Msg))
	if response.Code == stripe.ErrorCodeResourceMissing { // such as a card that belongs to another Stripe account
		return consumers.Misconfigured(err)
	}
	switch response.HTTPStatusCode {
	case http.StatusTooManyRequests:
		return consumers.RetryAfter(time.Second, err)
	case http.StatusUnauthorized, http.StatusForbidden:
		return consumers.Misconfigured(err)
	}
	return err
}
