package monitor

import "time"

// Progress holds values derived from successive polls of a slot.
type Progress struct {
	// Stalled is how long the confirmed position has been unchanged with WAL pending.
	Stalled time.Duration
	// Idle is how long the slot has had no reader.
	Idle time.Duration
	// TimeToLoss is the time until the slot is lost at the current rate of lag growth, or zero if
	// no loss is expected.
	TimeToLoss time.Duration
}

// progressTracker computes Progress from successive polls of a slot.
type progressTracker struct {
	confirmed uint64
	advanced  time.Time // when the slot last advanced or was caught up
	read      time.Time // when the slot last had a reader, or was first seen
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
func (m *progressTracker) observe(s Slot, now time.Time) Progress {
	first := len(m.samples) == 0
	if first || s.Confirmed != m.confirmed || s.LagBytes() == 0 {
		m.advanced = now
	}
	if first || s.ActivePID != 0 {
		m.read = now
	}
	m.confirmed = s.Confirmed
	m.samples = append(m.samples, sample{now, s.Current, s.Retained})
	for len(m.samples) > 2 && now.Sub(m.samples[1].at) >= window {
		m.samples = m.samples[1:]
	}
	return Progress{Stalled: now.Sub(m.advanced), Idle: now.Sub(m.read), TimeToLoss: m.timeToLoss(s)}
}

// timeToLoss estimates the time until the slot is lost by extrapolating lag growth over the window.
// It returns 0 if the lag is not growing or the reader has passed the WAL position at the start of
// the window.
func (m *progressTracker) timeToLoss(s Slot) time.Duration {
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
