package health

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// RecheckFailing is the code of a destination that cannot be polled for the finished calls that webhooks have named.
const RecheckFailing inspect.Code = "recheck.failing"

// checkRechecks only warns, because most webhooks repeat what Ebb knows.
func checkRechecks(ctx context.Context, p *probe) error {
	if err := p.outdated(); err != nil {
		return err
	}
	found, err := sagastore.FindFailingRechecks(ctx, p.Pool)
	if err != nil {
		return err
	}
	for _, f := range found {
		p.report(inspect.Finding{
			Code: RecheckFailing, Severity: inspect.Warning, Subject: "destination " + f.Destination, Since: f.Since,
			Message: fmt.Sprintf("destination %s: finished calls that a webhook has named cannot be polled (%d in all); the oldest is of %s/%s: %s",
				f.Destination, f.Count, f.AggregateType, f.AggregateID, f.Reason),
			Fix: suggest.Fix{Note: "Ebb keeps polling; if the API is working, correct the destination's poll"},
		})
	}
	return nil
}
