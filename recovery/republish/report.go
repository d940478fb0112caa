package republish

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/suggest"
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

// pending returns a [PendingError] that names the decisions that the recovery still requires, or nil.
func (r *Report) pending(acceptLoss bool) error {
	var steps []string
	if len(r.Lost) > 0 && !acceptLoss {
		steps = append(steps, fmt.Sprintf("the service has lost %d events, and Ebb undoes none of them: reconcile them and advance the "+
			"service's sequences, then run %s", r.LostCount, suggest.AcceptLoss(r.Source).Code()))
	}
	if len(r.Periods) > 0 && !acceptLoss {
		advice := "have the service publish the events of the listed period again with their original IDs, or reconcile them"
		if r.Source == "" {
			advice = "check that the services have the outcomes of the listed period"
		}
		steps = append(steps, fmt.Sprintf("events may be lost: %s, then run %s", advice, suggest.AcceptLoss(r.Source).Code()))
	}
	if len(steps) == 0 {
		return nil
	}
	if r.Finished {
		return PendingError(strings.Join(steps, "; "))
	}
	return PendingError("nothing was republished, and the stream stays stopped; " + strings.Join(steps, "; "))
}
