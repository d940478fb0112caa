package connector

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// ApplyOptions configures [Apply].
type ApplyOptions struct {
	DryRun  bool // report the changes without making them
	Stopped bool // create a missing connector in the STOPPED state, and leave others unchanged
}

// Applied is the result of [Apply].
type Applied struct {
	Name   string `json:"name"`
	Source string `json:"source"`
	// Action is created, changed, unchanged or deleted, also with --dry-run.
	Action  string   `json:"action"`
	DryRun  bool     `json:"dryRun,omitempty"`
	Changes []Change `json:"changes"`
	State   State    `json:"state,omitempty"`
}

// Apply creates the connector, or updates it if its configuration differs from config.
func Apply(ctx context.Context, client *Client, name string, config map[string]string, opts ApplyOptions) (Applied, error) {
	result := Applied{Name: name, Action: "unchanged", DryRun: opts.DryRun, Changes: []Change{}}
	current, err := client.Config(ctx, name)
	_, unknown := errors.AsType[*NotFoundError](err)
	if err != nil && !unknown {
		return result, err
	}
	if opts.Stopped && !unknown {
		return result, nil
	}
	changes := Diff(current, config)
	if len(changes) == 0 { // skip validation, which fails while the worker has a stale database address
		return result, nil
	}
	if err := client.Validate(ctx, name, config); err != nil {
		return result, err
	}
	result.Changes = changes
	result.Action = "changed"
	if unknown {
		result.Action = "created"
	}
	if opts.DryRun {
		return result, nil
	}
	if opts.Stopped {
		return result, client.CreateStopped(ctx, name, config)
	}
	_, err = client.Put(ctx, name, config)
	return result, err
}

// AwaitRunning waits until an applied connector and its tasks are running. It returns an error as
// soon as a task fails. A paused task counts as running.
func AwaitRunning(ctx context.Context, client *Client, a Applied, timeout time.Duration) (Status, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	name := a.Name
	for {
		status, err := client.Status(ctx, name)
		_, unknown := errors.AsType[*NotFoundError](err)
		switch {
		case unknown: // a newly created connector may not be visible yet
		case err != nil:
			return status, err
		case status.IsRunning(), status.Halted():
			return status, nil
		case status.Failure() != "":
			return status, &FailedError{Name: name, Source: a.Source, Cause: Cause(status.Failure())}
		}
		if !sleep.For(ctx, 200*time.Millisecond) {
			return status, fmt.Errorf("connector %s is not running after %s (state: %s); see %s",
				name, timeout, cmp.Or(string(status.OverallState()), "-"), suggest.StatusAll().Code())
		}
	}
}
