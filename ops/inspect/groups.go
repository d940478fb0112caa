package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// doubtThreshold is how long after its first attempt a call in doubt is reported. A resend or
// lookup normally resolves it within seconds.
const doubtThreshold = "1 min"

// doubtStepsSQL selects the steps that Ebb has been trying to resolve for longer than doubtThreshold. It has
// one branch per partial index.
const doubtStepsSQL = `SELECT * FROM (
	SELECT * FROM ebb.steps WHERE state IN ('READY', 'RESOLVING') UNION ALL SELECT * FROM ebb.steps WHERE state = 'CALLING'
) t WHERE doubt <> '' AND response_kind NOT IN ('polled', 'awaited')
	AND first_attempt_at < statement_timestamp() - interval '` + doubtThreshold + `'`

// WholeEventSQL is saga.ReasonCode.ParksWholeEvent for the step t.
const WholeEventSQL = `t.reason_code IN ('` + string(saga.ReasonUncompared) + `', '` + string(saga.ReasonExtraCreate) + `')`

// groupsSQL groups the steps that require operator action or stay in doubt, and the cancels that await a
// decision. Each group has an example: its oldest saga, preferring one in doubt, whose advice is more cautious.
// An extra create or an uncompared event stops at all destinations for one reason, so its group has no destination.
const groupsSQL = `WITH problems AS ( -- one branch per partial index
	SELECT '` + string(Decision) + `' AS kind, t.updated_at AS since, t.* FROM ebb.steps t WHERE state = 'PARKED'
	UNION ALL
	SELECT '` + string(Decision) + `', t.updated_at, t.* FROM ebb.sagas s JOIN ebb.steps t ON t.saga_id = s.id
	WHERE s.attention <> '' AND t.state <> 'PARKED' AND (t.conflict = 'open' OR t.state = 'EXPECTED' AND t.expect_by <= statement_timestamp())
	UNION ALL
	SELECT '` + string(InDoubt) + `', t.first_attempt_at, t.* FROM (` + doubtStepsSQL + `) t
)
SELECT t.kind, s.aggregate_type, CASE WHEN ` + WholeEventSQL + ` THEN '' ELSE t.destination END,
	t.direction, ` + codeSQL + `, ` + errorSQL + `, min(t.since),
	(array_agg(t.saga_id ORDER BY t.doubt <> '' DESC, t.since))[1], min(t.next_attempt_at) FILTER (WHERE t.state IN ('READY', 'RESOLVING'))
FROM problems t JOIN ebb.sagas s ON s.id = t.saga_id GROUP BY 1, 2, 3, 4, 5, 6
UNION ALL
SELECT '` + string(Decision) + `', aggregate_type, '', '', '` + string(CodeAfterPivot) + `', '', min(updated_at),
	(array_agg(id ORDER BY updated_at))[1], NULL
FROM ebb.sagas WHERE attention <> '' AND pending_decision <> '' GROUP BY 2
ORDER BY 2, 3, 4, 5, 6, 1`

// stepGroups reports the aggregates that require operator action, and those whose calls stay in doubt although
// their destination is working. It omits those that one of the destinations' causes counts.
func stepGroups(ctx context.Context, cfg StatusConfig, causes []Cause) ([]Cause, error) {
	words, err := loadVocabulary(ctx, cfg.Store)
	if err != nil {
		return nil, err
	}
	args := pgx.NamedArgs{"redacts_since": words.redactsSinceArg()}
	rows, _ := cfg.Pool.Query(ctx, groupsSQL, args) // CollectRows returns the error
	groups, err := pgx.CollectRows(rows, scanGroup)
	if err != nil {
		return nil, fmt.Errorf("group blocked steps: %w", err)
	}
	groups = slices.DeleteFunc(groups, func(group Cause) bool {
		return slices.ContainsFunc(causes, func(c Cause) bool { return c.isProblem() && c.covers(group) })
	})
	for i := range groups {
		if err := groups[i].measure(ctx, cfg, words); err != nil {
			return nil, err
		}
	}
	if err := describeGroups(ctx, cfg, causes, groups); err != nil {
		return nil, err
	}
	// The others were resolved concurrently.
	return slices.DeleteFunc(groups, func(c Cause) bool { return c.Aggregates == 0 || c.What == "" }), nil
}

// StoppedCauses returns the causes of the aggregates that need action, largest first.
func StoppedCauses(ctx context.Context, cfg StatusConfig) ([]Cause, error) {
	causes, err := Causes(ctx, cfg.Pool, cfg.Store)
	if err != nil {
		return nil, err
	}
	causes = slices.DeleteFunc(causes, func(c Cause) bool { return c.Kind != Held })
	holds, err := waitingAggregates(ctx, cfg, causes)
	if err != nil {
		return nil, err
	}
	groups, err := stepGroups(ctx, cfg, causes)
	if err != nil {
		return nil, err
	}
	stopped := slices.DeleteFunc(append(holds, groups...), func(c Cause) bool { return c.Kind == InDoubt || c.Aggregates == 0 })
	slices.SortStableFunc(stopped, func(x, y Cause) int { return cmp.Compare(y.Aggregates, x.Aggregates) })
	return stopped, nil
}

// scanGroup reads a row of groupsSQL.
func scanGroup(row pgx.CollectableRow) (Cause, error) {
	var c Cause
	var due *time.Time
	f := &c.Filter
	err := row.Scan(&c.Kind, &f.Source, &f.Destination, &f.Direction, &f.Code, &f.Error, &c.Since, (*[16]byte)(&c.example), &due)
	if err != nil {
		return Cause{}, err
	}
	c.Source = f.Source
	c.Destination = f.Destination
	c.Since = c.Since.UTC()
	if due != nil {
		c.NextTry = due.UTC()
	}
	switch {
	case c.Kind == InDoubt:
		f.Step = StepActive
	case f.Code != CodeConflict && f.Code != CodeNotConsumed && f.Code != CodeAfterPivot:
		f.Step = StepParked
	}
	return c, nil
}

// covers reports whether the cause of a destination counts the steps of a group.
func (c Cause) covers(group Cause) bool {
	switch {
	case c.Destination != group.Destination:
		return false
	case c.Kind == Held:
		return group.Filter.Code == saga.ReasonHeld
	}
	return c.Filter.Step == StepActive && (group.Kind == InDoubt || group.Filter.Code == CodeNotConsumed)
}

// describeGroups gives each group the headline and the advice of its example.
func describeGroups(ctx context.Context, cfg StatusConfig, causes, groups []Cause) error {
	if len(groups) == 0 {
		return nil
	}
	ids := make([]saga.ID, len(groups))
	for i, c := range groups {
		ids[i] = c.example
	}
	examples, err := cfg.Store.SagasByID(ctx, distinct(ids))
	if err != nil {
		return err
	}
	if err := explain(ctx, cfg.Pool, cfg.Store, causes, examples); err != nil {
		return err
	}
	for i := range groups {
		c := &groups[i]
		if j := slices.IndexFunc(examples, func(v sagastore.SagaView) bool { return v.ID == c.example.String() }); j >= 0 {
			c.describeLike(examples[j])
		}
	}
	return nil
}

func distinct(ids []saga.ID) []saga.ID {
	slices.SortFunc(ids, func(x, y saga.ID) int { return slices.Compare(x[:], y[:]) })
	return slices.Compact(ids)
}

func (c *Cause) describeLike(v sagastore.SagaView) {
	dir, _ := saga.ParseDirection(c.Filter.Direction)
	t := findStep(v.Steps, c.Destination, dir)
	if c.Filter.Code.ParksWholeEvent() {
		t = decidingStep(v.Steps)
	}
	if t == nil {
		c.Headline = afterPivotHeadline
		c.Next = v.Next
		c.describe()
		return
	}
	c.Headline = t.Headline
	c.Headline.Effect = "" // it differs between aggregates
	c.Reason = t.Reason
	c.Diagnosis = diagnosis(t.Failure, t.Reason)
	switch {
	case c.Kind == InDoubt && t.Code == saga.ReasonUnmatched:
		c.Next = suggest.Retry(v.ID, c.Destination).String() + afterRuleHint
	case c.Kind == InDoubt:
		c.Next = suggest.Why(v.ID).String() + " # Ebb keeps trying, and asks for a decision if that does not help"
	case c.Filter.Step == StepParked && c.Aggregates > 1:
		c.Next = t.NextForAll
		c.BulkRetry = t.NextIsRetry
	default:
		c.Next = t.Next
	}
	c.describe()
}

// measure sets the aggregates that c.Filter selects, their amounts and the oldest of them.
func (c *Cause) measure(ctx context.Context, cfg StatusConfig, words vocabulary) error {
	members, err := readMembers(ctx, cfg, Predicate{Filter: c.Filter, words: words})
	if err != nil {
		return err
	}
	c.setMembers(members)
	if len(members) == 0 {
		return nil
	}
	return c.setAmounts(ctx, cfg.Pool)
}
