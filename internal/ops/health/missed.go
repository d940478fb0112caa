package health

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// EventsMissed is the code of the events that skipped a destination while it was inactive or did not list
// their type.
const EventsMissed inspect.Code = "events.missed"

// maxMissedExamples is the number of aggregates that a finding about missed events names.
const maxMissedExamples = 5

// checkMissed reports the events that a destination was meant to receive, in the order in which to replay them.
func checkMissed(ctx context.Context, p *probe) error {
	if err := p.outdated(); err != nil {
		return err
	}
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
	giveUp := accept.If("it does not, or the work has been done for every one of them")
	if hasBoth {
		giveUp = giveUp.WithNote("this also gives up on its events that cannot be replayed")
	}

	// Ebb cannot tell that another destination does the same work, so the answer that repeats none of it comes first.
	sendOthers := suggest.Answer{
		If:   "it does, but another destination or your own code has done some of its work",
		Note: "wait until those calls have finished; then add --except-ids to the replay, to leave out what is done",
	}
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
