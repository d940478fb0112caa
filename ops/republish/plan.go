package republish

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/relay"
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

// Plan describes what a recovery does with the rows of a source's table.
type Plan struct {
	// New counts the republished rows that Ebb has no record of and that can cause calls.
	New int `json:"new"`
	// Prior, Expired and Skipped count the rows that are not sent because they predate the
	// source, predate the retention horizon, or were skipped by an operator.
	Prior   int `json:"prior"`
	Expired int `json:"expired"`
	Skipped int `json:"skipped"`
	// Held lists the rows that require an operator's decision, in their most likely order.
	Held []HeldRow `json:"held"`

	outbox  cdc.Outbox
	horizon time.Time
	send    []relay.SelectedRow
	skipped [][]byte             // keys of the rows skipped by this recovery
	latest  map[string]time.Time // time of each aggregate's last sent row
}

// HeldRow is a row that is not safe to send.
type HeldRow struct {
	ID          string `json:"eventId"`
	Source      string `json:"source"`
	AggregateID string `json:"aggregateId"`
	Reason      string `json:"reason"`
}

// newPlan decides on a table's rows. If one new row of an aggregate is in doubt, all of them are
// held, so that none overtakes another.
func newPlan(o cdc.Outbox, rows []row, horizon time.Time, d Decisions) (Plan, error) {
	p := Plan{Held: []HeldRow{}, outbox: o, horizon: horizon, latest: map[string]time.Time{}}
	if err := d.checkReleased(o, rows); err != nil {
		return p, err
	}
	rows = slices.DeleteFunc(rows, func(r row) bool { return p.exclude(r, horizon, d) })
	doubts := findDoubts(o, rows, horizon)
	var held []row
	for _, r := range rows {
		if !r.stored && doubts[r.AggregateID] != "" {
			held = append(held, r)
		} else {
			p.add(r)
		}
	}
	position := func(r row) int { return slices.Index(d.Release, o.Spec.Aggregate+":"+r.ID) }
	slices.SortStableFunc(held, func(a, b row) int { return cmp.Compare(uint(position(a)), uint(position(b))) }) // unnamed rows last
	for _, r := range held {
		switch {
		case position(r) >= 0 || slices.Contains(d.Release, o.Spec.Aggregate):
			p.add(r)
		case d.SkipHeld:
			p.Skipped++
			p.skipped = append(p.skipped, r.Key)
		default:
			p.Held = append(p.Held, HeldRow{ID: r.ID, Source: o.Spec.Aggregate, AggregateID: r.AggregateID, Reason: doubts[r.AggregateID]})
		}
	}
	return p, nil
}

// checkReleased rejects a mistyped ID, which SkipHeld would otherwise turn into a lost event.
func (d Decisions) checkReleased(o cdc.Outbox, rows []row) error {
	for _, name := range d.Release {
		if id, ok := strings.CutPrefix(name, o.Spec.Aggregate+":"); ok && !slices.ContainsFunc(rows, func(r row) bool { return r.ID == id }) {
			return fmt.Errorf("cannot release %s: no such row is being recovered", name)
		}
	}
	return nil
}

// exclude reports whether the row must not be sent, and if so counts it.
func (p *Plan) exclude(r row, horizon time.Time, d Decisions) bool {
	_, latest := r.timeBounds(p.outbox)
	switch {
	case r.stored, r.Prior && slices.Contains(d.Backfill, p.outbox.Spec.Aggregate):
		return false
	case r.Prior:
		p.Prior++
	case r.Skipped:
		p.Skipped++
	case !latest.IsZero() && latest.Before(horizon):
		p.Expired++
	default:
		return false
	}
	return true
}

func (p *Plan) add(r row) {
	selected := relay.SelectedRow{Key: r.Key}
	earliest, latest := r.timeBounds(p.outbox)
	switch {
	case r.stored && earliest.After(r.storedAt): // written after the stored event, so it may reuse the ID
		selected.Time = earliest
	case r.stored: // retention may delete the event before a consumer reads this copy
		selected.Time = r.storedAt
	case r.Prior: // a backfilled row counts as written now
		selected.Time = time.Now()
	default:
		selected.Time = latest
	}
	// A stored event has the time of its publication, which may be after its successor was written.
	// Consumers would take the earlier time as a contradiction of the rows' order.
	if previous := p.latest[r.AggregateID]; !r.stored && !selected.Time.IsZero() && selected.Time.Before(previous) {
		selected.Time = previous
	}
	p.latest[r.AggregateID] = selected.Time
	if !r.published {
		p.send = append(p.send, selected)
	}
	if !r.stored && !r.ignored && !r.applied {
		p.New++
	}
}

// findDoubts returns, by aggregate, why its new rows are not safe to send.
func findDoubts(o cdc.Outbox, rows []row, horizon time.Time) map[string]string {
	doubts := map[string]string{}
	last := map[string]row{}
	for _, r := range rows {
		name := r.AggregateID
		prev, several := last[name]
		if r.stored {
			// The earlier row is being backfilled or was a dead letter, or the stream continued after the gap.
			if several && (prev.Prior || prev.unmapped || o.Gaps.Unbounded()) && !o.Versioned() {
				doubts[name] = cmp.Or(doubts[name], "a later event of the aggregate has been processed")
			}
			continue
		}
		if r.ignored && !o.Start.IsZero() { // causes no call in any order
			continue
		}
		last[name] = r
		switch earliest, _ := r.timeBounds(o); {
		case o.Start.IsZero():
			doubts[name] = "may predate the source"
		case !r.Prior && horizon.After(o.Start) && earliest.Before(horizon):
			doubts[name] = "may have been delivered before the retention horizon"
		case several && !r.follows(prev, o) && doubts[name] == "":
			doubts[name] = "the commit order of the aggregate's rows is unknown"
		}
	}
	return doubts
}
