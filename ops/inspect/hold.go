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
	c := Finding{Code: DestinationHeld, Headline: w.holdHeadline(), Fix: suggest.Run(suggest.CompensateHeld(w.name)), Since: w.held.UTC()}
	c.Impact = &Impact{
		Source: w.aggregate, Destination: w.name, Aggregates: w.heldAggregates, Reason: w.holdReason, Hold: w.holdOrigin(),
		Filter: Filter{Source: w.aggregate, Destination: w.name, Step: StepHeld},
	}
	if w.heldAggregates > 0 {
		c.Fix = suggest.RetryHeld(w.name).WithNote(afterFixHint)
		c.Alternative = new(suggest.CompensateHeld(w.name).WithNote("if the rejections are valid"))
		c.Impact.BulkRetry = true
	}
	c.describe()
	return c
}

func (w *waitRow) holdOrigin() *Hold {
	h := &Hold{Version: w.holdVersion, Reason: w.holdReason + "."}
	if w.latestHeldVersion > w.holdVersion {
		h.Reason += fmt.Sprintf(" Version %d has failed too.", w.latestHeldVersion)
	}
	if w.holdFailingSince != nil {
		since := w.holdFailingSince.UTC()
		until := w.held.UTC()
		h.UndoneFilter = Filter{Source: w.aggregate, Destination: w.name, Step: StepRejected, RejectedSince: since, RejectedUntil: until}
		h.ListUndone = suggest.ListRejected(w.name, since, until).Args()
	}
	return h
}
