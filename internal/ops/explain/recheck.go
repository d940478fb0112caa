package explain

import (
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// RecheckChoice is the question about a webhook whose polls do not tell the state of a finished call.
func RecheckChoice(destination, vendorID string) suggest.Choice {
	changed := suggest.Answer{If: "another result"}.WithNote("correct the destination's poll, or start its process, and Ebb opens a conflict")
	unchanged := suggest.DismissWebhook(destination, vendorID).If("the recorded result, so the order's undos and refunds may be sent")
	return suggest.Ask("What does the API show for this call?", changed, unchanged)
}

// overdueRecheckHeadline is that of a step that waits for r.
func overdueRecheckHeadline(r *saga.OpenRecheck) wording.Headline {
	return wording.Headline{
		Title:  "Webhooks not checked",
		Detail: "The call to " + r.Dest + " may have failed since it finished, so Ebb pays nothing back yet",
	}
}
