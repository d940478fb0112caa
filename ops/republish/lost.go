package republish

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/ops/reconcile"
	"github.com/ebbline/ebb/saga"
)

// LostEvent is an event that reached Ebb and that the service's table no longer has.
type LostEvent struct {
	ID string `json:"id"`
	// Aggregate has the form type/id.
	Aggregate string    `json:"aggregate"`
	Type      string    `json:"type"`
	Time      time.Time `json:"time"`
	// Amount is in major units. It and Currency are empty if unknown.
	Amount   string `json:"amount,omitempty"`
	Currency string `json:"currency,omitempty"`
	// State is the state of the event's saga, or empty if it has none.
	State string `json:"state,omitempty"`
}

// comparison is the result of comparing a source's events with its table.
type comparison struct {
	lost []*event
	// reused lists the IDs of rows that differ from the event with their ID.
	reused []string
	// anchored reports whether the table still has a row that Ebb knows. Without one, lost events
	// cannot be told from pruned ones.
	anchored bool
	// intactUntil is the time of the last event before the first lost one, or zero.
	intactUntil time.Time
}

// compare finds the events that the table has lost. Pruning removes the oldest rows and a restore
// the latest, so a missing event is lost only if an earlier one remains. If restored is set, new rows
// may have been streamed since, so any remaining event counts. Otherwise only the latest does, which
// tolerates a service that deletes single rows.
func (h *history) compare(rows []row, start time.Time, restored bool) (c comparison) {
	events := slices.DeleteFunc(slices.Clone(h.events), func(e *event) bool { return !e.inTable && (e.accepted || e.at.Before(start)) })
	slices.SortStableFunc(events, func(a, b *event) int {
		if c := a.at.Compare(b.at); c != 0 || !h.serial {
			return cmp.Or(c, a.Time.Compare(b.Time))
		}
		return reconcile.CompareIDs(a.ID, b.ID)
	})
	missing := map[saga.ID]bool{}
	for _, e := range events {
		missing[e.Event.Event] = missing[e.Event.Event] || !e.inTable
	}
	for _, r := range rows {
		if c.anchored = c.anchored || r.Prior; h.serial && !r.stored && missing[r.Event.Event] {
			c.reused, restored = append(c.reused, r.ID), true
		}
	}
	for _, e := range events {
		switch {
		case !e.inTable:
			c.lost = append(c.lost, e)
		case !c.anchored || !restored || len(c.lost) == 0:
			c.lost, c.anchored, c.intactUntil = nil, true, e.at
		}
	}
	if !c.anchored && !restored {
		c.lost = nil
	}
	return c
}

// highest returns the highest integer among the IDs of the events and of their aggregates, or zero.
func (h *history) highest() (eventID, aggregateID int64) {
	for _, e := range h.events {
		if n, err := strconv.ParseInt(e.ID, 10, 64); err == nil {
			eventID = max(eventID, n)
		}
		if n, err := strconv.ParseInt(e.AggregateID, 10, 64); err == nil {
			aggregateID = max(aggregateID, n)
		}
	}
	return eventID, aggregateID
}

// latest returns the time of the latest event, or start if there is none.
func (h *history) latest(start time.Time) time.Time {
	for _, e := range h.events {
		if e.at.After(start) {
			start = e.at
		}
	}
	return start
}

// sequence returns the quoted name of the sequence of the ID column, or "". last is its latest value,
// or -1 if this role cannot read it.
func (s *Source) sequence(ctx context.Context) (name string, last int64, err error) {
	if !s.outbox.Serial() {
		return "", -1, nil
	}
	err = s.conn.QueryRow(ctx, `SELECT coalesce(name, ''), CASE WHEN has_sequence_privilege(name, 'SELECT, USAGE')
			THEN coalesce(pg_sequence_last_value(name::regclass), 0) ELSE -1 END FROM pg_get_serial_sequence($1, $2) name`,
		s.spec.Outbox.Identifier(), s.spec.Fields.ID.Name).Scan(&name, &last)
	if err != nil {
		return "", 0, fmt.Errorf("read the ID sequence: %w", err)
	}
	return name, last, nil
}

// findLost adds the events that the table has lost to the report.
func (s *Source) findLost(ctx context.Context, h *history, rows []row) error {
	r, o := &s.Report, s.outbox
	sequence, last, err := s.sequence(ctx)
	if err != nil {
		return err
	}
	rewound := last >= 0 && slices.ContainsFunc(h.events, func(e *event) bool {
		n, _ := strconv.ParseInt(e.ID, 10, 64)
		return n > last && !e.inTable && !e.accepted
	})
	c := h.compare(rows, o.Start, rewound || !s.cfg.NothingLost && (o.Gap.Restored || o.PublicationReplaced))
	if s.compared = c; len(c.lost) == 0 {
		s.findPruned(h, rows)
		return nil
	}
	if s.cfg.NothingLost {
		return fmt.Errorf("the table has lost %d events; run `ebb recover --source %s` without --nothing-lost", len(c.lost), r.Source)
	}
	for _, e := range c.lost {
		r.Lost = append(r.Lost, LostEvent{e.ID, r.Source + "/" + e.AggregateID, e.Type, e.at, e.amount, e.currency, e.state})
	}
	if !c.anchored {
		r.note("the table has none of the rows that Ebb knows, so the list may include events that the service pruned")
	}
	if len(c.reused) > 0 {
		r.note("rows %s reuse the IDs of lost events and become dead letters; `ebb redrive` sends them as new events",
			strings.Join(c.reused, ", "))
	}
	r.HighestEventID, r.HighestAggregateID = h.highest()
	if sequence != "" {
		literal := "'" + strings.ReplaceAll(sequence, "'", "''") + "'"
		r.SQL = fmt.Sprintf("SELECT setval(%s, greatest(nextval(%[1]s), %d));", literal, r.HighestEventID)
	}
	return nil
}

// findPruned reports if the service may have pruned rows that were never streamed. That requires it to
// have pruned every row that was.
func (s *Source) findPruned(h *history, rows []row) {
	if s.outbox.Gap.Reason == "" || s.compared.anchored || len(h.events) == 0 {
		return
	}
	what := "the service has pruned every row that was streamed before the gap"
	if highest, _ := h.highest(); h.serial && len(rows) > 0 && s.spec.Fields.Aggregate.IsZero() {
		first := slices.MinFunc(rows, func(a, b row) int { return reconcile.CompareIDs(a.ID, b.ID) }).ID
		if n, _ := strconv.ParseInt(first, 10, 64); n > highest+1 {
			s.Report.addPeriod(fmt.Sprintf("%s, and IDs %d to %d are unaccounted for", what, highest+1, n-1), h.latest(time.Time{}))
		}
		return
	}
	s.Report.note("%s; if it also pruned rows written after %s, it must publish them again",
		what, h.latest(time.Time{}).UTC().Format(time.RFC3339))
}
