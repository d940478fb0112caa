package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"
)

// errUnusable means that the fault lies with one reply, which must not hold up the others.
var errUnusable = errors.New("unusable reply")

// unusableStatuses are those with which Ebb refuses one result. See docs/reference/destinations/pending.md#results-by-webhook.
var unusableStatuses = []int{
	http.StatusBadRequest, http.StatusNotFound, http.StatusConflict, http.StatusGone,
	http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity,
}

// console is a client of Ebb's API.
type console struct {
	url, token string
}

// result names its command by key, and not by ID. Ebb knows at once that a key is not its own, whereas it asks
// for an unknown ID to be delivered again, forever.
type result struct {
	Destination string          `json:"destination"`
	Direction   string          `json:"direction"`
	Key         string          `json:"key"`
	Payload     json.RawMessage `json:"payload"`
}

// postResult delivers a result. Retry after any error that does not wrap errUnusable.
func (c console) postResult(ctx context.Context, r result) error {
	body, err := json.Marshal(r)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+"/api/results", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, 1024))
	if err != nil {
		return err
	}
	// The content type tells Ebb's answer from a proxy's sign-in page or 404, which says nothing about the result.
	contentType := resp.Header.Get("Content-Type")
	switch {
	case contentType == "application/json" && resp.StatusCode == http.StatusOK:
		return nil
	case contentType == "application/problem+json" && slices.Contains(unusableStatuses, resp.StatusCode):
		return fmt.Errorf("%w: %s", errUnusable, answer)
	}
	return fmt.Errorf("status %d: %s", resp.StatusCode, answer)
}
