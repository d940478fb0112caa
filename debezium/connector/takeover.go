package connector

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/internal/sleep"
)

// restartHint accompanies failed state changes. A worker whose internal topics were lost still
// serves the cached status, but cannot apply changes until it is restarted.
const restartHint = "if Kafka lost its data, restart the Kafka Connect workers; then rerun the command"

// Stop stops the connector's tasks until Resume, and keeps its configuration and offsets. Unlike a
// paused connector, a stopped one releases the slot.
func (c *Client) Stop(ctx context.Context, name string) error {
	return c.connector(ctx, http.MethodPut, name, "/stop", nil)
}

// Position returns the highest WAL position in the connector's committed offsets, or 0 if it has
// none. With lsn.flush.mode=connector, Debezium never confirms the slot beyond this position.
func (c *Client) Position(ctx context.Context, name string) (uint64, error) {
	var response struct {
		Offsets []struct {
			Offset struct {
				LSN       uint64 `json:"lsn"`
				Processed uint64 `json:"lsn_proc"`
				Committed uint64 `json:"lsn_commit"`
			} `json:"offset"`
		} `json:"offsets"`
	}
	if err := c.connector(ctx, http.MethodGet, name, "/offsets", &response); err != nil {
		return 0, fmt.Errorf("read connector offsets: %w; %s", err, restartHint)
	}
	var position uint64
	for _, o := range response.Offsets {
		position = max(position, o.Offset.LSN, o.Offset.Processed, o.Offset.Committed)
	}
	return position, nil
}

// DeleteOffsets deletes the offsets of a stopped connector.
func (c *Client) DeleteOffsets(ctx context.Context, name string) error {
	return c.connector(ctx, http.MethodDelete, name, "/offsets", nil)
}

// TakeOver stops the connector so that a relay can stream from its slot, and returns when it has
// stopped. It is idempotent.
func TakeOver(ctx context.Context, c *Client, name string) error {
	if err := c.Stop(ctx, name); err != nil {
		return fmt.Errorf("stop connector: %w; %s", err, restartHint)
	}
	if err := failpoint.Hit("takeover.asked"); err != nil {
		return err
	}
	return c.await(ctx, name, func(s Status) bool { return s.Connector.State == Stopped && len(s.Tasks) == 0 })
}

// ResetOffsets stops the connector and deletes its offsets, so that it starts from the slot's
// position when resumed. It is idempotent.
func ResetOffsets(ctx context.Context, c *Client, name string) error {
	if err := TakeOver(ctx, c, name); err != nil {
		return err
	}
	if err := c.DeleteOffsets(ctx, name); err != nil {
		return fmt.Errorf("delete connector offsets: %w; %s", err, restartHint)
	}
	return nil
}

// HandBack deletes the connector's stale offsets and resumes it from the slot's position, where the
// relay left off. The relay must have exited. HandBack is idempotent and does not delete the
// offsets of a running connector.
func HandBack(ctx context.Context, c *Client, name string) error {
	if err := c.deleteOffsetsWhenStopped(ctx, name); err != nil {
		return err
	}
	if err := failpoint.Hit("handback.forgotten"); err != nil {
		return err
	}
	if err := c.Resume(ctx, name); err != nil {
		return fmt.Errorf("resume connector: %w; rerun the command", err)
	}
	if err := failpoint.Hit("handback.resumed"); err != nil {
		return err
	}
	return c.await(ctx, name, Status.IsRunning)
}

// deleteOffsetsWhenStopped deletes the connector's offsets if it is stopped. Just after a resume,
// Connect may still report the connector as stopped yet reject the deletion, in which case
// deleteOffsetsWhenStopped rechecks the status.
func (c *Client) deleteOffsetsWhenStopped(ctx context.Context, name string) error {
	for {
		s, err := c.Status(ctx, name)
		if err != nil || s.Connector.State != Stopped {
			return err
		}
		err = c.DeleteOffsets(ctx, name)
		if err == nil {
			return nil
		}
		err = fmt.Errorf("delete connector offsets: %w; rerun the command", err)
		var rejected *APIError
		if !errors.As(err, &rejected) || rejected.Status != http.StatusBadRequest {
			return err
		}
		if !sleep.For(ctx, c.pause) {
			return err
		}
	}
}

// await polls the status until the condition holds or ctx is canceled.
func (c *Client) await(ctx context.Context, name string, is func(Status) bool) error {
	for {
		s, err := c.Status(ctx, name)
		if err == nil && is(s) {
			return nil
		}
		select {
		case <-ctx.Done():
			if err == nil {
				err = fmt.Errorf("state is %s with %d tasks", s.OverallState(), len(s.Tasks))
			}
			return fmt.Errorf("timed out waiting for connector %s: %w; %s", name, err, restartHint)
		case <-time.After(c.pause):
		}
	}
}
