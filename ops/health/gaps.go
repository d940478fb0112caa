package health

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/ops/inspect"
)

// gapPrefix and its cause form the code of a gap.
const gapPrefix = "gap."

func gapCode(cause cdc.Cause) inspect.Code { return gapPrefix + inspect.Code(cause) }

// stopsStream reports whether f is a gap that stops its stream.
func stopsStream(f inspect.Finding) bool {
	cause, ok := strings.CutPrefix(string(f.Code), gapPrefix)
	return ok && cdc.Cause(cause).StopsStream()
}

// checkGaps reports each open gap. The probe of Ebb's own outbox also reports those of aggregate types
// without an active source, which have no probe.
func checkGaps(_ context.Context, p *probe) error {
	for _, g := range p.gaps {
		unprobed := p.source == nil && !slices.Contains(p.sources.Names(), g.Source)
		if g.Source == p.sourceName() || unprobed {
			f := p.gapFinding(g)
			f.Subject = streamSubject(g.Source)
			p.report(f)
		}
	}
	return nil
}

func (r *round) gapFinding(g cdc.Gap) inspect.Finding {
	message := g.Reason + "; events" + describePeriod(g) + " may not have been delivered"
	if len(g.Aggregates) > 0 {
		message += ", including those of " + strings.Join(g.Aggregates, ", ")
	}
	return inspect.Finding{Code: gapCode(g.Cause), Message: message, Fix: r.recoverFix(g.Source), Since: g.FoundAt}
}

func describePeriod(g cdc.Gap) string {
	to := g.To.Add(time.Second - 1).Truncate(time.Second) // the printed period must include its last event
	switch {
	case g.From.IsZero() && g.To.IsZero():
		return ""
	case g.From.IsZero():
		return " written until " + formatTime(to)
	case g.To.IsZero():
		return " written since " + formatTime(g.From)
	}
	return " written between " + formatTime(g.From) + " and " + formatTime(to)
}
