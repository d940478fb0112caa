package audit

import (
	"context"
	"time"

	"github.com/ebbline/ebb/internal/process/sleep"
)

// A paced audit rests for restTime after each workTime.
const (
	workTime = time.Millisecond
	restTime = 4 * time.Millisecond
)

// pacer spreads the work of a turn, which would otherwise take whole processors from the orders while it lasts.
// The zero value never rests.
type pacer struct {
	// until is when the rests end, so that a turn with a backlog catches up.
	until    time.Time
	restedAt time.Time
}

// pace is called between two rows or records. It rests if that is due.
func (p *pacer) pace(ctx context.Context) {
	now := time.Now()
	if now.After(p.until) || now.Sub(p.restedAt) < workTime {
		return
	}
	sleep.For(ctx, restTime)
	p.restedAt = time.Now()
}
