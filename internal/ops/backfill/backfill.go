// Package backfill asks what becomes of the rows that a table had when its source was added.
//
// No stream delivers those rows. The service's own code may have handled them, or the service may have started too early and
// nothing has. Ebb cannot tell, so the [Question] stays open until an operator answers it: with a backfill, which package
// republish carries out, or with [Decline]. The stream runs meanwhile, because new orders do not depend on the answer.
//
// The question is derived from the source's versions, the gaps of its backfills and the audit log. All three are journaled,
// so a restore loses neither the question nor its answer. Package declined keeps what identifies the rows that stay unsent.
package backfill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/recovery/declined"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Question asks whether the rows from before a source need delivery.
type Question struct {
	// Added is the version that added the source to a table with rows. It is nil if those rows are accounted for.
	Added *sources.Version
	// RemovedAt is when the source was first removed since then, and ResumedAt when it was last added again. Both are zero
	// unless rows of that period are unaccounted for.
	RemovedAt, ResumedAt time.Time
	// Predecessors holds the other sources that may have delivered the rows that Added has counted.
	Predecessors []sources.Predecessor
	// DecidedAt is when an operator answered an earlier question about the same table, or zero.
	DecidedAt time.Time

	// firstAdded is when the source began to read its current table.
	firstAdded time.Time
}

// Open returns the question of a source, or nil if it has none or an operator has answered it.
func Open(ctx context.Context, db pgsession.Database, set sources.Set, source string) (*Question, error) {
	if find(set, source, time.Time{}) == nil {
		return nil, nil
	}
	answeredAt, err := AnsweredAt(ctx, db, source)
	if err != nil {
		return nil, err
	}
	return find(set, source, answeredAt), nil
}

// AnsweredAt returns when an operator last backfilled a source or declined to, or the zero time.
func AnsweredAt(ctx context.Context, db pgsession.Database, source string) (time.Time, error) {
	last, err := sagastore.LossAcceptedAt(ctx, db, "source", source)
	if err != nil {
		return time.Time{}, err
	}
	backfills, err := cdc.Backfills(ctx, db)
	if err != nil {
		return time.Time{}, err
	}
	for _, g := range backfills.Of(source) {
		if g.ClosedAt.After(last) {
			last = g.ClosedAt
		}
	}
	return last, nil
}

// find returns the question that the registrations of an active source have raised after a time, or nil.
func find(set sources.Set, source string, after time.Time) *Question {
	var q Question
	var previous *sources.Version
	for _, v := range set {
		if v.Aggregate != source {
			continue
		}
		switch {
		case previous != nil && !previous.Removed: // v changes or removes the source
		case previous == nil || !readSameTable(previous, v):
			q = Question{firstAdded: v.AppliedAt}
			if v.PriorRows > 0 && v.AppliedAt.After(after) {
				q.Added = v
			}
		case v.AppliedAt.After(after): // even an empty table may have had rows meanwhile
			q.RemovedAt = cmp.Or(q.RemovedAt, previous.AppliedAt)
			q.ResumedAt = v.AppliedAt
		}
		previous = v
	}
	if q.AskedAt().IsZero() || previous.Removed {
		return nil
	}
	if q.Added != nil {
		q.Predecessors = set.Predecessors(q.Added.Spec)
	}
	if after.After(q.firstAdded) {
		q.DecidedAt = after
	}
	return &q
}

func readSameTable(a, b *sources.Version) bool {
	return a.HasStream() && b.HasStream() && a.Outbox.Table == b.Outbox.Table
}

// AskedAt returns when the question was first raised.
func (q *Question) AskedAt() time.Time {
	if q.Added != nil {
		return q.Added.AppliedAt
	}
	return q.ResumedAt
}

// String describes the rows in clauses about the source.
func (q *Question) String() string {
	var clauses []string
	if v := q.Added; v != nil {
		clauses = append(clauses, fmt.Sprintf("table %s already had %s when the source was added at %s, %s",
			v.Outbox.Table, wording.Quantity(v.PriorRows, "row"), formatTime(v.AppliedAt), q.describeDelivery()))
		if !v.Fields.Aggregate.IsZero() {
			clauses = append(clauses, "some may belong to other aggregate types")
		}
	}
	if !q.ResumedAt.IsZero() {
		clauses = append(clauses,
			"it was removed and added again, so rows written until "+formatTime(q.ResumedAt)+" may not have been delivered")
	}
	if !q.DecidedAt.IsZero() {
		clauses = append(clauses, "an operator decided about the older rows at "+formatTime(q.DecidedAt))
	}
	return strings.Join(clauses, "; ")
}

// describeDelivery says what Ebb has done with the rows that Added has counted.
func (q *Question) describeDelivery() string {
	them := wording.Agree(q.Added.PriorRows, "it", "them")
	if len(q.Predecessors) == 0 {
		return "and Ebb has not delivered " + them
	}
	var readers []string
	for _, former := range q.Predecessors {
		if former.Until.IsZero() {
			readers = append(readers, "source "+former.Aggregate+" also reads that table")
		} else {
			readers = append(readers, "source "+former.Aggregate+" read that table until "+formatTime(former.Until))
		}
	}
	return "but " + wording.List(readers) + ", so Ebb may have delivered " + them
}

// Overrules reports whether a backfill from a time includes rows about which an operator has decided. The time is zero for
// all rows.
func (q *Question) Overrules(since time.Time) bool {
	return !q.DecidedAt.IsZero() && since.Before(q.firstAdded)
}

func formatTime(t time.Time) string { return t.UTC().Format(time.DateTime) + "Z" }

// Fix returns the question with its answers. table is the source's table as it is now.
func (q *Question) Fix(table cdc.Layout) suggest.Fix {
	const question = "Do those rows need delivery?"
	source := table.Spec.Aggregate
	none := suggest.BackfillNone(source).If("none does, as when your own code has handled them")
	all := suggest.BackfillAll(source)
	sendAll := all.If("every row of the table does, however old")
	switch {
	case table.Spec.Outbox.RowsDeleted():
		publish := suggest.Answer{If: "they do", Note: "have the service publish them again, and then answer that none does"}
		return suggest.Fix{Choice: suggest.Ask(question, publish, none)}
	case !table.Dated():
		return all.WithChoice(suggest.Ask(question, none, sendAll))
	case q.Added == nil:
		missed := suggest.BackfillSince(source, q.missedSince())
		return missed.WithChoice(suggest.Ask(question, missed.If("they do"), none))
	}
	sendRecent := suggest.BackfillSince(source, time.Time{}).If("those since some time do, as when the service started too early")
	return all.WithChoice(suggest.Ask(question, none, sendRecent, sendAll))
}

// longestTransaction is how long before a source's removal a row may have been written without being streamed.
const longestTransaction = time.Hour

// missedSince returns the earliest time of a row that the removal may have kept from being streamed. It is a whole second, and
// never before the table was first streamed.
func (q *Question) missedSince() time.Time {
	times := []time.Time{q.firstAdded.Add(time.Second), q.RemovedAt.Add(-longestTransaction)}
	return slices.MaxFunc(times, time.Time.Compare).Truncate(time.Second)
}

// ErrUnfinished means that a backfill has begun, and may have sent some of its rows.
var ErrUnfinished = errors.New("a backfill is unfinished")

// Decline answers that none of the rows needs delivery, and keeps their unique_by values. It reports whether the question was
// open.
func Decline(ctx context.Context, cfg declined.Config, source string, by sagastore.Action) (bool, error) {
	db := cfg.Pool
	gaps, err := cdc.OpenGaps(ctx, db)
	if err != nil {
		return false, err
	}
	if len(gaps.Of(source).Backfills()) > 0 {
		return false, fmt.Errorf("%w, and may have sent some rows; run %s to finish it", ErrUnfinished, suggest.Recover(source).Code())
	}
	set, err := sources.Load(ctx, db)
	if err != nil {
		return false, err
	}
	q, err := Open(ctx, db, set, source)
	if err != nil {
		return false, err
	}
	if q == nil {
		return false, nil
	}
	if err := declined.Keep(ctx, cfg, source); err != nil {
		return false, err
	}
	return true, sagastore.AcceptLoss(ctx, db, "source", source, by)
}

// KeepDeclined keeps the unique_by values of the rows that an operator has declined, under the source's current file. It does
// nothing while the source's question is open, because the service may write the rows again in order to have them delivered.
func KeepDeclined(ctx context.Context, cfg declined.Config, source string) error {
	set, err := cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return err
	}
	if !set.MayHaveEarlierRows(source) {
		return nil
	}
	answeredAt, err := AnsweredAt(ctx, cfg.Pool, source)
	if err != nil {
		return err
	}
	if answeredAt.IsZero() || find(set, source, answeredAt) != nil {
		return nil
	}
	return declined.Keep(ctx, cfg, source)
}

// Warnings returns the warning for the open question of a source, if it has one.
func Warnings(ctx context.Context, db pgsession.Database, source string) []string {
	set, err := sources.Load(ctx, db)
	if err != nil {
		return uncheckedWarning(err)
	}
	q, err := Open(ctx, db, set, source)
	if err != nil {
		return uncheckedWarning(err)
	}
	if q == nil {
		return nil
	}
	return []string{q.String() + "; see `ebb status`, which asks whether those rows need delivery"}
}

func uncheckedWarning(err error) []string {
	return []string{fmt.Sprintf("failed to look for rows from before the source (%s); see `ebb status`", err)}
}
