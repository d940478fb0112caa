package inspect

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Hold says what started a compensation hold.
type Hold struct {
	// Version is the version of the destination's file whose rejections started the hold.
	Version int `json:"version"`
	// Reason describes those rejections in a sentence that names the version.
	Reason string `json:"reason"`
	// Rejected is the number of aggregates that they had failed before the hold began. Undone counts those among them
	// for which Ebb has sent an undo that succeeded. ReadWork sets both.
	Rejected int64 `json:"rejected"`
	Undone   int64 `json:"undone"`
	// RejectedFilter selects the rejected aggregates, and ListRejected is the ebb command that lists them, without the
	// program name. Both are zero if the hold began under a former name of the destination.
	RejectedFilter Filter   `json:"-"`
	ListRejected   []string `json:"listRejectedArgs,omitempty"`
}

// DescribeRejected returns a clause such as "5 bookings were already rejected, and 2 of them undone", or "" if none were.
func (h *Hold) DescribeRejected() string {
	if h.Rejected == 0 {
		return ""
	}
	subject := explain.Count(int(h.Rejected), []string{h.RejectedFilter.Source}) + wording.Agree(h.Rejected, " was", " were")
	switch h.Undone {
	case 0:
		return subject + " already rejected"
	case h.Rejected:
		return subject + " already undone"
	}
	return subject + " already rejected, and " + wording.Number(h.Undone) + " of them undone"
}

// undoneSQL counts the aggregates for which Ebb has sent a successful undo in one of the sagas $1.
const undoneSQL = `SELECT count(DISTINCT s.aggregate_id) FROM ebb.sagas s JOIN ebb.steps t ON t.saga_id = s.id
WHERE s.id = ANY ($1::uuid[]) AND t.direction = 'undo' AND t.state = 'SUCCEEDED' AND t.first_sent_at IS NOT NULL`

// countRejected sets Rejected and Undone. It does nothing if h is nil.
func (h *Hold) countRejected(ctx context.Context, cfg StatusConfig) error {
	if h == nil || h.RejectedFilter == (Filter{}) {
		return nil
	}
	rejected, err := readMembers(ctx, cfg, Predicate{Filter: h.RejectedFilter})
	if err != nil {
		return err
	}
	h.Rejected = int64(len(rejected))
	var sagas []saga.ID
	for _, m := range rejected {
		sagas = append(sagas, m.sagas...)
	}
	if err := cfg.Pool.QueryRow(ctx, undoneSQL, sagas).Scan(&h.Undone); err != nil {
		return fmt.Errorf("count undone aggregates: %w", err)
	}
	return nil
}

// holdFinding returns the cause for the destination's active compensation hold. It suggests a retry first, because
// a retry that is rejected again changes nothing, whereas an undo is final.
func holdFinding(q *explain.Queue) Finding {
	c := Finding{Code: DestinationHeld, Headline: q.HoldHeadline(), Since: q.Hold.Since.UTC()}
	c.Impact = &Impact{
		Source: q.Source, Destination: q.Name, Aggregates: q.Hold.Steps, Reason: q.Hold.Reason, Hold: holdOrigin(q),
		Filter: Filter{Source: q.Source, Destination: q.Name, Step: StepHeld},
	}
	retry := suggest.RetryHeld(q.Name)
	compensate := suggest.CompensateHeld(q.Name)
	nouns := explain.Nouns([]string{q.Source})
	if q.Hold.Steps > 0 {
		choice := suggest.Ask("Are the rejections valid?", retry.If("they are not"), compensate.If("they are, and the "+nouns+" must be undone"))
		c.Fix = retry.WithChoice(choice).AddNote(explain.AfterFixHint)
		c.Impact.BulkRetry = true
	} else {
		c.Fix = compensate.DryRun().WithChoice(suggest.Ask("May further rejections undo their "+nouns+"?",
			compensate.If("they may").WithNote("this releases the hold"), suggest.Answer{If: "they may not", Note: "fix their cause first"}))
	}
	c.describe()
	return c
}

func holdOrigin(q *explain.Queue) *Hold {
	h := &Hold{Version: q.Hold.Version, Reason: q.Hold.Reason + "."}
	if q.Hold.LatestVersion > q.Hold.Version {
		h.Reason += fmt.Sprintf(" Version %d has failed too.", q.Hold.LatestVersion)
	}
	if q.Hold.FailingSince != nil {
		since := q.Hold.FailingSince.UTC()
		until := q.Hold.Since.UTC()
		h.RejectedFilter = Filter{Source: q.Source, Destination: q.Name, Step: StepRejected, RejectedSince: since, RejectedUntil: until}
		h.ListRejected = suggest.ListRejected(q.Name, since, until).Args()
	}
	return h
}
