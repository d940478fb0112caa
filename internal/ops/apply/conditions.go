package apply

import (
	"context"

	"github.com/ebbline/ebb/internal/ops/conditions"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// conditionWarnings says that waiting calls may need a choice because of version v, so that an operator can make it before
// their turn comes.
func (p *pass) conditionWarnings(ctx context.Context, v *sagastore.Version) []string {
	if !conditions.AreChangedBy(p.history.Versions, v) {
		return nil
	}
	waiting, err := p.Store.Views.CallsWaitingBefore(ctx, v)
	if err != nil {
		return []string{"its conditions change, and it may have waiting calls: " + err.Error()}
	}
	if waiting.Unsent == 0 {
		return nil
	}
	warning := "its conditions change while " + wording.Quantity(waiting.Unsent, "call") + wording.Agree(waiting.Unsent, " is", " are") +
		" waiting; a call on which the old and the new ones disagree needs action until you choose between them"
	if p.DryRun {
		return []string{warning}
	}
	return []string{warning + "; start with " + suggest.ShowConditions(v.Name, v.Version).Code()}
}
