package republish

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype/zeronull"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Backfill describes the prior rows that an operator has asked for. It counts those that Ebb has no record of and that can
// cause calls, unless they are held.
type Backfill struct {
	// Since is the time of the oldest row to send, or zero for all rows.
	Since time.Time `json:"since,omitzero"`
	// Rows counts the rows, and Types counts them by event type. The type of a row that does not match the mapping is "".
	Rows  int            `json:"rows"`
	Types map[string]int `json:"eventTypes"`
	// Oldest and Newest are the times of the rows, or zero if none has a time.
	Oldest time.Time `json:"oldestAt,omitzero"`
	Newest time.Time `json:"newestAt,omitzero"`
	// Aggregates counts the aggregates of the rows. Divided counts those that also have rows from before Since.
	Aggregates int `json:"aggregates"`
	Divided    int `json:"dividedAggregates"`
}

// requestedBackfill returns the backfill that an operator has asked for, without counts, or nil. Only the gap tells,
// because the run that finishes a backfill may not be the one that began it.
func requestedBackfill(gaps cdc.Gaps) *Backfill {
	requests := gaps.Backfills()
	if len(requests) == 0 {
		return nil
	}
	return &Backfill{Since: requests.From(), Types: map[string]int{}}
}

// includes reports whether the backfill covers a prior row. A row without a time may be recent, so it does.
func (b *Backfill) includes(r row) bool {
	return r.Time.IsZero() || !r.Time.Before(b.Since)
}

// count adds the rows of one aggregate.
func (b *Backfill) count(rows []row) {
	before := b.Rows
	for _, r := range rows {
		if r.isBackfilled() && r.holdReason == "" {
			b.countRow(r)
		}
	}
	if b.Rows == before {
		return
	}
	b.Aggregates++
	if slices.ContainsFunc(rows, row.isLeftOut) {
		b.Divided++
	}
}

func (b *Backfill) countRow(r row) {
	b.Rows++
	b.Types[r.Type]++
	if r.Time.IsZero() {
		return
	}
	if b.Oldest.IsZero() || r.Time.Before(b.Oldest) {
		b.Oldest = r.Time.UTC()
	}
	if r.Time.After(b.Newest) {
		b.Newest = r.Time.UTC()
	}
}

// isBackfilled reports whether a planned row is sent only because of a backfill, and can cause calls.
func (r row) isBackfilled() bool { return r.Prior && !r.stored && !r.leftOut && !r.ignored }

func (r row) isLeftOut() bool { return r.leftOut }

const (
	reasonUndated = "has no time, so it may be older than the start of the backfill"
	reasonDivided = "the backfill leaves out a row of this aggregate (%s), which this one may repeat or be canceled by"
)

// findHoldReason returns why the start of the backfill makes the rows of one aggregate unsafe to send, or "".
//
// An aggregate may well continue across that time. For example, the service's own code has authorized a payment, and Ebb
// captures it. But consumers never see the rows that are left out, and so cannot protect against them.
func (b *Backfill) findHoldReason(rows []row, spec *sources.Spec) string {
	if b.Since.IsZero() {
		return ""
	}
	var leftOut []row
	sendsEarlierRow := false
	for _, r := range rows {
		switch {
		case r.leftOut && sendsEarlierRow: // the times contradict the order of the rows
			return fmt.Sprintf(reasonDivided, r.Type)
		case r.leftOut:
			leftOut = append(leftOut, r)
		case !r.isBackfilled():
		case r.Time.IsZero():
			return reasonUndated
		default:
			sendsEarlierRow = true
			if i := slices.IndexFunc(leftOut, func(earlier row) bool { return mayPreclude(earlier, r, spec) }); i >= 0 {
				return fmt.Sprintf(reasonDivided, leftOut[i].Type)
			}
		}
	}
	return ""
}

// mayPreclude reports whether consumers might make no calls for a row if they knew an earlier one of its aggregate.
func mayPreclude(earlier, r row, spec *sources.Spec) bool {
	rule := spec.UniqueBy[r.Type]
	mayRepeat := earlier.Type == r.Type && (rule.Once || !rule.Path.IsZero())
	return mayRepeat || slices.Contains(spec.CreatedBy, r.Type) || slices.Contains(spec.CanceledBy, earlier.Type)
}

// findPredecessors returns the other sources that have read the source's rows, and have had a destination for them.
func (s *sourceStream) findPredecessors(ctx context.Context) ([]sources.Predecessor, error) {
	versions, err := s.cfg.Store.Definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(s.cfg.Sources.Predecessors(s.spec), func(former sources.Predecessor) bool {
		return !slices.ContainsFunc(versions, func(v *sagastore.Version) bool {
			return v.Aggregate == former.Aggregate && !endpoint.IsTrial(v)
		})
	}), nil
}

// findPredecessorReason returns the reason to hold the rows of one aggregate if another source may have delivered one of
// them, or "". Consumers would not recognize the copy, because each source has its own events.
func (p *Plan) findPredecessorReason(rows []row) string {
	for _, former := range p.predecessors {
		for _, r := range rows {
			earliest, _ := r.timeBounds(p.outbox)
			if r.isBackfilled() && former.MayHaveRead(earliest) {
				return "source " + former.Aggregate + " has read this table, and may have delivered a row of this aggregate"
			}
		}
	}
	return ""
}

// mayBeBackfilledAndExpired reports whether an earlier backfill may have sent a prior row, whose event retention has deleted
// since. Such a row counts as prior again after a restore, because the journal has the backfill but not its rows.
func (p *Plan) mayBeBackfilledAndExpired(r row) bool {
	return r.Prior && slices.ContainsFunc(p.earlierBackfills, func(g cdc.Gap) bool {
		earlier := Backfill{Since: g.From}
		return earlier.includes(r) && p.horizon.After(g.FoundAt)
	})
}

// backfillWindow returns the window for a backfill from a given time, if nothing else requires a repair and the table's
// columns can select its rows.
func (s *sourceStream) backfillWindow() (_ Window, ok bool) {
	o := s.outbox
	b := requestedBackfill(o.Gaps)
	if b == nil || b.Since.IsZero() || o.StartBoundary == nil || o.MayBeCopy() || o.MayBeSnapshot() {
		return Window{}, false
	}
	others := slices.DeleteFunc(slices.Clone(o.Gaps), marksRun)
	if len(others) > len(o.Gaps.Backfills()) {
		return Window{}, false
	}
	fields := s.spec.Fields
	if fields.Key.Path != nil || o.Columns[fields.Time.Name] != "timestamptz" {
		return Window{}, false
	}
	return Window{Since: b.Since, boundary: o.StartBoundary, backfills: true}, true
}

// backfillSQL returns the condition for the rows of a [sourceStream.backfillWindow] that begins at $1. It selects whole
// aggregates, so that the plan sees the rows that are left out.
func (c *comparison) backfillSQL() string {
	spec := c.outbox.Spec
	key := "coalesce(" + pgx.Identifier{spec.Fields.Key.Name}.Sanitize() + "::text, '')"
	written := pgx.Identifier{spec.Fields.Time.Name}.Sanitize()
	return fmt.Sprintf("%[1]s IN (SELECT %[1]s FROM %[2]s WHERE %[3]s >= $1 OR %[3]s IS NULL OR %[4]s)",
		key, spec.Outbox.Identifier(), written, c.window.boundary.AfterSQL())
}

// datePriorRows lets a backfill tell the prior rows by their time if Ebb has no record of them. A corrected fields.key makes
// that record useless, and a restore may lose it.
func (s *sourceStream) datePriorRows(ctx context.Context, c *comparison) error {
	if !s.backfillsByTime() {
		return nil
	}
	_, err := c.db.Exec(ctx, `INSERT INTO pg_temp.prior_rows SELECT key FROM pg_temp.table_rows WHERE written_at < $1
		EXCEPT TABLE pg_temp.pending EXCEPT TABLE pg_temp.prior_rows`, s.firstAdded())
	if err != nil {
		return fmt.Errorf("select the rows that are older than the source: %w", err)
	}
	return nil
}

// backfillsByTime reports whether [sourceStream.datePriorRows] applies.
func (s *sourceStream) backfillsByTime() bool {
	return requestedBackfill(s.outbox.Gaps) != nil && s.outbox.Start.IsZero() && s.outbox.Dated()
}

// firstAdded returns when the source was first registered.
func (s *sourceStream) firstAdded() time.Time {
	return s.cfg.Sources.First(s.spec.Aggregate, func(*sources.Spec) bool { return true }).AppliedAt
}

// saveBackfill makes the prior rows that were sent ordinary ones, which later recoveries account for.
func (s *sourceStream) saveBackfill(ctx context.Context, tx pgx.Tx, b *Backfill) error {
	const compared = "SELECT key FROM pg_temp.table_rows JOIN pg_temp.prior_rows USING (key)"
	if s.backfillsByTime() {
		if err := s.outbox.AddPriorRows(ctx, tx, compared); err != nil {
			return err
		}
	}
	return s.outbox.RemovePriorRows(ctx, tx, compared+" WHERE coalesce(written_at >= $2, true)", zeronull.Timestamptz(b.Since))
}

// ValidateBackfill returns an error if Backfill names a source that is not among specs, or that keeps no rows.
func (c Config) ValidateBackfill(specs []*sources.Spec) error {
	for _, name := range c.Backfill {
		if !slices.ContainsFunc(specs, func(s *sources.Spec) bool { return s.Aggregate == name && s.HasStream() && !s.Outbox.RowsDeleted() }) {
			return fmt.Errorf("cannot send the rows of %s: it is not a recovered source whose table keeps its rows", name)
		}
	}
	return nil
}
