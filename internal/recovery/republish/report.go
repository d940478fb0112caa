package republish

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Report describes the repair of one stream.
type Report struct {
	// Source is "" for Ebb's own outbox.
	Source string `json:"source"`
	// Reasons explains why the stream requires a repair. If it is empty, nothing was changed.
	Reasons []string `json:"reasons"`
	// Detected is false if there is no reason other than a request to republish.
	Detected bool `json:"-"`
	// Planned reports whether the stream's rows were examined.
	Planned bool `json:"-"`
	// Window is nil if no rows of a source's table were compared.
	Window *Window `json:"compared,omitempty"`
	Plan
	// Events is the number of rows that were, or would be, republished.
	Events int `json:"events"`
	// LostCount counts the events that the table no longer has. Lost lists the first [MaxListed].
	LostCount int         `json:"lostCount"`
	Lost      []LostEvent `json:"lost"`
	// HighestEventID and HighestAggregateID are the highest integer IDs that Ebb has seen. They are set
	// only together with Lost.
	HighestEventID     int64 `json:"highestEventId,omitempty"`
	HighestAggregateID int64 `json:"highestAggregateId,omitempty"`
	// SQL advances the table's ID sequence past the lost events. The owner of the table must run it.
	SQL string `json:"sql,omitempty"`
	// Periods lists the periods whose events Ebb cannot republish.
	Periods []Period `json:"periods"`
	Notes   []string `json:"notes"`
	// Outcomes is the number of outcomes that were resent.
	Outcomes int `json:"outcomes"`
	// Finished reports whether the stream may be read again.
	Finished bool `json:"finished"`
	// MayBeCopy is the result of [cdc.Assessment.MayBeCopy].
	MayBeCopy bool `json:"-"`

	// unrelated is set if the table is in another database than before, and shares no event with Ebb.
	unrelated bool
}

// Period is a period whose events may be lost.
type Period struct {
	Reason string `json:"reason"`
	// From is zero if the start is unknown.
	From time.Time `json:"since,omitzero"`
	To   time.Time `json:"until"`

	gap cdc.Gap // the one that cannot be repaired
}

func (r *Report) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// addPeriod lists the period of a gap that cannot be repaired.
func (r *Report) addPeriod(reason string, g cdc.Gap) {
	r.Periods = append(r.Periods, Period{Reason: reason, From: g.From, To: cmp.Or(g.To, time.Now()), gap: g})
}

// repairs reports whether resending the planned rows leaves nothing of a gap missing.
func (r *Report) repairs(g cdc.Gap) bool {
	if r.LostCount > 0 && (g.Cause == cdc.Moved || g.Cause == cdc.RowsVanished) {
		return false
	}
	return !slices.ContainsFunc(r.Periods, func(p Period) bool { return p.gap.Cause == g.Cause && p.gap.Key == g.Key })
}

// losesStoppedEvents reports whether a gap that stops the stream cannot be repaired.
func (r *Report) losesStoppedEvents() bool {
	return r.LostCount > 0 || slices.ContainsFunc(r.Periods, func(p Period) bool { return p.gap.Cause.StopsStream() })
}

// resolution returns how a finished run closes the gaps that stop the stream.
func (r *Report) resolution() cdc.Resolution {
	if r.losesStoppedEvents() {
		return cdc.Accepted
	}
	return cdc.Repaired
}

// blocked reports whether the stream must stay stopped until the operator accepts a loss. Only a
// gap that has stopped the stream can block it. For example, a lost slot can, but a row that the
// audit found missing cannot.
func (r *Report) blocked(acceptLoss bool) bool {
	return r.losesStoppedEvents() && !acceptLoss
}

// PendingError means that a repair requires an operator's decision. It names the command.
type PendingError string

func (e PendingError) Error() string { return string(e) }

// pending returns a [PendingError] that names the decision that the recovery still requires, or nil.
func (r *Report) pending(acceptLoss bool) error {
	if acceptLoss || len(r.Lost) == 0 && len(r.Periods) == 0 && !r.MayBeCopy {
		return nil
	}
	var problems []string
	if !r.Finished {
		problems = append(problems, "nothing was republished, and the stream stays stopped")
	}
	if len(r.Lost) > 0 {
		problems = append(problems, fmt.Sprintf("the service has lost %d events, and Ebb undoes none of them", r.LostCount))
	}
	if len(r.Periods) > 0 {
		problems = append(problems, "events may be lost")
	}
	return PendingError(strings.Join(problems, "; ") + ". " + r.choice().String())
}

// choice returns the question that decides whether to accept the listed losses.
//
// Ebb cannot tell a restore of the service's database from a copy of another environment's. Both lack events that
// it knows, and may have rows that it does not.
func (r *Report) choice() suggest.Choice {
	if r.MayBeCopy {
		return r.newAddressChoice()
	}
	accept := suggest.AcceptLoss(r.Source)
	if len(r.Lost) == 0 && !r.unrelated {
		return suggest.Ask("Have you made up for the loss?", suggest.Answer{If: "you have not", Note: "do that first"}, accept.If(r.amends()))
	}
	copied := r.removeIf("it is a copy from elsewhere, such as production's in staging")
	own := accept.If(r.withAmends("it is the service's own")).
		WithNote("that sends " + wording.Quantity(r.New, "new event") + " to the destinations")
	if r.unrelated {
		return suggest.Ask("The table has none of the events that Ebb knows. Is this the service's own database?", copied, own)
	}
	return suggest.Ask("Is this the service's own database?", own, copied)
}

// newAddressChoice is the choice for a database that may be a copy. Its answers first ask which address the service uses,
// because a clone that the secret names by mistake is a copy too, but must not be added again.
func (r *Report) newAddressChoice() suggest.Choice {
	misdirected := suggest.Answer{
		If:   "the service still uses the previous address",
		Note: "correct the secret that outbox.database refers to, and restart Ebb's services",
	}
	own := suggest.AcceptLoss(r.Source).If(r.withAmends("the service itself now uses this address, and the data is its own")).
		WithNote("that sends all events of this database that Ebb does not know to the destinations") // r.New omits the slot's backlog
	copied := r.removeIf("the service itself now uses this address, and its data was copied from elsewhere, such as production's in staging")
	return suggest.Ask("The database is at a new address. Is this the service's own database?", misdirected, own, copied)
}

// removeIf returns the answer that leaves the rows of a copy unsent.
func (r *Report) removeIf(condition string) suggest.Answer {
	return suggest.ForceRemoveSource(r.Source).If(condition).
		WithNote("then add it again with " + suggest.Apply().Code() + ", and answer that none of the copied rows needs delivery")
}

// amends returns the condition that the operator has made up for the listed losses, or "" if there are none.
func (r *Report) amends() string {
	var work []string
	if len(r.Lost) > 0 {
		work = append(work, "reconciled the lost events and advanced the service's sequences")
	}
	if len(r.Periods) > 0 && r.Source == "" {
		work = append(work, "checked that the services have the outcomes of the listed period")
	} else if len(r.Periods) > 0 {
		work = append(work, "had the service publish the events of the listed period again with their original IDs, or reconciled them")
	}
	if len(work) == 0 {
		return ""
	}
	return "you have " + strings.Join(work, ", and ")
}

// withAmends extends the condition for accepting a loss with what the operator must have put right first, if anything.
func (r *Report) withAmends(condition string) string {
	amends := r.amends()
	if amends == "" {
		return condition
	}
	return condition + ", and " + amends
}
