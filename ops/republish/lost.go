package republish

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/audit"
	"github.com/ebbline/ebb/saga"
)

// LostEvent is an event that reached Ebb and that the service's table no longer has.
type LostEvent struct {
	ID          string    `json:"eventId"`
	Source      string    `json:"source"`
	AggregateID string    `json:"aggregateId"`
	Type        string    `json:"eventType"`
	Time        time.Time `json:"createdAt"`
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
	// updated lists the IDs of rows that differ from their event only in the payload. They count as
	// that event unless they are also in reused.
	updated []string
	// anchored reports whether the table still has a row that Ebb knows. Without one, lost events
	// cannot be told from pruned ones.
	anchored bool
	// intactUntil is the time of the last event before the first lost one, or zero.
	intactUntil time.Time
}

// compareUpdated is like compare, but takes a row with the ID, aggregate and type of a missing event as
// that event, updated in place, unless there is evidence of a restore. It marks those rows as stored.
func (h *history) compareUpdated(rows []row, start time.Time, restored bool) comparison {
	var ids []string
	updated := map[*row]*event{}
	for i, r := range rows {
		for _, e := range slices.Backward(h.byID[r.Identity]) {
			if !r.stored && !e.inTable && !e.accepted && (r.Type == e.Type || r.Type == "") {
				ids = append(ids, r.ID)
				updated[&rows[i]] = e
				break
			}
		}
	}
	mark := func(same bool) {
		for r, e := range updated { // resending such a row would only make a dead letter
			e.inTable = same
			r.stored = same
			r.published = same
			r.storedAt = e.at
		}
	}
	mark(!restored)
	c := h.compare(rows, start, restored)
	if !restored && len(c.lost)+len(c.reused) > 0 {
		mark(false)
		c = h.compare(rows, start, false)
	}
	c.updated = ids
	return c
}

// compare finds the events that the table has lost. Pruning removes the oldest rows and a restore
// the latest, so a missing event is lost only if an earlier one remains. If restored is set, new rows
// may have been streamed since, so any remaining event counts. Otherwise only the latest does, which
// tolerates a service that deletes single rows.
func (h *history) compare(rows []row, start time.Time, restored bool) (c comparison) {
	events := slices.DeleteFunc(slices.Clone(h.events), func(e *event) bool {
		foreign := e.ID == "" && e.AggregateID == "" // anyone can write to the topic
		return !e.inTable && (e.accepted || foreign || e.at.Before(start))
	})
	slices.SortStableFunc(events, func(a, b *event) int {
		if c := a.at.Compare(b.at); c != 0 || !h.serial {
			return cmp.Or(c, a.Time.Compare(b.Time))
		}
		return audit.CompareIDs(a.ID, b.ID)
	})
	missing := map[saga.ID]bool{}
	for _, e := range events {
		missing[e.Event.Event] = missing[e.Event.Event] || !e.inTable
	}
	for _, r := range rows {
		c.anchored = c.anchored || r.Prior
		if h.serial && !r.stored && missing[r.Event.Event] {
			c.reused = append(c.reused, r.ID)
			restored = true
		}
	}
	for _, e := range events {
		switch {
		case !e.inTable:
			c.lost = append(c.lost, e)
		case !c.anchored || !restored || len(c.lost) == 0:
			c.lost = nil
			c.anchored = true
			c.intactUntil = e.at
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
	r := &s.Report
	o := s.outbox
	sequence, last, err := s.sequence(ctx)
	if err != nil {
		return err
	}
	rewound := last >= 0 && slices.ContainsFunc(h.events, func(e *event) bool {
		n, _ := strconv.ParseInt(e.ID, 10, 64)
		return n > last && !e.inTable && !e.accepted
	})
	c := h.compareUpdated(rows, o.Start, rewound || !s.cfg.NothingLost && (o.Gaps.Restored() || o.PublicationReplaced()))
	s.compared = c
	r.noteChangedRows(c)
	if err := s.findPruned(ctx, h, rows, last); err != nil {
		return err
	}
	if len(c.lost) == 0 {
		return nil
	}
	if s.cfg.NothingLost {
		return fmt.Errorf("the table has lost %d events; run %s without --nothing-lost", len(c.lost), suggest.Recover(r.Source).Code())
	}
	for _, e := range c.lost {
		r.Lost = append(r.Lost, LostEvent{
			ID: e.ID, Source: r.Source, AggregateID: e.AggregateID, Type: e.Type, Time: e.at,
			Amount: e.amount, Currency: e.currency, State: e.state,
		})
	}
	if !c.anchored {
		r.note("the table has none of the rows that Ebb knows, so the list may include events that the service pruned")
	}
	r.HighestEventID, r.HighestAggregateID = h.highest()
	if sequence != "" {
		literal := "'" + strings.ReplaceAll(sequence, "'", "''") + "'"
		r.SQL = fmt.Sprintf("SELECT setval(%s, greatest(nextval(%[1]s), %d));", literal, r.HighestEventID)
	}
	return nil
}

func (r *SourceReport) noteChangedRows(c comparison) {
	if len(c.reused) > 0 {
		r.note("rows %s reuse the IDs of lost events and become dead letters; `ebb dlq retry` sends them as new events",
			strings.Join(c.reused, ", "))
	}
	switch {
	case len(c.updated) == 0:
	case len(c.reused) == 0:
		r.note("rows %s were updated after they were streamed, and are not sent again", abbreviate(c.updated))
	default:
		r.note("rows %s have the ID, aggregate and type of a known event, so each may be the same event with an updated payload; "+
			"sending it with `ebb dlq retry` would repeat its calls, so dismiss its dead letter unless the service confirms that it is new",
			strings.Join(c.updated, ", "))
	}
}

func abbreviate(items []string) string {
	const limit = 10
	if len(items) <= limit {
		return strings.Join(items, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:limit], ", "), len(items)-limit)
}

// findPruned reports if the service may have pruned rows that were never streamed. last is the latest
// value of the ID sequence, or -1.
func (s *Source) findPruned(ctx context.Context, h *history, rows []row, last int64) error {
	allPruned := len(s.outbox.Gaps) > 0 && !s.compared.anchored && len(h.events) > 0 && len(s.compared.lost) == 0
	if !allPruned && !s.outbox.Gaps.Bypassed() {
		return nil
	}
	since := h.latest(s.outbox.Start)
	advice := fmt.Sprintf("if it pruned rows written after %s, it must publish them again", since.UTC().Format(time.RFC3339))
	if !h.serial {
		if allPruned {
			s.Report.note("the service has pruned every row that was streamed before the gap; %s", advice)
		}
		return nil
	}
	known, _ := h.highest()
	for _, r := range rows {
		if n, _ := strconv.ParseInt(r.ID, 10, 64); r.Prior {
			known = max(known, n)
		}
	}
	holes, err := s.missingIDs(ctx, known, last)
	if len(holes) > 0 {
		s.Report.addPeriod("possible loss: IDs "+abbreviate(holes)+" are unaccounted for; "+
			"the service either pruned them before they were streamed, or never committed them", since)
	}
	if last < 0 {
		s.Report.note("this role cannot read a sequence for the IDs, so Ebb cannot tell whether the service pruned its latest rows; %s", advice)
	}
	return err
}

// missingIDs returns the ranges of IDs above known that the table lacks, up to last or its highest ID. It
// includes the rows of all aggregate types, which share the sequence.
func (s *Source) missingIDs(ctx context.Context, known, last int64) ([]string, error) {
	// CollectRows returns the error
	rows, _ := s.conn.Query(ctx, fmt.Sprintf(`SELECT concat_ws(' to ', previous + 1, nullif(id - 1, previous + 1)) FROM (
			SELECT id, lag(id, 1, $1::int8) OVER (ORDER BY id) AS previous
			FROM (SELECT %s::int8 FROM %s UNION ALL SELECT $2::int8 + 1) ids (id) WHERE id > $1::int8
		) pairs WHERE id - 1 > previous ORDER BY id`, pgx.Identifier{s.spec.Fields.ID.Name}.Sanitize(), s.spec.Outbox.Identifier()), known, last)
	holes, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("look for missing IDs: %w", err)
	}
	return holes, nil
}
