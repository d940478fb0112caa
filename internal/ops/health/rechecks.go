package health

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// RecheckFailing is the code of a destination whose polls do not tell the state of the finished calls that webhooks have named.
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
			Message: fmt.Sprintf("destination %s: finished calls that a webhook has named may have failed (%d in all); "+
				"the oldest is %q of %s/%s: %s",
				f.Destination, f.Count, f.VendorID, f.AggregateType, f.AggregateID, f.Reason),
			Fix: suggest.ShowSaga(f.AggregateType + "/" + f.AggregateID).WithChoice(suggest.Ask("What does the API show for this call?",
				suggest.Answer{If: "another result"}.WithNote("correct the destination's poll, or start its process, and Ebb opens a conflict"),
				suggest.DismissWebhook(f.Destination, f.VendorID).If("the recorded result, so the order's undos and refunds may be sent"))),
		})
	}
	return nil
}
