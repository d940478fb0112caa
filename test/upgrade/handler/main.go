// Command handler is the Go handler of the upgrade test, which builds it once from each revision. It
// redeems vouchers at the test's API, whose address is in VOUCHER_URL.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/ebbline/ebb/consumers"
)

type event struct {
	Order string `json:"order"`
}

type result struct {
	Order  string `json:"order"`
	Status string `json:"status"`
}

// vouchers polls and undoes by the stored output, so that each version must read that of the other.
type vouchers struct{ url string }

func (v vouchers) Do(ctx context.Context, call consumers.Call[event]) (result, error) {
	return v.send(ctx, http.MethodPost, "/calls/voucher/"+call.Input.Order)
}

func (v vouchers) Poll(ctx context.Context, _ consumers.Call[event], pending result) (result, error) {
	return v.send(ctx, http.MethodGet, "/results/voucher/"+pending.Order)
}

func (v vouchers) Undo(ctx context.Context, _ consumers.Call[event], output result) error {
	_, err := v.send(ctx, http.MethodPost, "/calls/reissue/"+output.Order)
	if errors.Is(err, consumers.ErrPending) {
		return consumers.PendingUndo(output.Order)
	}
	return err
}

func (v vouchers) PollUndo(ctx context.Context, _ consumers.Call[event], _ result, id string) error {
	_, err := v.send(ctx, http.MethodGet, "/results/reissue/"+id)
	return err
}

func (v vouchers) send(ctx context.Context, method, path string) (result, error) {
	req, err := http.NewRequestWithContext(ctx, method, v.url+path, nil)
	if err != nil {
		return result{}, consumers.Unavailable(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return result{}, err
	}
	defer resp.Body.Close()
	var r result
	if err := json.NewDecoder(resp.Body).Decode(&r); err != nil {
		return result{}, err
	}
	failure := fmt.Errorf("the API answered %q", r.Status)
	switch r.Status {
	case "done":
		return r, nil
	case "pending":
		return r, consumers.ErrPending
	case "busy":
		return result{}, consumers.Unavailable(failure)
	case "declined":
		return result{}, consumers.Reject(failure)
	}
	return result{}, failure
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	client := consumers.NewClient(consumers.Config{Logger: slog.New(slog.NewTextHandler(os.Stderr, nil))})
	consumers.Add(client, "voucher", vouchers{url: os.Getenv("VOUCHER_URL")})
	return client.Run(ctx)
}
