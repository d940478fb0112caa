package health

import (
	"context"
	"strings"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// SourceDropsCalls is the code of a source whose registered destinations would be refused for their on_rejected or when.
const SourceDropsCalls inspect.Code = "source.drops-calls"

// checkDroppedCalls reports the files of an earlier release that let an order end without a call that it needs.
// Like checkRepeats, it only warns.
func checkDroppedCalls(ctx context.Context, p *probe) error {
	messages, err := p.problemsOfRegisteredFiles(ctx, destinations.CheckDroppedCalls)
	if err != nil {
		return err
	}
	if len(messages) == 0 {
		return nil
	}
	note := "correct those files, as " + suggest.Check().Code() + " advises; then " + suggest.ApplyUnlessWatched()
	p.warn(SourceDropsCalls, suggest.Fix{Note: note}, "%s", strings.Join(messages, "; "))
	return nil
}
