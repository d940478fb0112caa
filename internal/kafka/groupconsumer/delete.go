package groupconsumer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/ebbline/ebb/internal/process/sleep"
)

// leaveTimeout is how long a killed member may remain in its group.
const leaveTimeout = 30 * time.Second

// Delete deletes groups and their committed offsets, so that their consumers resume from the stored
// offsets. It waits for killed members to leave.
func Delete(ctx context.Context, admin *kadm.Client, groups ...string) error {
	return retryUntilEmpty(ctx, func() error {
		deleted, err := admin.DeleteGroups(ctx, groups...)
		if err != nil {
			return err
		}
		for _, g := range deleted {
			if g.Err != nil && !errors.Is(g.Err, kerr.GroupIDNotFound) {
				return fmt.Errorf("delete consumer group %s: %w", g.Group, g.Err)
			}
		}
		return nil
	})
}

// Empty returns those of the groups that have no members, or do not exist.
func Empty(ctx context.Context, admin *kadm.Client, groups ...string) (empty []string, err error) {
	if len(groups) == 0 { // kadm would describe all groups
		return nil, nil
	}
	described, err := admin.DescribeGroups(ctx, groups...)
	if err != nil {
		return nil, fmt.Errorf("describe consumer groups: %w", err)
	}
	for _, g := range described {
		if g.Err != nil && !errors.Is(g.Err, kerr.GroupIDNotFound) {
			return nil, fmt.Errorf("describe consumer group %s: %w", g.Group, g.Err)
		}
		if len(g.Members) == 0 {
			empty = append(empty, g.Group)
		}
	}
	return empty, nil
}

// retryUntilEmpty retries change, an operation that requires an empty group, until it succeeds. It
// gives up after 30 seconds.
func retryUntilEmpty(ctx context.Context, change func() error) error {
	for start := time.Now(); ; {
		err := change()
		if err == nil || time.Since(start) > leaveTimeout || !sleep.For(ctx, 200*time.Millisecond) {
			return err
		}
	}
}
