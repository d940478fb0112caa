package relay

// Progress returns the last known progress of the stream.
func (r *Relay) Progress() Progress {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.health.progress
}
