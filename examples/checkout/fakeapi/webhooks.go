package fakeapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	webhookAttempts   = 8
	webhookRetryDelay = 200 * time.Millisecond // doubles after each attempt
)

// webhookSender tells the merchant that a payment has changed. As at a real provider, a webhook can
// overtake the response to the request that caused it, and is lost if all its attempts fail.
type webhookSender struct {
	url     string
	ctx     context.Context
	stop    context.CancelFunc
	sending sync.WaitGroup
}

func newWebhookSender(url string) *webhookSender {
	ctx, stop := context.WithCancel(context.Background())
	return &webhookSender{url: url, ctx: ctx, stop: stop}
}

// send delivers a webhook in the background.
func (w *webhookSender) send(paymentID string) {
	if w.url == "" {
		return
	}
	w.sending.Go(func() {
		for attempt := range webhookAttempts {
			if w.post(paymentID) {
				return
			}
			select {
			case <-w.ctx.Done():
				return
			case <-time.After(webhookRetryDelay << attempt):
			}
		}
	})
}

// post makes one attempt, and reports whether the merchant acknowledged it.
func (w *webhookSender) post(paymentID string) bool {
	body := strings.NewReader(fmt.Sprintf(`{"paymentId":%q}`, paymentID))
	request, err := http.NewRequestWithContext(w.ctx, http.MethodPost, w.url, body)
	if err != nil {
		return false
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode/100 == 2
}

func (w *webhookSender) close() {
	w.stop()
	w.sending.Wait()
}
