package connector

import (
	"context"
	"fmt"
	"time"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/sleep"
)

// TransitionTimeout is how long callers should wait for the connector to stop.
const TransitionTimeout = 2 * time.Minute

// AwaitSlotFree waits until the slot has no reader.
func AwaitSlotFree(ctx context.Context, dsn, slot string) error {
	for {
		busy, err := slotActive(ctx, dsn, slot)
		if err != nil {
			return err
		}
		if !busy {
			return nil
		}
		if !sleep.For(ctx, 200*time.Millisecond) {
			return fmt.Errorf("slot %s is still in use: stop the other connector or relay, then rerun the command", slot)
		}
	}
}

// slotActive reports whether the slot has a reader.
func slotActive(ctx context.Context, dsn, slot string) (busy bool, err error) {
	conn, err := pgsession.Connect(ctx, dsn, "ebb-connector")
	if err != nil {
		return false, err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	state, err := cdc.ReadSlot(ctx, conn, slot)
	return state.Active(), err
}
