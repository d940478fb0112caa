package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// EventsMissed is the code of the events that skipped a destination while it was inactive or did not list
// their type, and of the rows that were written while their source was removed.
const EventsMissed inspect.Code = "events.missed"

// maxMissedExamples is the number of aggregates that a finding about missed events names.
const maxMissedExamples = 5

// checkMissed reports the events that a destination was meant to receive, in the order in which to replay them.
func checkMissed(ctx context.Context, p *probe) error {
	missed, err := p.Store.Inbox.MissedEvents(ctx, maxMissedExamples)
	for _, m := range missed {
		p.report(missedFinding(m, missed))
	}
	return err
}

// missedFinding describes m, which is one of all. A destination can have both replayable and other events, and
// accepting the loss covers both.
func missedFinding(m sagastore.Missed, all []sagastore.Missed) inspect.Finding {
	hasBoth := slices.ContainsFunc(all, func(other sagastore.Missed) bool {
		return other.Destination == m.Destination && other.Replayable != m.Replayable
	})
	f := inspect.Finding{Code: EventsMissed, Subject: "destination " + m.Destination, Since: m.First}
	f.Message = fmt.Sprintf("destination %s missed %s while it was inactive or did not subscribe to them, including those of %s",
		m.Destination, wording.Quantity(m.Events, "event"), strings.Join(m.Aggregates, ", "))
	if m.Substituted > 0 {
		f.Message += fmt.Sprintf("; for %s of these events, %s has made or may still make a call for the same %s, "+
			"and has been changed or removed since", wording.Number(m.Substituted), strings.Join(m.Substitutes, " or "), wording.Noun(m.Source))
	}
	// The period may include other events that the destination has never received.
	replay := suggest.Replay(m.Destination, m.First, m.Last)
	accept := suggest.AcceptMissedEvents(m.Destination)
	question := "Does " + m.Destination + " need these events?"
	if !m.Replayable {
		f.Message += "; they cannot be replayed, because they were erased or have expired, their aggregates were canceled afterward, " +
			"or it has received later events of their aggregates"
		if hasBoth {
			f.Fix = suggest.Fix{Note: "first decide about the events of " + m.Destination + " that can be replayed"}
			return f
		}
		manual := suggest.Answer{If: "it does", Note: "apply them at the destination yourself"}
		f.Fix = accept.WithChoice(suggest.Ask(question, manual, accept.If("it does not, or has them now")))
		return f
	}
	sendAll := replay
	if order := replayOrder(m.Source, all); len(order) > 1 {
		f.Message += "; replay in this order, and let each finish before the next: " + strings.Join(order, ", ")
		sendAll = replay.AndWait()
	}
	send := sendAll.If("it does, and nothing else has done its work").
		WithNote("a call that would be out of order is skipped; check whether its order lacks anything, settle that, and accept the loss")
	giveUp := accept.If("it does not, or another destination or your own code has done its work")
	if hasBoth {
		giveUp = giveUp.WithNote("this also gives up on its events that cannot be replayed")
	}
	if m.Substituted == 0 {
		f.Fix = replay.WithChoice(suggest.Ask(question, send, giveUp))
		return f
	}

	// A replay of the whole period could repeat the work of a substitute, such as a former provider's charges.
	substitute := strings.Join(m.Substitutes, " or ")
	sendOthers := suggest.Answer{
		If:   "it does, and " + substitute + " does the same work",
		Note: "wait until the calls of " + substitute + " have finished; then add --except-ids to the replay, to leave out what is done",
	}
	send.If = "it does, and no other destination does the same work"
	giveUp.If = "it does not, or the work has been done for every one of them"
	f.Fix = replay.WithChoice(suggest.Ask(question, sendOthers, send, giveUp))
	return f
}

// replayOrder returns the destinations of a source that have events to replay, in the order of all.
func replayOrder(source string, all []sagastore.Missed) []string {
	var names []string
	for _, m := range all {
		if m.Source == source && m.Replayable {
			names = append(names, m.Destination)
		}
	}
	return names
}

// interruption is a period in which a source was removed.
type interruption struct{ from, to time.Time }

// longestTransaction is how long before a source's removal a row may have been written without being streamed.
const longestTransaction = time.Hour

// sourceInterruptions returns the periods in which the table of an active source was not streamed, and that
// ended after a time. They start at whole seconds, and never before the table was first streamed.
func sourceInterruptions(latest *sources.Version, set sources.Set, after time.Time) (found []interruption) {
	var firstAdded time.Time
	var removal *sources.Version
	for _, v := range set {
		switch {
		case v.Aggregate != latest.Aggregate:
		case !v.HasStream() || v.Outbox.Table != latest.Outbox.Table:
			firstAdded = time.Time{}
			removal = nil
		case firstAdded.IsZero():
			firstAdded = v.AppliedAt.Add(time.Second)
		case v.Removed:
			removal = v
		case removal != nil && v.AppliedAt.After(after):
			from := slices.MaxFunc([]time.Time{firstAdded, removal.AppliedAt.Add(-longestTransaction)}, time.Time.Compare)
			found = append(found, interruption{from: from.Truncate(time.Second), to: v.AppliedAt})
			removal = nil
		default:
			removal = nil
		}
	}
	return found
}

// openInterruptions returns those of a source that no backfill has covered, and whose loss was not accepted.
func openInterruptions(ctx context.Context, pool *pgxpool.Pool, latest *sources.Version, set sources.Set) ([]interruption, error) {
	if !latest.HasStream() || len(sourceInterruptions(latest, set, time.Time{})) == 0 {
		return nil, nil
	}
	acceptedAt, err := sagastore.LossAcceptedAt(ctx, pool, "source", latest.Aggregate)
	if err != nil {
		return nil, err
	}
	backfills, err := cdc.Backfills(ctx, pool)
	if err != nil {
		return nil, err
	}
	backfills = backfills.Of(latest.Aggregate)
	return slices.DeleteFunc(sourceInterruptions(latest, set, acceptedAt), func(i interruption) bool {
		return slices.ContainsFunc(backfills, func(g cdc.Gap) bool { return !g.From.After(i.from) && g.ClosedAt.After(i.to) })
	}), nil
}

// AcceptMissedRows ends the finding about the rows that were written while a source was removed. It reports
// whether there was one.
func AcceptMissedRows(ctx context.Context, pool *pgxpool.Pool, source string, by sagastore.Action) (bool, error) {
	set, err := sources.Load(ctx, pool)
	if err != nil {
		return false, err
	}
	periods, err := openInterruptions(ctx, pool, set.Get(source), set)
	if err != nil {
		return false, err
	}
	if len(periods) == 0 {
		return false, nil
	}
	return true, sagastore.AcceptLoss(ctx, pool, "source", source, by)
}

// checkRemovals reports a source that was removed and added again.
func checkRemovals(ctx context.Context, p *probe) error {
	if !p.source.HasStream() {
		return errNoTable
	}
	periods, err := openInterruptions(ctx, p.Pool, p.source, p.sources)
	if err != nil {
		return err
	}
	if len(periods) == 0 {
		return nil
	}
	missed := interruption{from: periods[0].from, to: periods[len(periods)-1].to}
	fix, err := p.backfillFix(ctx, missed)
	if err != nil {
		return err
	}
	p.report(inspect.Finding{
		Code: EventsMissed, Since: periods[0].to, Fix: fix,
		Message: "it was removed and added again, so rows written until " + formatTime(missed.to) + " may not have been sent",
	})
	return nil
}

func (p *probe) backfillFix(ctx context.Context, missed interruption) (suggest.Fix, error) {
	const question = "Do those rows need delivery?"
	accept := suggest.AcceptLoss(p.sourceName()).If("they do not, or no longer")
	if p.source.Outbox.RowsDeleted() {
		publish := suggest.Answer{If: "they do", Note: "have the service publish them again"}
		return suggest.Fix{Choice: suggest.Ask(question, publish, accept)}, nil
	}
	db, err := p.database(ctx)
	if err != nil {
		return suggest.Fix{}, err
	}
	layout, err := cdc.ReadLayout(ctx, db, p.source.Spec)
	if err != nil {
		return suggest.Fix{}, err
	}
	if !layout.Dated() {
		backfill := suggest.Backfill(p.sourceName(), time.Time{})
		sendAll := backfill.If("they do").WithNote("this includes all rows from before the source")
		return backfill.WithChoice(suggest.Ask(question, sendAll, accept)), nil
	}
	backfill := suggest.Backfill(p.sourceName(), missed.from)
	return backfill.WithChoice(suggest.Ask(question, backfill.If("they do"), accept)), nil
}
