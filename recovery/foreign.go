package recovery

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/dbidentity"
)

// A copy that has taken over publishes results like any other database, although it may have called a sandbox. Kafka
// cannot tell those from the results of a successor, so the operator decides.

// ForeignChoice says what a recovery does with the lost results if Kafka knows a foreign identity.
type ForeignChoice string

const (
	// ImportForeign restores the results and the journal, as after any other loss.
	ImportForeign ForeignChoice = "import"
	// DoubtForeign discards both, so the steps are in doubt.
	DoubtForeign ForeignChoice = "doubt"
)

// Foreign describes what was published while another database owned Kafka. If this database had also lost commits of its
// own, they are included.
type Foreign struct {
	Identities []dbidentity.ForeignIdentity `json:"identities"`
	// From and To are the times of the first and the last lost event. Both are zero if there is none.
	From time.Time `json:"since,omitzero"`
	To   time.Time `json:"until,omitzero"`
	// Calls lists the results of calls, oldest first.
	Calls []ForeignCall `json:"calls"`
	// JournalEntries counts the operator actions and the versions of files.
	JournalEntries int `json:"journalEntries"`
	// Choice is empty until the operator has chosen.
	Choice ForeignChoice `json:"choice,omitempty"`

	takeover bool // see Config.Takeover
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

// ForeignError reports that a recovery needs a [ForeignChoice]. Nothing was changed.
type ForeignError struct {
	// Takeover is Config.Takeover, which the next command must repeat.
	Takeover bool
}

func (e *ForeignError) Error() string {
	command := func(choice ForeignChoice) string {
		c := suggest.RecoverForeignResults(string(choice))
		if e.Takeover {
			c = c.WithTakeover()
		}
		return c.Code()
	}
	return "another database has used this Kafka cluster, and its results may be those of a copy; nothing was changed. " +
		"If that database is the one to keep, stop here. Otherwise, did it call your real destinations? " +
		"If not, or if you are unsure, run " + command(DoubtForeign) + ": each call is then looked up, resent if idempotent, or parked. " +
		"If it did, run " + command(ImportForeign) + ", which counts its calls as made"
}

// awaitsChoice reports whether the recovery must not begin before the operator has made a [ForeignChoice].
func (r *Report) awaitsChoice() bool { return r.Foreign != nil && r.Foreign.Choice == "" }

// foreignChoice returns the operator's choice, or "" if there is none.
func (r *Report) foreignChoice() ForeignChoice {
	if r.Foreign == nil {
		return ""
	}
	return r.Foreign.Choice
}

// assessForeign sets Report.Foreign, and removes the results that the operator doubts from the report's history.
func (r *Recovery) assessForeign(ctx context.Context, out *Report) error {
	var identities []dbidentity.ForeignIdentity
	if !out.From.IsZero() {
		var err error
		identities, err = r.identity.ForeignIdentities(ctx)
		if err != nil {
			return err
		}
	}
	choice := r.cfg.ForeignResults
	if len(identities) == 0 {
		if choice != "" {
			return fmt.Errorf("%w: --foreign-results does not apply, because no other database has used this Kafka cluster", ErrInvalid)
		}
		return nil
	}
	if earlier := ForeignChoice(out.state.ForeignResults()); earlier != "" {
		if choice != "" && choice != earlier {
			return fmt.Errorf("%w: the unfinished recovery was started with --foreign-results %s, which cannot be changed", ErrInvalid, earlier)
		}
		choice = earlier
	}
	out.Foreign = &Foreign{
		Identities: identities, Calls: out.lost.calls(), JournalEntries: len(out.lost.journal), Choice: choice, takeover: r.cfg.Takeover,
	}
	out.Foreign.From, out.Foreign.To = out.lost.period()
	if choice == DoubtForeign {
		out.lost.discardResults()
	}
	return nil
}

// LostSpan returns the time between the first and the last event that Kafka has and the database lacks.
func (r *Report) LostSpan() time.Duration {
	if r.lost == nil {
		return 0
	}
	first, last := r.lost.period()
	return last.Sub(first)
}

// period returns the times of the first and the last event, by the clock of the database that wrote them.
func (h *history) period() (first, last time.Time) {
	for _, e := range h.all {
		at := e.id.Time().UTC()
		if first.IsZero() || at.Before(first) {
			first = at
		}
		if at.After(last) {
			last = at
		}
	}
	return first, last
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

// discardResults removes everything that a recovery would believe. It keeps the IDs of the sagas, so that their later
// undos are in doubt too, and their revisions, because services ignore an outcome unless its revision is higher.
func (h *history) discardResults() {
	h.discarded = true
	h.journal = nil
	for id := range h.steps {
		h.steps[id] = nil
	}
	for _, events := range h.sagas {
		for i, e := range events {
			events[i].PublishedSaga = saga.PublishedSaga{ID: e.ID, Revision: e.Revision}
		}
	}
}
