package recovery

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// A copy that has taken over publishes results like any other database, although it may have called
// a sandbox. Kafka cannot tell those from the results of a successor, so the operator decides. A
// successor's results are imported. A copy's are never repaired: production gets an empty Kafka,
// and recovers as after the loss of both stores. A copy's records would otherwise stay in Kafka,
// where the webhooks, the audit and every later recovery would have to skip them.

// Foreign describes what was published while another database owned Kafka. If this database had also lost commits of its
// own, they are included.
type Foreign struct {
	// Identities is empty if the other database has used the identity of this one, as a disk snapshot does.
	Identities []dbidentity.ForeignIdentity `json:"identities"`
	// From and To are the times of the first and the last lost event. Both are zero if there is none.
	From time.Time `json:"since,omitzero"`
	To   time.Time `json:"until,omitzero"`
	// Calls lists the results of calls, oldest first.
	Calls []ForeignCall `json:"calls"`
	// JournalEntries counts the operator actions and the versions of files.
	JournalEntries int `json:"journalEntries"`
	// Import reports whether the operator has chosen to import all of this.
	Import bool `json:"import"`
}

// ForeignCall is the published result of a call.
type ForeignCall struct {
	Time        time.Time `json:"finishedAt"`
	Source      string    `json:"source"`
	AggregateID string    `json:"aggregateId"`
	Saga        string    `json:"sagaId"`
	Destination string    `json:"destination"`
	// Result is StepSucceeded, StepFailed or StepUndone.
	Result string `json:"result"`
}

// ForeignError reports that a recovery cannot continue without Config.ImportForeign. Nothing was changed.
type ForeignError struct {
	// Takeover is Config.Takeover, which the next command must repeat.
	Takeover string
}

func (e *ForeignError) Error() string {
	// The copy precedes the import even if that is likelier, because a wrong import is never noticed.
	choice := suggest.Ask("Was the other database your production, and did all the listed calls go to your real destinations?",
		suggest.Answer{If: "you are unsure", Note: "look them up there first, because an import cannot be undone"},
		suggest.Answer{
			If:   "it was a copy, or some calls went to a sandbox",
			Note: `production needs an empty Kafka: follow "Recover after a copy has run" in the guide "Recover from a disaster"`,
		},
		suggest.ImportForeignResults().If("both are true, as when you have restored a backup from before a failover").
			WithNote("its calls then count as made, and its files and operator actions are restored").WithTakeover(e.Takeover),
		suggest.Answer{If: "the other database is the one to keep", Note: "do not recover this one"})
	return "Kafka has results that may be those of another database; nothing was changed. " + choice.String()
}

// awaitsChoice reports whether the recovery must not begin unless the operator chooses to import foreign results.
func (r *Report) awaitsChoice() bool { return r.Foreign != nil && !r.Foreign.Import }

// assessForeign sets Report.Foreign if another database may have written the lost events.
func (r *Recovery) assessForeign(ctx context.Context, out *Report) error {
	if out.From.IsZero() {
		return r.rejectForeignChoice()
	}
	identities, used, err := r.identity.ForeignIdentities(ctx)
	if err != nil {
		return err
	}
	chosenEarlier := out.state.ImportsForeign()
	superseded := used && len(identities) > 0 // an unused database has no history to prefer to Kafka's
	if !superseded && !out.lacksResultsWithoutRestart() && !chosenEarlier {
		return r.rejectForeignChoice()
	}
	from, to := out.lost.period()
	out.Foreign = &Foreign{
		Identities: identities, From: from, To: to,
		Calls: out.lost.calls(), JournalEntries: len(out.lost.journal), Import: r.cfg.ImportForeign || chosenEarlier,
	}
	return nil
}

// rejectForeignChoice returns an error if the operator has answered a question that the recovery does not ask.
func (r *Recovery) rejectForeignChoice() error {
	if !r.cfg.ImportForeign {
		return nil
	}
	return fmt.Errorf("%w: --foreign-results does not apply, because no other database has used this Kafka cluster", ErrInvalid)
}

// lacksResultsWithoutRestart reports whether Kafka has results that the database cannot have lost. A restore or a failover
// starts a new server instance, even if it only loads a dump. So another database wrote them under the same identity.
func (r *Report) lacksResultsWithoutRestart() bool {
	if r.state.Unfinished() { // the earlier run has marked the instance as checked
		return false
	}
	return !r.state.History.Restarted && r.lost.hasOwnEvents()
}

// LostSpan returns the time between the first and the last event that Kafka has and the database lacks.
func (r *Report) LostSpan() time.Duration {
	if r.lost == nil {
		return 0
	}
	from, to := r.lost.period()
	return to.Sub(from)
}

// period returns the times of the first and the last event, by the clock of the database that wrote them.
func (h *history) period() (from, to time.Time) {
	for _, e := range h.all {
		at := e.id.Time().UTC()
		if from.IsZero() || at.Before(from) {
			from = at
		}
		if at.After(to) {
			to = at
		}
	}
	return from, to
}

// calls returns the results of steps, oldest first.
func (h *history) calls() []ForeignCall {
	calls := []ForeignCall{}
	for id, steps := range h.steps {
		for _, step := range steps {
			e := h.byID[step.Event]
			calls = append(calls, ForeignCall{
				Time: e.id.Time().UTC(), Source: e.source, AggregateID: e.key, Saga: id.String(), Destination: step.Dest, Result: e.eventType,
			})
		}
	}
	slices.SortFunc(calls, func(a, b ForeignCall) int { return a.Time.Compare(b.Time) })
	return calls
}
