package recovery

import (
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Loss is data that recovery cannot restore, or a period in which data loss cannot be ruled out.
type Loss struct {
	// Description describes the loss, with the IDs that an operator needs to find it in external
	// systems.
	Description string `json:"what"`
	// From and To bound the affected period. Both are the event's time for a single event.
	From time.Time `json:"since"`
	To   time.Time `json:"until"`
}

// LossError reports losses that the operator has not accepted. Services cannot start until they are
// accepted.
type LossError struct {
	// From and To bound the period that covers all losses.
	From, To time.Time
	// Unproven is true if there is no evidence either way that the database lost commits.
	Unproven bool
	// Takeover is Config.Takeover, which the next command must repeat.
	Takeover string
}

func (e *LossError) Error() string {
	const layout = time.DateTime + "Z"
	choice := suggest.Ask("Have you reconciled that period with your external systems?",
		suggest.Answer{If: "you have not", Note: "do that first"}, suggest.AcceptLoss("").If("you have").WithTakeover(e.Takeover))
	if e.Unproven {
		nothingLost := suggest.RecoverNothingLost().If("you are certain that the database has every commit")
		choice.Answers = append(choice.Answers, nothingLost.WithTakeover(e.Takeover))
	}
	return fmt.Sprintf("cannot account for all events between %s and %s; services remain stopped. %s",
		e.From.UTC().Format(layout), e.To.Add(time.Second-1).UTC().Format(layout), choice)
}

// Err returns a [*ForeignError] if the operator must choose what to do with foreign results, or else a [*LossError] if
// the report lists losses that were not accepted. A [*MissingKeyError] takes its place if a key can still prevent one.
func (r *Report) Err() error {
	if r.awaitsChoice() {
		return &ForeignError{Takeover: r.takeover}
	}
	if len(r.Losses) == 0 || r.Accepted {
		return nil
	}
	if r.missingKey != nil && r.Changes == nil {
		return r.missingKey
	}
	e := &LossError{From: r.Losses[0].From, To: r.Losses[0].To, Unproven: r.Changes == nil && !r.provesLoss(), Takeover: r.takeover}
	for _, l := range r.Losses {
		if l.From.Before(e.From) {
			e.From = l.From
		}
		if l.To.After(e.To) {
			e.To = l.To
		}
	}
	return e
}

// provesLoss reports whether the database is known to have lost commits.
func (r *Report) provesLoss() bool {
	return len(r.Events) > 0 || r.state.Behind || r.state.Unfinished() && !r.state.Identity.From.IsZero()
}

// addLoss lists a loss at an unknown time in the lost period.
func (r *Report) addLoss(what string) {
	r.Losses = append(r.Losses, Loss{Description: what, From: r.From, To: r.To})
}
