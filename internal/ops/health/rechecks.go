package health

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// RecheckFailing is the code of a destination whose polls do not tell the state of the finished calls that webhooks have named.
const RecheckFailing inspect.Code = "recheck.failing"

// checkRechecks only warns while no order needs action, because most webhooks repeat what Ebb knows.
func checkRechecks(ctx context.Context, p *probe) error {
	if err := p.outdated(); err != nil {
		return err
	}
	found, err := sagastore.FindFailingRechecks(ctx, p.Pool)
	if err != nil {
		return err
	}
	for _, f := range found {
		severity := inspect.Warning
		if f.NeedsAction {
			severity = inspect.Error
		}
		p.report(inspect.Finding{
			Code: RecheckFailing, Severity: severity, Subject: "destination " + f.Destination, Since: f.Since,
			Message: fmt.Sprintf("destination %s: finished calls that a webhook has named may have failed (%d in all); "+
				"the oldest is %q of %s/%s: %s",
				f.Destination, f.Count, f.VendorID, f.AggregateType, f.AggregateID, f.Reason),
			Fix: suggest.ShowSaga(f.AggregateType + "/" + f.AggregateID).WithChoice(explain.RecheckChoice(f.Destination, f.VendorID)),
		})
	}
	return nil
}
