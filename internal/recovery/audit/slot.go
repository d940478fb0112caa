package audit

import (
	"context"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/sleep"
)

// awaitSlot waits until the slot has confirmed every row that is committed now. It may return a
// [*NoSlotError] or a [*SlotBehindError].
func (s *stream) awaitSlot(ctx context.Context) error {
	now, err := cdc.Observe(ctx, s.db, s.names)
	if err != nil {
		return err
	}
	slot := now.Slot
	deadline := time.Now().Add(s.Wait)
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		switch {
		case !slot.Exists || slot.Foreign():
			return &NoSlotError{slot.Name}
		case slot.Confirmed >= now.WALInserted:
			return nil
		case !slot.Active() && s.SkipUnread:
			return &SlotBehindError{Slot: slot.Name, Unread: true}
		case time.Now().After(deadline):
			return &SlotBehindError{Slot: slot.Name, Waited: s.Wait}
		}
		if !sleep.For(ctx, pause) {
			return ctx.Err()
		}
		slot, err = cdc.ReadSlot(ctx, s.db, slot.Name)
		if err != nil {
			return err
		}
	}
}
