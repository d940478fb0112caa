package republish

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/suggest"
)

// SourceReport describes the recovery of one source.
type SourceReport struct {
	Source string `json:"source"`
	// Reasons explains why the source requires a recovery. If it is empty, nothing was changed.
	Reasons []string `json:"reasons"`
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
	// Finished reports whether the source can be streamed again.
	Finished bool `json:"finished"`
}

// Period is a period whose events the service must publish again.
type Period struct {
	Reason string `json:"reason"`
	// From is zero if the start is unknown.
	From time.Time `json:"since,omitzero"`
	To   time.Time `json:"until"`
}

func (r *SourceReport) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// addPeriod lists a period that ends at to, or now if that is zero.
func (r *SourceReport) addPeriod(reason string, from, to time.Time) {
	r.Periods = append(r.Periods, Period{Reason: reason, From: from, To: cmp.Or(to, time.Now())})
}

// Planned reports whether the source's rows were examined.
func (r *SourceReport) Planned() bool { return r.outbox.Exists() }

// PendingError means that a source's recovery requires an operator's decision. It names the command.
type PendingError string

func (e PendingError) Error() string { return string(e) }

// pending returns a [PendingError] that names the decisions that the recovery still requires, or nil.
func (r *SourceReport) pending(acceptLoss bool) error {
	var steps []string
	if len(r.Held) > 0 {
		steps = append(steps, fmt.Sprintf("%d rows are held: run %s to send them in the listed order, "+
			"or pass --release %[3]s:ID,%[3]s:ID to choose the rows and their order, and --skip-held to never send the rest",
			r.HeldCount, suggest.ReleaseHeldRows(r.Source).Code(), r.Source))
	}
	if len(r.Lost) > 0 && !acceptLoss {
		steps = append(steps, fmt.Sprintf("the service has lost %d events, and Ebb undoes none of them: reconcile them and advance the "+
			"service's sequences, then run %s", r.LostCount, suggest.AcceptLoss(r.Source).Code()))
	}
	if len(r.Periods) > 0 && !acceptLoss {
		steps = append(steps, fmt.Sprintf("have the service publish the events of the listed period again with their original IDs, "+
			"then run %s", suggest.AcceptLoss(r.Source).Code()))
	}
	if len(steps) == 0 {
		return nil
	}
	return PendingError("nothing was republished, and the source stays stopped; " + strings.Join(steps, "; "))
}

// reasonRequested is the reason that Config.Since adds.
const reasonRequested = "republishing was requested"

func onlyRequested(reasons []string) bool { return len(reasons) == 1 && reasons[0] == reasonRequested }

// Detected reports whether a loss was found, as opposed to republishing having only been requested.
func (l *Loss) Detected() bool { return len(l.Reasons) > 0 && !onlyRequested(l.Reasons) }

// Detected reports whether a loss was found or rows require a decision, as opposed to republishing
// having only been requested.
func (r *SourceReport) Detected() bool {
	return len(r.Reasons) > 0 && !onlyRequested(r.Reasons) || len(r.Lost)+len(r.Held) > 0
}
