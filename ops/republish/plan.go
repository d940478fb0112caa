package republish

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/relay"
)

// Decisions are an operator's instructions for rows that a recovery does not send on its own.
type Decisions struct {
	// Backfill lists tables whose rows from before their publication are sent.
	Backfill []string
	// Release lists held rows to send: "schema.table:id" in the order given, or "schema.table" for
	// all of a table's held rows in the order in which they are listed.
	Release []string
	// SkipHeld permanently excludes the held rows that are not released.
	SkipHeld bool
}

// Plan describes what a recovery does with the rows of a service's outbox.
type Plan struct {
	Table string `json:"table"`
	// New counts the republished rows that Ebb has no record of. Only these can start sagas.
	New int `json:"new"`
	// Prior, Expired and Skipped count the rows that are not sent because they predate the table's
	// publication, predate the retention horizon, or were skipped by an operator.
	Prior   int `json:"prior"`
	Expired int `json:"expired"`
	Skipped int `json:"skipped"`
	// Held lists the rows that require an operator's decision, in their most likely order.
	Held []HeldRow `json:"held"`

	outbox  cdc.Outbox
	send    []relay.SelectedRow
	skipped [][]byte             // keys of the rows skipped by this recovery
	latest  map[string]time.Time // time of each aggregate's last sent row
}

// HeldRow is a row that is not safe to send.
type HeldRow struct {
	ID string `json:"id"`
	// Aggregate has the form type/id.
	Aggregate string `json:"aggregate"`
	Reason    string `json:"reason"`
}

// HeldError means that nothing was republished because rows require an operator's decision.
type HeldError struct{ Rows int }

func (e *HeldError) Error() string {
	return fmt.Sprintf("%d outbox rows are held, so nothing was republished; keep services stopped. Repeat the command with "+
		"--release TABLE to send a table's held rows in the listed order, --release TABLE:ID,TABLE:ID to choose the rows and their order, "+
		"or --skip-held to never send the rest", e.Rows)
}

// Preview fills in what Run would republish and hold. It changes nothing.
func Preview(ctx context.Context, cfg Config, loss *Loss) error {
	if len(loss.Reasons) == 0 {
		return nil
	}
	if err := loss.plan(ctx, cfg); err != nil {
		return err
	}
	err := cfg.Pool.QueryRow(ctx, `SELECT (SELECT count(*) FROM orders.outbox WHERE created_at >= $1)
		+ (SELECT count(*) FROM ebb.outbox WHERE created_at >= $1)`, loss.Since).Scan(&loss.Events)
	if err != nil {
		return fmt.Errorf("count outbox rows: %w", err)
	}
	for _, p := range loss.Outboxes {
		loss.Events += len(p.send)
	}
	return nil
}

// plan decides on the rows of the services' outboxes. Ebb's own need no plan, because their rows
// have versions and IDs that contain their time.
func (l *Loss) plan(ctx context.Context, cfg Config) error {
	outboxes, err := existingOutboxes(ctx, cfg)
	if err != nil {
		return err
	}
	for _, o := range outboxes {
		since := l.Since
		if o.Interrupted || slices.Contains(cfg.Backfill, o.Name) {
			since = time.Time{}
		}
		rows, err := readRows(ctx, cfg, o, since)
		if err != nil {
			return fmt.Errorf("read rows of %s: %w", o.Name, err)
		}
		// Read last: retention advances the horizon before it deletes events.
		var horizon time.Time
		if err := cfg.Pool.QueryRow(ctx, "SELECT horizon FROM ebb.retention").Scan(&horizon); err != nil {
			return fmt.Errorf("read retention horizon: %w", err)
		}
		p, err := newPlan(o, rows, horizon, cfg.Decisions)
		if err != nil {
			return err
		}
		l.Outboxes = append(l.Outboxes, p)
	}
	return nil
}

func existingOutboxes(ctx context.Context, cfg Config) ([]cdc.Outbox, error) {
	outboxes, err := cdc.Outboxes(ctx, cfg.Pool, cfg.Relay.Publication)
	return slices.DeleteFunc(outboxes, func(o cdc.Outbox) bool { return !o.Exists() }), err
}

// validate returns an error if a decision names a table that is not among outboxes.
func (d Decisions) validate(outboxes []cdc.Outbox) error {
	for _, name := range slices.Concat(d.Backfill, d.Release) {
		table, _, _ := strings.Cut(name, ":")
		if !slices.ContainsFunc(outboxes, func(o cdc.Outbox) bool { return o.Name == table }) {
			return fmt.Errorf("%s is not a service's published outbox", table)
		}
	}
	return nil
}

// newPlan decides on a table's rows. If one new row of an aggregate is in doubt, all of them are
// held, so that none overtakes another.
func newPlan(o cdc.Outbox, rows []row, horizon time.Time, d Decisions) (Plan, error) {
	p := Plan{Table: o.Name, Held: []HeldRow{}, outbox: o, latest: map[string]time.Time{}}
	if err := d.checkReleased(o, rows); err != nil {
		return p, err
	}
	rows = slices.DeleteFunc(rows, func(r row) bool { return p.exclude(r, horizon, d) })
	doubts := findDoubts(o, rows, horizon)
	var held []row
	for _, r := range rows {
		if !r.stored && doubts[r.aggregateName()] != "" {
			held = append(held, r)
		} else {
			p.add(r)
		}
	}
	position := func(r row) int { return slices.Index(d.Release, o.Name+":"+r.id) }
	slices.SortStableFunc(held, func(a, b row) int { return cmp.Compare(uint(position(a)), uint(position(b))) }) // unnamed rows last
	for _, r := range held {
		switch {
		case position(r) >= 0 || slices.Contains(d.Release, o.Name):
			p.add(r)
		case d.SkipHeld:
			p.Skipped, p.skipped = p.Skipped+1, append(p.skipped, r.key)
		default:
			p.Held = append(p.Held, HeldRow{ID: r.id, Aggregate: r.aggregateName(), Reason: doubts[r.aggregateName()]})
		}
	}
	return p, nil
}

// checkReleased rejects a mistyped ID, which SkipHeld would otherwise turn into a lost event.
func (d Decisions) checkReleased(o cdc.Outbox, rows []row) error {
	for _, name := range d.Release {
		if id, ok := strings.CutPrefix(name, o.Name+":"); ok && !slices.ContainsFunc(rows, func(r row) bool { return r.id == id }) {
			return fmt.Errorf("cannot release %s: no such row is being recovered", name)
		}
	}
	return nil
}

// exclude reports whether the row must not be sent, and if so counts it.
func (p *Plan) exclude(r row, horizon time.Time, d Decisions) bool {
	_, latest := r.timeBounds(p.outbox)
	switch {
	case r.stored, r.prior && slices.Contains(d.Backfill, p.Table):
		return false
	case r.prior:
		p.Prior++
	case r.skipped:
		p.Skipped++
	case !latest.IsZero() && latest.Before(horizon):
		p.Expired++
	default:
		return false
	}
	return true
}

func (p *Plan) add(r row) {
	selected := relay.SelectedRow{Key: r.key}
	earliest, latest := r.timeBounds(p.outbox)
	switch {
	case r.stored && earliest.After(r.storedAt): // written after the stored event, so it may reuse the ID
		selected.Time = earliest
	case r.stored: // retention may delete the event before a consumer reads this copy
		selected.Time = r.storedAt
	case r.prior: // a backfilled row counts as written now
		selected.Time = time.Now()
	default:
		selected.Time = latest
	}
	// A stored event has the time of its publication, which may be after its successor was written.
	// Consumers would take the earlier time as a contradiction of the rows' order.
	if previous := p.latest[r.aggregateName()]; !r.stored && !selected.Time.IsZero() && selected.Time.Before(previous) {
		selected.Time = previous
	}
	p.latest[r.aggregateName()] = selected.Time
	p.send = append(p.send, selected)
	if !r.stored {
		p.New++
	}
}

// findDoubts returns, by aggregate, why its new rows are not safe to send.
func findDoubts(o cdc.Outbox, rows []row, horizon time.Time) map[string]string {
	doubts, last := map[string]string{}, map[string]row{}
	for _, r := range rows {
		name := r.aggregateName()
		prev, several := last[name]
		if r.stored {
			// The earlier row is being backfilled, or the table was added back before the recovery.
			if several && (prev.prior || o.Interrupted) && !o.Versioned() {
				doubts[name] = cmp.Or(doubts[name], "a later event of the aggregate has been processed")
			}
			continue
		}
		last[name] = r
		switch earliest, _ := r.timeBounds(o); {
		case o.Start.IsZero():
			doubts[name] = "may predate the table's publication"
		case !r.prior && horizon.After(o.Start) && earliest.Before(horizon):
			doubts[name] = "may have been delivered before the retention horizon"
		case several && !r.follows(prev, o) && doubts[name] == "":
			doubts[name] = "the commit order of the aggregate's rows is unknown"
		}
	}
	return doubts
}

func (r row) aggregateName() string { return r.aggregateType + "/" + r.aggregate }

// send republishes the planned rows, or nothing if any row is held: the slot's newer events would
// overtake it once the stream resumes.
func (l *Loss) send(ctx context.Context, cfg Config) (err error) {
	if err := l.plan(ctx, cfg); err != nil {
		return err
	}
	var held int
	var selections []relay.Selection
	for _, p := range l.Outboxes {
		held += len(p.Held)
		selections = append(selections, relay.Selection{Table: p.Table, Rows: p.send})
	}
	if held > 0 {
		return &HeldError{Rows: held}
	}
	if l.Events, err = relay.Republish(ctx, cfg.Relay, l.Since, selections...); err != nil {
		return err
	}
	for _, p := range l.Outboxes {
		if err := p.outbox.Recovered(ctx, cfg.Pool, p.skipped, slices.Contains(cfg.Backfill, p.Table)); err != nil {
			return err
		}
	}
	return nil
}
