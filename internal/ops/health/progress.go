package health

import (
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
)

// progress holds values derived from successive polls of a slot.
type progress struct {
	// stalled is how long the confirmed position has been unchanged with WAL pending.
	stalled time.Duration
	// timeToLoss is the time until the slot is lost at the current rate of lag growth, or zero if
	// no loss is expected.
	timeToLoss time.Duration
}

// progressTracker computes progress from successive polls of a slot.
type progressTracker struct {
	confirmed uint64
	advanced  time.Time // when the slot last advanced or was caught up
	samples   []sample  // samples in the current window, oldest first
}

// sample records the WAL position and the amount of WAL retained for the slot at a point in time.
type sample struct {
	at                time.Time
	current, retained uint64
}

// window is the period over which lag growth is measured. It allows for an active slot advancing
// only about every 15 seconds.
const window = 2 * time.Minute

// observe records a sample and returns the slot's progress.
func (m *progressTracker) observe(s cdc.Slot, now time.Time) progress {
	first := len(m.samples) == 0
	if first || s.Confirmed != m.confirmed || s.LagBytes() == 0 {
		m.advanced = now
	}
	m.confirmed = s.Confirmed
	m.samples = append(m.samples, sample{now, s.Current, s.Retained})
	for len(m.samples) > 2 && now.Sub(m.samples[1].at) >= window {
		m.samples = m.samples[1:]
	}
	return progress{stalled: now.Sub(m.advanced), timeToLoss: m.timeToLoss(s)}
}

// timeToLoss estimates the time until the slot is lost by extrapolating lag growth over the window.
// It returns 0 if the lag is not growing or the reader has passed the WAL position at the start of
// the window.
func (m *progressTracker) timeToLoss(s cdc.Slot) time.Duration {
	from := m.samples[0]
	to := m.samples[len(m.samples)-1]
	elapsed := to.at.Sub(from.at)
	caughtUp := s.ActivePID != 0 && (elapsed < window/2 || to.current-min(to.retained, to.current) >= from.current)
	if s.SafeBytes == nil || *s.SafeBytes <= 0 || elapsed <= 0 || caughtUp || to.retained <= from.retained {
		return 0
	}
	const longest = 365 * 24 * time.Hour
	left := float64(*s.SafeBytes) / float64(to.retained-from.retained) * elapsed.Seconds()
	return time.Duration(min(left, longest.Seconds()) * float64(time.Second))
}

// slotHistory tracks the progress of each stream's slot. It is safe for concurrent use.
type slotHistory struct {
	mu    sync.Mutex
	slots map[string]*trackedSlot // by subject
}

type trackedSlot struct {
	tracker progressTracker
	seenAt  time.Time
	slotLag
}

// slotLag is the latest measurement of a slot.
type slotLag struct {
	progress
	lag uint64 // unconfirmed WAL bytes
}

// observe records an observation and returns the slot's progress.
func (h *slotHistory) observe(subject string, s cdc.Slot, now time.Time) progress {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.slots == nil {
		h.slots = map[string]*trackedSlot{}
	}
	t := h.slots[subject]
	if t == nil || now.Sub(t.seenAt) > window { // nothing is known about the time between
		t = &trackedSlot{}
		h.slots[subject] = t
	}
	t.seenAt = now
	t.slotLag = slotLag{progress: t.tracker.observe(s, now), lag: s.LagBytes()}
	return t.progress
}

// recent returns the slots that were observed in the latest rounds, by subject.
func (h *slotHistory) recent(now time.Time) map[string]slotLag {
	h.mu.Lock()
	defer h.mu.Unlock()
	lags := map[string]slotLag{}
	for subject, t := range h.slots {
		if now.Sub(t.seenAt) < roundTimeout {
			lags[subject] = t.slotLag
		}
	}
	return lags
}
