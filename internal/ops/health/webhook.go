package health

import (
	"context"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// WebhookMissing is the code of a source whose service is owed outcomes, but whose file no longer says where to post them.
const WebhookMissing inspect.Code = "webhook.missing"

// checkWebhook reports a source that has lost its outcomes section.
func checkWebhook(_ context.Context, p *probe) error {
	owedSince, enabled := p.sources.WebhookSince(p.source.Aggregate)
	if enabled || owedSince.IsZero() {
		return nil
	}
	p.report(inspect.Finding{
		Code:    WebhookMissing,
		Message: "its file no longer has an `outcomes` section, so its outcomes wait until retention deletes them",
		Fix:     suggest.Apply().WithNote("first restore the section, or write `outcomes: none` if the service needs no more outcomes"),
	})
	return nil
}
