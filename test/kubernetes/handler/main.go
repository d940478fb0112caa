// Command handler is the Go handler of the Kubernetes test. It packs each order by calling the API.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/ebbline/ebb/consumers"
)

type event struct {
	Order string `json:"order"`
}

type packer struct{}

func (packer) Do(ctx context.Context, call consumers.Call[event]) (struct{}, error) {
	// A handler gets its own secrets, both as files and as variables.
	key, err := os.ReadFile("secrets/handlers/packing/api-key")
	if err != nil {
		return struct{}{}, consumers.Unavailable(err)
	}
	body, err := json.Marshal(call.Input)
	if err != nil {
		return struct{}{}, consumers.Unavailable(err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, os.Getenv("PACKING_URL")+"/actions/pack", bytes.NewReader(body))
	if err != nil {
		return struct{}{}, consumers.Unavailable(err)
	}
	req.Header.Set("Authorization", "Bearer "+string(bytes.TrimSpace(key)))
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return struct{}{}, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return struct{}{}, fmt.Errorf("the API answered %s", resp.Status)
	}
	return struct{}{}, nil
}

func (packer) Undo(context.Context, consumers.Call[event], struct{}) error {
	return consumers.Reject(errors.New("the test never unpacks an order"))
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	client := consumers.NewClient(consumers.Config{})
	consumers.Add(client, "purchase-pack", packer{})
	return client.Run(ctx)
}
