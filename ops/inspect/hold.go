package inspect

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/internal/wording"
)

// Hold says what started a compensation hold.
type Hold struct {
	// Version is the version of the destination's file whose rejections started the hold.
	Version int `json:"version"`
	// Reason describes those rejections in a sentence that names the version.
	Reason string `json:"reason"`
	// Undone is the number of aggregates that they had failed before the hold began. ReadWork sets it.
	Undone int64 `json:"undone"`
	// UndoneFilter selects those aggregates, and ListUndone is the ebb command that lists them, without the
	// program name. Both are zero if the hold began under a former name of the destination.
	UndoneFilter Filter   `json:"-"`
	ListUndone   []string `json:"listUndoneArgs,omitempty"`
}

// DescribeUndone returns a clause such as "5 bookings were already undone", or "" if none were.
func (h *Hold) DescribeUndone() string {
	if h.Undone == 0 {
		return ""
	}
	return Count(int(h.Undone), []string{h.UndoneFilter.Source}) + wording.Agree(h.Undone, " was", " were") + " already undone"
}

// countUndone sets Undone. It does nothing if h is nil.
func (h *Hold) countUndone(ctx context.Context, cfg StatusConfig) error {
	if h == nil || h.UndoneFilter == (Filter{}) {
		return nil
	}
	undone, err := readMembers(ctx, cfg, Predicate{Filter: h.UndoneFilter})
	h.Undone = int64(len(undone))
	return err
}

// hold returns the cause for the destination's active compensation hold. It suggests a retry first, because
// a retry that is rejected again changes nothing, whereas an undo is final.
func (w *waitRow) hold() Finding {
	c := Finding{Code: DestinationHeld, Headline: w.holdHeadline(), Since: w.Held.UTC()}
	c.Impact = &Impact{
		Source: w.Aggregate, Destination: w.Name, Aggregates: w.HeldAggregates, Reason: w.HoldReason, Hold: w.holdOrigin(),
		Filter: Filter{Source: w.Aggregate, Destination: w.Name, Step: StepHeld},
	}
	retry := suggest.RetryHeld(w.Name)
	compensate := suggest.CompensateHeld(w.Name)
	if w.HeldAggregates > 0 {
		choice := suggest.Ask("Are the rejections valid?", retry.If("they are not"), compensate.If("they are, and the orders must be undone"))
		c.Fix = retry.WithChoice(choice).AddNote(afterFixHint)
		c.Impact.BulkRetry = true
	} else {
		c.Fix = compensate.DryRun().WithChoice(suggest.Ask("May further rejections undo their orders?",
			compensate.If("they may").WithNote("this releases the hold"), suggest.Answer{If: "they may not", Note: "fix their cause first"}))
	}
	c.describe()
	return c
}

func (w *waitRow) holdOrigin() *Hold {
	h := &Hold{Version: w.HoldVersion, Reason: w.HoldReason + "."}
	if w.LatestHeldVersion > w.HoldVersion {
		h.Reason += fmt.Sprintf(" Version %d has failed too.", w.LatestHeldVersion)
	}
	if w.HoldFailingSince != nil {
		since := w.HoldFailingSince.UTC()
		until := w.Held.UTC()
		h.UndoneFilter = Filter{Source: w.Aggregate, Destination: w.Name, Step: StepRejected, RejectedSince: since, RejectedUntil: until}
		h.ListUndone = suggest.ListRejected(w.Name, since, until).Args()
	}
	return h
}
