package lifecycle

import "encoding/json"

// SetReport sets the document that the process's heartbeats carry. It does not affect readiness.
func (o *Ops) SetReport(report json.RawMessage) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.report = report
}

// Report returns the latest argument of SetReport, or nil.
func (o *Ops) Report() json.RawMessage {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.report
}
