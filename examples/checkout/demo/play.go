package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"example.com/invoicing/checkout/shop"
)

const (
	stepTimeout = 2 * time.Minute
	rowFormat   = "  %-21s%-23s%s\n"
)

// play runs the stories. For each step, it prints the order's state and the new ledger entries.
func (s *stack) play(ctx context.Context, out io.Writer, stories []story) error {
	fmt.Fprintf(out, "\n"+rowFormat, "ACTION", "ORDER IN THE SHOP", "LEDGER OF THE APIS")
	for _, story := range stories {
		fmt.Fprintf(out, "\n%s: %s\n", story.orderID, story.title)
		printed := 0
		for _, step := range story.steps {
			if err := s.runStep(ctx, story.orderID, step); err != nil {
				return s.ebb.withLog(ctx, fmt.Errorf("%s: %s: %w", story.orderID, step.name, err))
			}
			entries := s.apis.Ledger(story.orderID)[printed:]
			printed += len(entries)
			fmt.Fprintf(out, rowFormat, step.name, step.want, cmp.Or(strings.Join(entries, ", "), "-"))
		}
	}
	return nil
}

func (s *stack) runStep(ctx context.Context, orderID string, step step) error {
	ctx, stop := context.WithTimeout(ctx, stepTimeout)
	defer stop()
	if err := step.do(ctx, s, orderID); err != nil {
		return err
	}
	var state string
	err := s.ebb.waitFor(ctx, func() (bool, error) {
		order, err := s.order(ctx, orderID)
		if err != nil {
			return false, err
		}
		state = describe(order)
		return state == step.want, nil
	})
	if err != nil {
		return fmt.Errorf("the order is %q, not %q: %w", state, step.want, err)
	}
	return nil
}

func describe(order shop.Order) string {
	parts := []string{string(order.Status)}
	if order.Cancellation != "" && order.Cancellation != shop.Done {
		parts = append(parts, "cancel "+string(order.Cancellation))
	}
	for _, item := range order.Items {
		if item.Refund != "" {
			parts = append(parts, item.SKU+" refund "+string(item.Refund))
		}
	}
	return strings.Join(parts, ", ")
}

func (s *stack) order(ctx context.Context, id string) (shop.Order, error) {
	var order shop.Order
	body, err := send(ctx, http.MethodGet, s.shop.URL+"/orders/"+id, nil)
	if err != nil {
		return order, err
	}
	err = json.Unmarshal(body, &order)
	return order, err
}

func post(ctx context.Context, url string, payload any) error {
	body, err := json.Marshal(payload)
	if err != nil {
		return err
	}
	_, err = send(ctx, http.MethodPost, url, body)
	return err
}

// statusError is a response other than 2xx.
type statusError struct {
	status int
	body   []byte
}

func (e *statusError) Error() string {
	return fmt.Sprintf("status %d: %s", e.status, bytes.TrimSpace(e.body))
}

// send returns the body of a 2xx response, and a *statusError for any other.
func send(ctx context.Context, method, url string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	if response.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s %s: %w", method, url, &statusError{response.StatusCode, text})
	}
	return text, nil
}
