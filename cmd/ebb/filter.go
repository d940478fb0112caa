package main

import (
	"os"
	"time"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
)

// filterFlags selects sagas. Every command that lists sagas or acts on them has the same flags, so
// that a list previews an action.
type filterFlags struct {
	Source        string          `help:"Select the sagas of this source." placeholder:"NAME" nonempty:""`
	IDs           *inspect.IDList `help:"Select the aggregates, sagas or idempotency keys listed in this file, one per line." name:"ids" placeholder:"FILE"`
	ExceptIDs     *inspect.IDList `help:"Omit the aggregates, sagas or idempotency keys listed in this file, one per line." name:"except-ids" placeholder:"FILE"`
	Customer      string          `help:"Select the aggregates of this customer." placeholder:"ID" nonempty:""`
	Status        string          `help:"Select the aggregates with this status: needs-action, waiting, in-progress, partly-undone, undone, change-rejected or completed." placeholder:"STATUS" nonempty:""`
	State         string          `help:"Select sagas in this state: RUNNING, FAILING, COMPENSATING, COMPLETED, COMPENSATED or PARTIALLY_COMPENSATED. OPEN matches the first three, and FINISHED the rest." placeholder:"STATE" nonempty:""`
	EffectRemains bool            `help:"Select sagas in which an operator skipped an undo, or a call that was in doubt."`
	Destination   string          `help:"Select sagas with a step at this destination." placeholder:"NAME" nonempty:""`
	Direction     string          `help:"Select sagas with a step in this direction: do or undo." placeholder:"DIRECTION" nonempty:""`
	Step          string          `help:"Select sagas with a step in this state: ACTIVE, PARKED, HELD (parked by a compensation hold) or REJECTED." placeholder:"STATE" nonempty:""`
	Code          string          `help:"Select sagas with a step that is retrying, parked or rejected for this reason, such as rejected or key_expired." placeholder:"CODE" nonempty:""`
	Error         string          `help:"Select sagas with such a step by the API's own error, its HTTP status, or both, such as '409 balance_insufficient'. A failure without a response has a name such as timeout. With --code, give the whole error." placeholder:"ERROR" nonempty:""`
	Since         time.Time       `help:"Select sagas whose event occurred at or after this time, such as ${times}." placeholder:"TIME" nonempty:""`
	Until         time.Time       `help:"Select sagas whose event occurred before this time." placeholder:"TIME" nonempty:""`
	RejectedSince time.Time       `help:"Select sagas that a rejection failed at or after this time." placeholder:"TIME" nonempty:""`
	RejectedUntil time.Time       `help:"Select sagas that a rejection failed before this time." placeholder:"TIME" nonempty:""`
}

// readIDList reads the file of --ids or --except-ids.
func readIDList(path string) (*inspect.IDList, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return inspect.ParseIDList(string(text)), nil
}

// sagaFilter is an optional ID argument and the filter flags.
type sagaFilter struct {
	ID          string `arg:"" optional:"" help:"Aggregate (SOURCE/ID or ID) or saga ID." nonempty:""`
	filterFlags `group:"Filters"`
}

func (f sagaFilter) filter() inspect.Filter {
	return inspect.Filter{
		ID: f.ID, Source: f.Source, Customer: f.Customer, Status: wording.Status(f.Status), State: f.State,
		EffectRemains: f.EffectRemains, IDs: f.IDs, ExceptIDs: f.ExceptIDs,
		Destination: f.Destination, Direction: f.Direction, Step: f.Step, Code: saga.ReasonCode(f.Code), Error: f.Error,
		Since: f.Since, Until: f.Until, RejectedSince: f.RejectedSince, RejectedUntil: f.RejectedUntil,
	}.Normalize()
}
