package health

import (
	"context"
	"fmt"
	"strings"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// EventsHeld is the code of the events that a recovery has held for an operator's decision.
const EventsHeld inspect.Code = "events.held"

// checkHeld reports the held events of each source, even if it has been removed since.
func checkHeld(ctx context.Context, p *probe) error {
	if err := p.outdated(); err != nil {
		return err
	}
	counts, err := sagastore.CountHeld(ctx, p.Pool)
	if err != nil {
		return err
	}
	for _, c := range counts {
		p.report(inspect.Finding{
			Code: EventsHeld, Subject: "source " + c.Source, Since: c.Since,
			Message: fmt.Sprintf("source %s: %d events are held because a recovery could not tell their order, age or origin; "+
				"only their %s wait, including %s", c.Source, c.Events, explain.Nouns([]string{c.Source}), strings.Join(c.Aggregates, ", ")),
			Fix: explain.DeadLettersAdvice(sagastore.DeadLetterHeld, p.sources.Get(c.Source).Topic(p.Namespace)),
		})
	}
	return nil
}
