package relay

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
)

// standbyInterval is how often a relay on standby checks whether the slot is free.
const standbyInterval = 2 * time.Second

// slotBusyError is a transient error indicating that another session is reading the slot.
type slotBusyError struct{ slot cdc.Slot }

func (e *slotBusyError) Error() string {
	return fmt.Sprintf("slot %q is in use by server process %d (application %q)", e.slot.Name, e.slot.ActivePID, e.slot.Application)
}

// checkSlotFree returns a [*slotBusyError] if the slot is usable and has a reader.
func checkSlotFree(ctx context.Context, conn *pgx.Conn, name string) error {
	slot, err := cdc.ReadSlot(ctx, conn, name)
	if err != nil {
		return err
	}
	if slot.Usable() && slot.Active() {
		return &slotBusyError{slot}
	}
	return nil
}

// isStandby reports whether err only means that another relay is reading the slot. That relay is alive,
// or else the server ends its session after wal_sender_timeout.
func isStandby(err error) bool {
	busy, ok := errors.AsType[*slotBusyError](err)
	return ok && busy.slot.Application == ApplicationName
}
