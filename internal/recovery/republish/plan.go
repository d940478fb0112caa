package republish

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// MaxListed is the number of held events, of rows in doubt and of lost events that a report lists. It counts all.
const MaxListed = 10_000

// Plan describes what a recovery does with the rows of a source's table.
type Plan struct {
	// New counts the republished rows that Ebb has no record of and that can cause calls.
	New int `json:"new"`
	// Prior and Expired count the rows that are not sent because they predate the source or the
	// retention horizon.
	Prior   int `json:"prior"`
	Expired int `json:"expired"`
	// HeldCount counts the rows that require an operator's decision. Held lists up to [MaxListed] of
	// them, by aggregate. The order within an aggregate may not be that of the commits.
	HeldCount int         `json:"heldCount"`
	Held      []ListedRow `json:"held"`
	// InDoubtCount counts the rows that may have been sent in a lost period, and InDoubt lists up to
	// [MaxListed] of them. See [sagastore.LostPeriod].
	InDoubtCount int         `json:"inDoubtCount"`
	InDoubt      []ListedRow `json:"inDoubtRows,omitempty"`
	// InSlotCount counts the rows of which the slot has the only copy, and InSlot lists up to [MaxListed]
	// of them. They are delivered even if a loss is listed for their time.
	InSlotCount int         `json:"inSlotCount,omitempty"`
	InSlot      []ListedRow `json:"inSlotRows,omitempty"`
	// Backfill is nil unless an operator has asked for prior rows.
	Backfill *Backfill `json:"backfill,omitempty"`

	outbox  cdc.Outbox
	horizon time.Time
	lost    sagastore.LostPeriod
	// earlierBackfills holds the gaps of the source's finished backfills.
	earlierBackfills cdc.Gaps
	// predecessors holds the other sources that may have delivered the prior rows.
	predecessors []sources.Predecessor
	// firstAdded is when the source was first registered. It precedes outbox.Start only if the source was
	// removed and added again.
	firstAdded time.Time
	boundaries boundaries
	// unordered holds the aggregates whose rows may belong before a row that only the slot has.
	unordered map[string]bool
	// missedSince is the time after which all missed rows were committed, or zero if that is unknown.
	missedSince time.Time
	// lastExpired is the time of the latest expired row that could have caused calls.
	lastExpired time.Time
}

func newPlan(o cdc.Outbox, horizon time.Time) Plan {
	p := Plan{Held: []ListedRow{}, Backfill: requestedBackfill(o.Gaps), outbox: o, horizon: horizon}
	p.missedSince = slices.DeleteFunc(slices.Clone(o.Gaps), marksRun).From()
	return p
}

// exclude reports whether the row must not be sent, and if so counts it.
func (p *Plan) exclude(r row) bool {
	_, latest := r.timeBounds(p.outbox)
	switch {
	case r.stored, r.Prior && p.Backfill != nil && p.Backfill.includes(r):
		return false
	case r.Prior:
		p.Prior++
	case !latest.IsZero() && latest.Before(p.horizon):
		p.Expired++
		if !r.ignored && r.Time.After(p.lastExpired) {
			p.lastExpired = r.Time
		}
	default:
		return false
	}
	return true
}

// mayHaveBeenSent reports whether a row that Ebb does not know may have been sent in the lost period.
func (p *Plan) mayHaveBeenSent(r row) bool {
	if r.stored {
		return false
	}
	if r.Prior { // the period may have had a backfill, whatever the row's age
		return p.Backfill != nil && p.lost.To.After(p.outbox.Start)
	}
	earliest, _ := r.timeBounds(p.outbox)
	if earliest.After(time.Now()) { // the column does not tell when the row was written
		earliest = time.Time{}
	}
	return p.lost.Covers(earliest)
}

// decide sets holdReason in the rows of one aggregate, which are in their most likely order and not
// excluded, unless a backfill leaves them out. If one new row is not safe to send, all of them are held, so that none
// overtakes another.
func (p *Plan) decide(rows []row) {
	reason := cmp.Or(p.findPredecessorReason(rows), p.findHoldReason(rows))
	if reason == "" && p.Backfill != nil {
		reason = p.Backfill.findHoldReason(rows, p.outbox.Spec)
	}
	for i, r := range rows {
		if !r.stored {
			rows[i].holdReason = reason
		}
	}
}

const (
	reasonUnordered = "the commit order of the aggregate's rows is unknown"
	reasonOvertaken = "a later event of the aggregate has been processed (%s); a retry applies this one after it, " +
		"so a cancel would cancel that event too"
	reasonMayBeOvertaken = "Ebb has processed an event of this aggregate that may have been committed later; a retry applies this one after it"
)

// count adds a row that is sent to the plan.
func (p *Plan) count(r row) {
	switch {
	case r.holdReason != "":
		p.HeldCount++
		p.Held = p.list(p.Held, r, r.holdReason)
	case !r.stored && !r.ignored:
		p.New++
	}
}

// countInDoubt adds a row to the plan if it is in doubt and can cause calls.
func (p *Plan) countInDoubt(r row) {
	if r.inDoubt && !r.ignored {
		p.InDoubtCount++
		p.InDoubt = p.list(p.InDoubt, r, "")
	}
}

func (p *Plan) list(rows []ListedRow, r row, reason string) []ListedRow {
	if len(rows) == MaxListed {
		return rows
	}
	return append(rows, ListedRow{ID: r.ID, Source: p.outbox.Spec.Aggregate, AggregateID: r.AggregateID, Type: r.Type, Reason: reason})
}

// mayHaveExpired reports whether Ebb may have delivered a row that was written at or after a time, and then
// deleted its event. A prior row can have been delivered only before the source was removed.
func (p *Plan) mayHaveExpired(prior bool, earliest time.Time) bool {
	if !earliest.Before(p.horizon) {
		return false
	}
	if !prior {
		return p.horizon.After(p.outbox.Start)
	}
	addedAgain := !p.firstAdded.IsZero() && p.firstAdded.Before(p.outbox.Start)
	return addedAgain && p.horizon.After(p.firstAdded)
}

// findHoldReason returns why the new rows of one aggregate are not safe to send, or "".
func (p *Plan) findHoldReason(rows []row) (reason string) {
	o := p.outbox
	var prev row // the last new row
	several := false
	var processed *row // the last row that consumers have accepted
	for _, r := range rows {
		if r.leftOut || r.ignored && (r.Prior || !o.Start.IsZero()) { // causes no call in any order
			continue
		}
		if r.stored && !r.held { // a killed run may have published only some of the held rows
			processed = &r
			// The earlier row is being backfilled or was a dead letter, or the stream continued after the gap.
			if several && (prev.Prior || prev.unmapped || o.Gaps.Unbounded()) && !o.Versioned() {
				reason = cmp.Or(reason, fmt.Sprintf(reasonOvertaken, r.Type))
			}
			continue
		}
		earliest, latest := r.timeBounds(o)
		switch boundaryReason := p.boundaries.findHoldReason(r.Type, earliest, latest); {
		case o.Start.IsZero() && !r.Prior, r.mayPredate(o):
			reason = "may predate the source"
		case p.mayHaveExpired(r.Prior, earliest), p.mayBeBackfilledAndExpired(r):
			reason = "may have been delivered before the retention horizon"
		case !r.Prior && boundaryReason != "":
			reason = boundaryReason
		case (p.unordered[r.AggregateID] || several && !r.follows(prev, o)) && reason == "":
			reason = reasonUnordered
		case processed != nil && p.mayBeOvertaken(r, *processed) && reason == "":
			reason = reasonMayBeOvertaken
		}
		prev = r
		several = true
	}
	return reason
}

// mayBeOvertaken reports whether a new row may have been committed before a stored one that is sorted ahead of it.
//
// For example, a cancel's transaction begins at 10:00:00, a change begins and commits at 10:00:01, and the cancel
// commits at 10:00:02. If the stream missed only the change, the cancel's now() sorts it first, and sending the
// change would charge a canceled order. The cancel's record, from 10:00:02, shows that the two overlap.
func (p *Plan) mayBeOvertaken(r, stored row) bool {
	o := p.outbox
	if !o.Gaps.Unbounded() || o.Versioned() || r.follows(stored, o) {
		return false
	}
	earliest, _ := r.timeBounds(o)
	if !r.Prior && p.missedSince.After(earliest) {
		earliest = p.missedSince
	}
	return !stored.lastStored.Before(earliest)
}

// rowTimes returns the time with which each of an aggregate's rows is sent. A time may be zero.
func (p *Plan) rowTimes(rows []row) []time.Time {
	times := make([]time.Time, len(rows))
	var previous time.Time
	for i, r := range rows {
		earliest, at := r.timeBounds(p.outbox)
		switch {
		case r.stored && earliest.After(r.storedAt): // written after the stored event, so it may reuse the ID
			at = earliest
		case r.stored: // retention may delete the event before a consumer reads this copy
			at = r.storedAt
		case r.Prior: // a backfilled row counts as written now
			at = p.boundaries.advance(r.Type, time.Now())
		default: // a row that this advances is held
			at = p.boundaries.advance(r.Type, at)
		}
		// A stored event has the time of its publication, which may be after its successor was written.
		// Consumers would take the earlier time as a contradiction of the rows' order.
		if !r.stored && !at.IsZero() && at.Before(previous) {
			at = previous
		}
		times[i] = at
		previous = at
	}
	return times
}
