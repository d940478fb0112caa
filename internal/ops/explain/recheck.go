package explain

import (
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// RecheckChoice is the question about a webhook whose polls do not tell the state of a finished call.
func RecheckChoice(destination, vendorID string) suggest.Choice {
	changed := suggest.Answer{If: "it does not"}.WithNote("correct the destination's poll, or start its process, and Ebb opens a conflict")
	unchanged := suggest.DismissWebhook(destination, vendorID).If("it does, and Ebb may send the order's undos and refunds")
	return suggest.Ask("Does the API still show the recorded result?", changed, unchanged)
}

// overdueRecheckHeadline is that of a step that waits for r.
func overdueRecheckHeadline(r *saga.OpenRecheck) wording.Headline {
	return wording.Headline{
		Title:  "Webhooks not checked",
		Detail: "The call to " + r.Dest + " may have failed since it finished, so Ebb pays nothing back yet",
	}
}
