package shop

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"
)

const forwardTimeout = 5 * time.Second

// errTryLater makes the provider send its webhook again.
var errTryLater = errors.New("try again later")

// forwardPaymentWebhook tells Ebb which payment has changed. Ebb then asks the provider for the
// result, so a webhook that is forged, repeated or out of order costs only a poll. See
// docs/reference/destinations/pending.md#results-by-webhook.
func (ebb Ebb) forwardPaymentWebhook(r *http.Request) error {
	var webhook struct {
		PaymentID string `json:"paymentId"`
	}
	if err := json.NewDecoder(r.Body).Decode(&webhook); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if webhook.PaymentID == "" {
		return fmt.Errorf("%w: paymentId is required", ErrInvalid)
	}
	return ebb.requestPoll(r.Context(), webhook.PaymentID)
}

// requestPoll makes Ebb poll a pending payment. It returns errTryLater if Ebb is unreachable, is
// polling the payment already or does not know it yet.
func (ebb Ebb) requestPoll(ctx context.Context, paymentID string) error {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	body, err := json.Marshal(map[string]string{"destination": "authorize", "id": paymentID})
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, ebb.ConsoleURL+"/api/results", bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	if ebb.Token != "" {
		request.Header.Set("Authorization", "Bearer "+ebb.Token)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return errTryLater
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		return nil
	case http.StatusServiceUnavailable:
		return errTryLater
	}
	return fmt.Errorf("forward the webhook of payment %s: %s", paymentID, response.Status)
}
