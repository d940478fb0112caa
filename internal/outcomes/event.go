package outcomes

import (
	"fmt"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// RepeatError reports that an event is a repeat, and so will never have an outcome.
type RepeatError struct {
	EventID string
	// RepeatOf is the ID of the event that it repeats, or empty if that is unknown.
	RepeatOf string
}

func (e *RepeatError) Error() string {
	original := "an earlier event"
	if e.RepeatOf != "" {
		original = "event " + e.RepeatOf
	}
	return fmt.Sprintf("event %s repeats %s according to unique_by, so it makes no calls and has no outcome", e.EventID, original)
}

// Event names one event of an aggregate.
type Event struct {
	Aggregate sagastore.Key
	// ID is the ID with which the service published the event.
	ID string
}

// endsWait reports whether the saga has finished, or now depends on an operator or on the result of
// a pending step. A revision above zero does not tell: a saga that continues after 3-D Secure still
// has the revision of its pending outcome.
func (o *Outcome) endsWait() bool {
	switch o.State {
	case saga.Completed.String(), saga.PartiallyCompleted, saga.Compensated.String(), saga.PartiallyCompensated:
		return true
	}
	for _, r := range o.Results {
		if r.State == saga.OutcomePending.String() {
			return true
		}
	}
	return o.RequiresAction
}

func noSagaError(e Event) error {
	return fmt.Errorf("%w for event %s of %s: it has not been consumed yet, is a dead letter, has no destination, or was deleted",
		sagastore.ErrNoSaga, e.ID, e.Aggregate)
}
