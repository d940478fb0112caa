package connector

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/ebbline/ebb/internal/process/sleep"
)

// TransitionTimeout is how long callers should wait for the connector to stop.
const TransitionTimeout = 2 * time.Minute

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

// StopAndWait stops the connector, and returns when its tasks have ended. It is idempotent.
func StopAndWait(ctx context.Context, c *Client, name string) error {
	if err := c.Stop(ctx, name); err != nil {
		return fmt.Errorf("stop connector: %w; %s", err, restartHint)
	}
	for {
		s, err := c.Status(ctx, name)
		if err == nil && s.Connector.State == Stopped && len(s.Tasks) == 0 {
			return nil
		}
		if err == nil {
			err = fmt.Errorf("state is %s with %d tasks", s.OverallState(), len(s.Tasks))
		}
		if !sleep.For(ctx, c.pause) {
			return fmt.Errorf("timed out waiting for connector %s: %w; %s", name, err, restartHint)
		}
	}
}

// ResetOffsets stops the connector and deletes its offsets, so that it starts from the slot's
// position when resumed. It is idempotent.
func ResetOffsets(ctx context.Context, c *Client, name string) error {
	if err := StopAndWait(ctx, c, name); err != nil {
		return err
	}
	if err := c.connector(ctx, http.MethodDelete, name, "/offsets", nil); err != nil {
		return fmt.Errorf("delete connector offsets: %w; %s", err, restartHint)
	}
	return nil
}
