package health

import (
	"context"
	"strings"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// SourceRepeats is the code of a source whose registered files would be refused for their rules in unique_by.
const SourceRepeats inspect.Code = "source.repeats"

// checkRepeats reports a source that an earlier release has registered without the rules that are required now.
// That is only a warning, so that it does not fail the deployment which upgrades Ebb.
func checkRepeats(ctx context.Context, p *probe) error {
	messages, err := p.problemsOfRegisteredFiles(ctx, destinations.CheckRepeats)
	if err != nil {
		return err
	}
	if len(messages) == 0 {
		return nil
	}
	note := "correct unique_by in " + p.source.File + ", as " + suggest.Check().Code() + " advises; then " + suggest.ApplyUnlessWatched()
	p.warn(SourceRepeats, suggest.Fix{Note: note}, "%s", strings.Join(messages, "; "))
	return nil
}
