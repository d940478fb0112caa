package health

import (
	"context"
	"slices"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// AuditStalled is the code of a delivery audit that makes no progress, so that losses may go unnoticed.
const AuditStalled inspect.Code = "audit.stalled"

// checkAudit states how far a stream has been audited, and reports an audit that has stalled. What the
// audit finds is reported as gaps.
func checkAudit(_ context.Context, p *probe) error {
	all, err := p.coverage()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(c audit.Coverage) bool { return c.Source == p.sourceName() })
	if i < 0 {
		return skip("the source was removed")
	}
	c := all[i]
	state := c.Describe(formatTime)
	if c.SQL != "" {
		p.summarize("%s: %s", state, c.SQL)
	} else {
		p.summarize("%s", state)
	}
	if c.State != audit.Stalled {
		return nil
	}
	message := "the delivery audit has stalled, so lost events may go unnoticed; " + state
	if p.source == nil {
		message = audit.StreamName("") + ": " + message
	}
	fix := suggest.Fix{
		Note: "remove the cause, which the monitor's log may describe, or restart the monitor; the audit continues where it stopped",
	}
	p.report(inspect.Finding{Code: AuditStalled, Message: message, Fix: fix, Since: c.StalledAt})
	return nil
}
