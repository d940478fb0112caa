package connector

import "strings"

// State is the state of a connector or a task, as Connect reports it.
type State string

// States used by this package. Connect also has other, transient states.
const (
	Running State = "RUNNING"
	Failed  State = "FAILED"
	Paused  State = "PAUSED"
	Stopped State = "STOPPED"
)

// Component is the state of the connector itself.
type Component struct {
	State  State  `json:"state"`
	Worker string `json:"worker_id"`
	Trace  string `json:"trace,omitempty"`
}

// Task is the state of a task.
type Task struct {
	ID int `json:"id"`
	Component
}

// Status is the state of a connector and its tasks.
type Status struct {
	Name      string    `json:"name"`
	Connector Component `json:"connector"`
	Tasks     []Task    `json:"tasks"`
}

// IsRunning reports whether the connector and all of its tasks are running. A connector with no
// tasks has not started yet.
func (s Status) IsRunning() bool { return s.OverallState() == Running }

// OverallState returns the first state other than RUNNING among the connector and its tasks, or
// RUNNING if all are running.
func (s Status) OverallState() State {
	if s.Connector.State != Running {
		return s.Connector.State
	}
	for _, t := range s.Tasks {
		if t.State != Running {
			return t.State
		}
	}
	if len(s.Tasks) == 0 {
		return "UNASSIGNED"
	}
	return Running
}

// Halted reports whether the connector is paused or stopped.
func (s Status) Halted() bool { return s.Connector.State == Paused || s.Connector.State == Stopped }

// Failure returns the stack trace of the failed connector or task, or "" if nothing has failed.
func (s Status) Failure() string {
	parts := []Component{s.Connector}
	for _, t := range s.Tasks {
		parts = append(parts, t.Component)
	}
	for _, p := range parts {
		if p.State == Failed {
			if p.Trace == "" {
				return "no reason reported by Connect"
			}
			return p.Trace
		}
	}
	return ""
}

// SlotGone reports whether a task failed because the slot was dropped or recreated and no longer
// has the WAL following the connector's offsets.
func SlotGone(trace string) bool { return strings.Contains(trace, "no longer available on the server") }

// Cause returns the innermost cause in a Java stack trace, without the stack frames.
func Cause(trace string) string {
	cause := ""
	for line := range strings.Lines(trace) {
		line = strings.TrimSpace(line)
		if inner, ok := strings.CutPrefix(line, "Caused by: "); ok || cause == "" {
			cause = inner
		}
	}
	cause = strings.TrimRight(cause, ".")
	if len(cause) > 500 {
		cause = cause[:500] + "…"
	}
	return cause
}
