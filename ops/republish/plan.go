package republish

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/debezium/cdc"
)

// Decisions are an operator's instructions for rows that a recovery does not send on its own.
type Decisions struct {
	// Backfill lists sources whose prior rows are sent.
	Backfill []string
	// Release lists held rows to send: "source:id" in the order given, or "source" for
	// all of a source's held rows in the order in which they are listed.
	Release []string
	// SkipHeld permanently excludes the held rows that are not released.
	SkipHeld bool
}

// releasedIDs returns the IDs of the source's rows that Release names.
func (d Decisions) releasedIDs(source string) (ids []string) {
	for _, name := range d.Release {
		if id, ok := strings.CutPrefix(name, source+":"); ok {
			ids = append(ids, id)
		}
	}
	return ids
}

// MaxListed is the number of held rows, and of lost events, that a report lists. It counts all.
const MaxListed = 10_000

// Plan describes what a recovery does with the rows of a source's table.
type Plan struct {
	// New counts the republished rows that Ebb has no record of and that can cause calls.
	New int `json:"new"`
	// Prior, Expired and Skipped count the rows that are not sent because they predate the
	// source, predate the retention horizon, or were skipped by an operator.
	Prior   int `json:"prior"`
	Expired int `json:"expired"`
	Skipped int `json:"skipped"`
	// HeldCount counts the rows that require an operator's decision. Held lists up to [MaxListed] of
	// them, those of each aggregate in their most likely order.
	HeldCount int       `json:"heldCount"`
	Held      []HeldRow `json:"held"`

	outbox    cdc.Outbox
	horizon   time.Time
	decisions Decisions
	// lastExpired is the time of the latest expired row that could have caused calls.
	lastExpired time.Time
}

// HeldRow is a row that is not safe to send.
type HeldRow struct {
	ID          string `json:"eventId"`
	Source      string `json:"source"`
	AggregateID string `json:"aggregateId"`
	Reason      string `json:"reason"`
}

func newPlan(o cdc.Outbox, horizon time.Time, d Decisions) Plan {
	return Plan{Held: []HeldRow{}, outbox: o, horizon: horizon, decisions: d}
}

// exclude reports whether the row must not be sent, and if so counts it.
func (p *Plan) exclude(r row) bool {
	_, latest := r.timeBounds(p.outbox)
	switch {
	case r.stored, r.Prior && slices.Contains(p.decisions.Backfill, p.outbox.Spec.Aggregate):
		return false
	case r.Prior:
		p.Prior++
	case r.Skipped:
		p.Skipped++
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

// verdict is what happens to the rows of one aggregate.
type verdict struct {
	send, hold, skip []row
	// doubt is why the aggregate's new rows are not safe to send, or "".
	doubt string
}

// decide returns the verdict on the rows of one aggregate, which are in their most likely order and not
// excluded. If one new row is in doubt, all of them are held, so that none overtakes another. decide has
// no side effects.
func (p *Plan) decide(rows []row) verdict {
	v := verdict{doubt: findDoubt(p.outbox, rows, p.horizon)}
	var doubted []row
	for _, r := range rows {
		if !r.stored && v.doubt != "" {
			doubted = append(doubted, r)
		} else {
			v.send = append(v.send, r)
		}
	}
	source := p.outbox.Spec.Aggregate
	d := p.decisions
	position := func(r row) int { return slices.Index(d.Release, source+":"+r.ID) }
	slices.SortStableFunc(doubted, func(a, b row) int { return cmp.Compare(uint(position(a)), uint(position(b))) }) // unnamed rows last
	for _, r := range doubted {
		switch {
		case position(r) >= 0 || slices.Contains(d.Release, source):
			v.send = append(v.send, r)
		case d.SkipHeld:
			v.skip = append(v.skip, r)
		default:
			v.hold = append(v.hold, r)
		}
	}
	return v
}

// count adds a verdict to the plan.
func (p *Plan) count(v verdict) {
	for _, r := range v.send {
		if !r.stored && !r.ignored {
			p.New++
		}
	}
	p.Skipped += len(v.skip)
	p.HeldCount += len(v.hold)
	for _, r := range v.hold[:min(len(v.hold), MaxListed-len(p.Held))] {
		p.Held = append(p.Held, HeldRow{ID: r.ID, Source: p.outbox.Spec.Aggregate, AggregateID: r.AggregateID, Reason: v.doubt})
	}
}

// findDoubt returns why the new rows of one aggregate are not safe to send, or "".
func findDoubt(o cdc.Outbox, rows []row, horizon time.Time) (doubt string) {
	var prev row // the last new row
	several := false
	for _, r := range rows {
		if r.stored {
			// The earlier row is being backfilled or was a dead letter, or the stream continued after the gap.
			if several && (prev.Prior || prev.unmapped || o.Gaps.Unbounded()) && !o.Versioned() {
				doubt = cmp.Or(doubt, "a later event of the aggregate has been processed")
			}
			continue
		}
		if r.ignored && !o.Start.IsZero() { // causes no call in any order
			continue
		}
		switch earliest, _ := r.timeBounds(o); {
		case o.Start.IsZero():
			doubt = "may predate the source"
		case !r.Prior && horizon.After(o.Start) && earliest.Before(horizon):
			doubt = "may have been delivered before the retention horizon"
		case several && !r.follows(prev, o) && doubt == "":
			doubt = "the commit order of the aggregate's rows is unknown"
		}
		prev = r
		several = true
	}
	return doubt
}

// rowTimes returns the time with which each of an aggregate's rows is sent. A time may be zero.
func rowTimes(o cdc.Outbox, rows []row) []time.Time {
	times := make([]time.Time, len(rows))
	var previous time.Time
	for i, r := range rows {
		earliest, at := r.timeBounds(o)
		switch {
		case r.stored && earliest.After(r.storedAt): // written after the stored event, so it may reuse the ID
			at = earliest
		case r.stored: // retention may delete the event before a consumer reads this copy
			at = r.storedAt
		case r.Prior: // a backfilled row counts as written now
			at = time.Now()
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
