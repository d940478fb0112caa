package health

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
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
			p.report(p.gapFinding(g))
		}
	}
	p.reportRunningRecovery()
	return nil
}

func (r *round) gapFinding(g cdc.Gap) inspect.Finding {
	message := g.Reason + "; events" + describePeriod(g) + " may not have been delivered"
	if len(g.Aggregates) > 0 {
		message += ", including those of " + strings.Join(g.Aggregates, ", ")
	}
	f := inspect.Finding{Code: gapCode(g.Cause), Subject: streamSubject(g.Source), Message: message, Since: g.FoundAt}
	f.Fix = r.recoverFix(g.Source)
	f.Headline = withHeadline(f).Headline
	repairedAt := lastRepaired(r.closed.Of(g.Source).With(g.Cause))
	switch {
	case g.Blocked && g.Cause.StopsStream():
		f.Headline = blockedHeadline(g)
		f.Fix = f.Fix.AddNote("lists the loss, and says how to resume")
	case g.Cause == cdc.Moved || r.isDatabaseStopped(): // another failover, or a copy, does not show that a repair has failed
	case !repairedAt.IsZero():
		f.Headline.Title += " again"
		f.Message += "; this has returned after the repair at " + formatTime(repairedAt)
		f.Fix = f.Fix.AddNote("repairs the loss but not its cause, so remove that first")
	}
	if waiting := r.waitingEvents(g.Source); waiting > 0 && g.Cause.StopsStream() {
		f.Headline.Detail += ", and at least " + wording.Quantity(waiting, "new event") + wording.Agree(waiting, " is", " are") + " waiting"
	}
	return f
}

// copyFinding returns the finding for a source whose database may be a copy.
func (p *probe) copyFinding(a cdc.Assessment) inspect.Finding {
	note := "changes nothing, and shows what it would send; if this is a copy, correct " + p.source.Outbox.Database +
		" and restart Ebb's services"
	f := inspect.Finding{
		Code: gapCode(cdc.Moved), Message: a.CopyReason(), Fix: suggest.Recover(p.sourceName()).DryRun().WithNote(note),
		Headline: wording.Headline{
			Title:  "Source may be a copy",
			Detail: "The database of " + describeSubject(p.subject) + " is at a new address, so Ebb reads no events from it",
		},
	}
	if p.isDatabaseStopped() {
		f.Fix = p.recoverFix(p.sourceName())
	}
	return f
}

// blockedHeadline says what a recovery has found, in place of what the gap only suspects.
func blockedHeadline(g cdc.Gap) wording.Headline {
	subject := describeSubject(streamSubject(g.Source))
	if g.LostEvents == 0 {
		return wording.Headline{Title: "Recovery needs a decision", Detail: "It cannot account for all events of " + subject}
	}
	return wording.Headline{
		Title:  "Service lost " + wording.Quantity(g.LostEvents, "event"),
		Detail: "The database of " + subject + " no longer has events that Ebb has received, so its recovery needs a decision",
	}
}

// waitingEvents returns the value of [audit.Coverage.Waiting] for a stream, or 0 if it is unknown.
func (r *round) waitingEvents(source string) int {
	all, _ := r.coverage() // checkAudit reports the error
	if i := slices.IndexFunc(all, func(c audit.Coverage) bool { return c.Source == source }); i >= 0 {
		return all[i].Waiting
	}
	return 0
}

// lastRepaired returns when the last of the gaps was repaired, or the zero time. Accepting a loss repairs nothing, and a
// gap that an operator has requested shows no fault.
func lastRepaired(gaps cdc.Gaps) (last time.Time) {
	for _, g := range gaps {
		if g.Resolution == cdc.Repaired && g.Cause != cdc.Requested && g.ClosedAt.After(last) {
			last = g.ClosedAt
		}
	}
	return last
}

// hasReturned reports whether a source has an open gap with a cause that was recently repaired.
func (r *round) hasReturned(source string, cause cdc.Cause) bool {
	return r.gaps.Of(source).Has(cause) && !lastRepaired(r.closed.Of(source).With(cause)).IsZero()
}

// resendMargin keeps a record that a repair has resent from counting as new, although its timestamp comes from
// another clock than the time of the repair.
const resendMargin = time.Second

// isRepairUnconfirmed reports whether a source was repaired, and its topic has had no event since. Resent rows prove
// nothing, because they do not pass through the publication and the slot.
func (r *round) isRepairUnconfirmed(s Source) bool {
	repairedAt := lastRepaired(r.closed.Of(s.Aggregate))
	return !repairedAt.IsZero() && s.LastEvent != nil && s.LastEvent.Before(repairedAt.Add(resendMargin))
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
