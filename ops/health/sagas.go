package health

import (
	"context"

	"github.com/ebbline/ebb/ops/inspect"
)

// Codes of the findings about aggregates that cannot proceed.
const (
	DestinationPaused        Code = "destination.paused"
	DestinationMisconfigured Code = "destination.misconfigured"
	DestinationFailing       Code = "destination.failing"
	DestinationBlocked       Code = "destination.blocked"
	DestinationBehind        Code = "destination.behind"
	DestinationHeld          Code = "destination.held"
	SagaUnattended           Code = "saga.unattended"
	SagaInDoubt              Code = "saga.in-doubt"
	SagaParked               Code = "saga.parked"
	CancelSkipped            Code = "cancel.skipped"
	CancelUnmatched          Code = "cancel.unmatched"
	DeadLetters              Code = "dlq.open"
)

var causeCodes = map[inspect.Kind]Code{
	inspect.Paused:          DestinationPaused,
	inspect.Misconfigured:   DestinationMisconfigured,
	inspect.Failing:         DestinationFailing,
	inspect.Blocked:         DestinationBlocked,
	inspect.Busy:            DestinationBehind,
	inspect.Held:            DestinationHeld,
	inspect.Unattended:      SagaUnattended,
	inspect.InDoubt:         SagaInDoubt,
	inspect.Decision:        SagaParked,
	inspect.NotCanceled:     CancelSkipped,
	inspect.Unreadable:      DeadLetters,
	inspect.UnmatchedCancel: CancelUnmatched,
}

// checkSteps reports why aggregates are blocked, in the words of `ebb why`.
func checkSteps(_ context.Context, p *probe) error {
	work, err := p.work()
	if err != nil {
		return err
	}
	for _, c := range work.Blocked {
		f := Finding{Code: causeCodes[c.Kind], Message: c.What, Fix: parseFix(c.Next), Since: c.Since}
		if c.Alternative != "" {
			f.Alternative = new(parseFix(c.Alternative))
		}
		if c.Destination != "" {
			f.Subject = "destination " + c.Destination
		}
		f.Impact = &Impact{
			Destination: c.Destination, Aggregates: c.Aggregates, Approximate: c.Approximate,
			Amounts: c.Amounts, UnknownAmounts: c.UnknownAmounts, OldestSource: c.OldestAggregate, OldestID: c.Oldest,
			Hold: c.Hold, Cause: c,
		}
		p.report(f)
	}
	return nil
}
