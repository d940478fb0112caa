package recovery

import "time"

// Loss is data that a recovery cannot restore, or a period in which it cannot rule that out.
type Loss struct {
	// What describes the loss, with the ids that an operator needs to find it in external systems.
	What string `json:"what"`
	// From and To bound the affected period. Both are the event's time for a single event.
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}
