package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/parse/apierror"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// WholeEventSQL is saga.ReasonCode.ParksWholeEvent for the step t.
const WholeEventSQL = `t.reason_code IN ('` + string(saga.ReasonUncompared) + `', '` + string(saga.ReasonExtraCreate) + `', '` +
	string(saga.ReasonAfterPartialUndo) + `')`

// groupsSQL groups the steps that require operator action or keep failing, and the cancels that await a
// decision. Each group has an example: its oldest saga, preferring one in doubt, whose advice is more cautious.
// An extra create or an uncompared event stops at all destinations for one reason, so its group has no destination.
const groupsSQL = `WITH problems AS ( -- one branch per partial index
	SELECT '` + string(SagaParked) + `' AS kind, t.updated_at AS since, t.* FROM ebb.steps t WHERE state = 'PARKED'
	UNION ALL
	SELECT '` + string(SagaParked) + `', t.updated_at, t.* FROM ebb.sagas s JOIN ebb.steps t ON t.saga_id = s.id
	WHERE s.attention <> '' AND t.state <> 'PARKED' AND (t.conflict = 'open' OR t.state = 'EXPECTED' AND t.expect_by <= statement_timestamp())
	UNION ALL
	SELECT '` + string(SagaRetrying) + `', t.* FROM (` + retryingStepsSQL + `) t
)
SELECT t.kind, s.aggregate_type, CASE WHEN ` + WholeEventSQL + ` THEN '' ELSE t.destination END,
	t.direction, ` + codeSQL + `, ` + errorSQL + `, min(t.since),
	(array_agg(t.saga_id ORDER BY t.doubt <> '' DESC, t.since))[1], min(t.next_attempt_at) FILTER (WHERE t.state IN ('READY', 'RESOLVING')),
	count(*), array_remove(array_agg(DISTINCT ` + lookupErrorSQL + `), NULL)
FROM problems t JOIN ebb.sagas s ON s.id = t.saga_id GROUP BY 1, 2, 3, 4, 5, 6
UNION ALL
SELECT '` + string(SagaParked) + `', aggregate_type, '', '', '` + string(explain.CodeAfterPivot) + `', '', min(updated_at),
	(array_agg(id ORDER BY updated_at))[1], NULL, count(*), NULL
FROM ebb.sagas WHERE attention <> '' AND pending_decision <> '' GROUP BY 2
ORDER BY 2, 3, 4, 5, 6, 1 DESC`

// stepGroups reports the aggregates that require operator action, and those whose calls keep failing or
// stay in doubt. It omits those that one of the destinations' causes covers.
func stepGroups(ctx context.Context, cfg StatusConfig, causes []Finding) ([]Finding, error) {
	words, err := loadVocabulary(ctx, cfg.Store.Definitions)
	if err != nil {
		return nil, err
	}
	args := pgx.NamedArgs{"redacts_since": redactsSinceArg(words), "late": lateThreshold}
	rows, _ := cfg.Pool.Query(ctx, groupsSQL, args) // CollectRows returns the error
	groups, err := pgx.CollectRows(rows, scanGroup)
	if err != nil {
		return nil, fmt.Errorf("group blocked steps: %w", err)
	}
	groups = slices.DeleteFunc(groups, func(group Finding) bool {
		return slices.ContainsFunc(causes, func(c Finding) bool { return c.isProblem() && c.covers(group) })
	})
	for i := range groups {
		if err := groups[i].Impact.measure(ctx, cfg, words); err != nil {
			return nil, err
		}
	}
	if err := describeGroups(ctx, cfg, words, causes, groups); err != nil {
		return nil, err
	}
	// The others were resolved concurrently.
	return slices.DeleteFunc(groups, func(c Finding) bool { return c.Impact.Aggregates == 0 || c.Message == "" }), nil
}

// StoppedCauses returns the causes of the aggregates that need action, largest first.
func StoppedCauses(ctx context.Context, cfg StatusConfig) ([]Finding, error) {
	causes, err := Causes(ctx, cfg.Pool, cfg.Store.Definitions)
	if err != nil {
		return nil, err
	}
	causes = slices.DeleteFunc(causes, func(c Finding) bool { return c.Code != DestinationHeld })
	holds, err := waitingAggregates(ctx, cfg, causes)
	if err != nil {
		return nil, err
	}
	groups, err := stepGroups(ctx, cfg, causes)
	if err != nil {
		return nil, err
	}
	stopped := slices.DeleteFunc(append(holds, groups...), func(c Finding) bool { return c.Code == SagaRetrying || c.Impact.Aggregates == 0 })
	slices.SortStableFunc(stopped, func(x, y Finding) int { return cmp.Compare(y.Impact.Aggregates, x.Impact.Aggregates) })
	return stopped, nil
}

// scanGroup reads a row of groupsSQL.
func scanGroup(row pgx.CollectableRow) (Finding, error) {
	c := Finding{Impact: &Impact{}}
	var due *time.Time
	var lookupErrors []string
	f := &c.Impact.Filter
	err := row.Scan(&c.Code, &f.Source, &f.Destination, &f.Direction, &f.Code, &f.Error, &c.Since, (*[16]byte)(&c.Impact.example), &due,
		&c.Impact.Aggregates, &lookupErrors)
	if err != nil {
		return Finding{}, err
	}
	c.Impact.Source = f.Source
	c.Impact.Destination = f.Destination
	c.Since = c.Since.UTC()
	if due != nil {
		c.Impact.NextTry = due.UTC()
	}
	switch {
	case c.Code == SagaRetrying:
		f.Step = StepActive
		c.Impact.Approximate = c.Impact.Aggregates > maxMeasured
		if len(lookupErrors) > 0 {
			c.Impact.Diagnosis = "the lookup fails with " + wording.List(lookupErrors)
		}
	case f.Code != explain.CodeConflict && f.Code != explain.CodeNotConsumed && f.Code != explain.CodeAfterPivot:
		f.Step = StepParked
	}
	return c, nil
}

// covers reports whether the cause of a destination counts the steps of a group, and names their error if they have one.
func (f Finding) covers(group Finding) bool {
	switch {
	case f.Impact.Destination != group.Impact.Destination:
		return false
	case f.Code == DestinationHeld:
		return group.Impact.Filter.Code == saga.ReasonHeld
	case f.Impact.Filter.Direction != "" && f.Impact.Filter.Direction != group.Impact.Filter.Direction:
		return false
	case group.Code != SagaRetrying:
		return group.Impact.Filter.Code == explain.CodeNotConsumed
	case f.Code == DestinationPaused: // see addErrorsBeforePause
		return true
	}
	hasFailingLookup := group.Impact.Diagnosis != ""
	return !hasFailingLookup && namesError(f.Impact.outage, group.Impact.Filter)
}

// namesError reports whether an outage, which may be nil, names the error of the steps that a filter selects.
func namesError(outage *explain.Outage, steps Filter) bool {
	if outage == nil {
		return steps.Error == explain.NoError
	}
	// All of a handler's errors without a code share a name, but the message of a call says nothing about an undo.
	if apierror.IsQuote(outage.Failure.Name) && outage.Direction != steps.Direction {
		return false
	}
	return steps.Error == cmp.Or(explain.ErrorOf(outage.Failure), explain.NoError)
}

// describeGroups gives each group the headline and the advice of its example.
func describeGroups(ctx context.Context, cfg StatusConfig, words explain.Vocabulary, causes, groups []Finding) error {
	if len(groups) == 0 {
		return nil
	}
	ids := make([]saga.ID, len(groups))
	for i, c := range groups {
		ids[i] = c.Impact.example
	}
	examples, err := cfg.Store.Views.SagasByID(ctx, distinct(ids))
	if err != nil {
		return err
	}
	if err := explainWith(ctx, cfg.Pool, cfg.Store, causes, examples); err != nil {
		return err
	}
	for i := range groups {
		c := &groups[i]
		if j := slices.IndexFunc(examples, func(v sagastore.SagaView) bool { return v.ID == c.Impact.example }); j >= 0 {
			c.describeLike(examples[j], words.Labels[c.Impact.Destination])
		}
	}
	return nil
}

func distinct(ids []saga.ID) []saga.ID {
	slices.SortFunc(ids, func(x, y saga.ID) int { return slices.Compare(x[:], y[:]) })
	return slices.Compact(ids)
}

func (f *Finding) describeLike(v sagastore.SagaView, labels wording.Labels) {
	dir, _ := saga.ParseDirection(f.Impact.Filter.Direction)
	t := v.FindStep(f.Impact.Destination, dir)
	if f.Impact.Filter.Code.ParksWholeEvent() {
		t = explain.MostUrgentStep(v.Steps)
	}
	if t == nil {
		f.Headline = explain.AfterPivotHeadline
		f.Fix = v.Next.Fix
		f.describe()
		return
	}
	f.Headline = t.Headline
	if f.Code == SagaRetrying {
		f.Headline = explain.RetryingHeadline(*t, labels)
	}
	f.Headline = explain.ForGroup(f.Headline, f.Impact.Aggregates)
	f.Headline.Effect = "" // it differs between aggregates
	f.Impact.Reason = t.Reason
	quotesLookup := apierror.IsQuote(t.CodeArg) && t.Failure.Name != render.Mask
	switch {
	case f.Impact.Diagnosis == "":
		f.Impact.Diagnosis = explain.Diagnosis(t.Failure, t.Reason)
	case t.Code == saga.ReasonHandlerTimeout, t.Code == saga.ReasonHandlerPanicked, quotesLookup: // only the lookup's own error has the cause
		f.Impact.Diagnosis += "; " + t.Reason
	}
	switch {
	case f.Code == SagaRetrying:
		f.Fix = explain.RetryingAdvice(v, *t, labels)
	case f.Impact.Filter.Step == StepParked && f.Impact.Aggregates > 1:
		f.Fix = t.NextForAll
		f.Impact.BulkRetry = t.NextIsRetry
	default:
		f.Fix = t.Next.Fix
	}
	f.Impact.inDoubt = explain.HasUnknownOutcome(*t)
	f.offerSheet()
	f.describe()
}

// measure sets the aggregates that the filter selects, their amounts and the oldest of them. It does nothing if
// there are too many.
func (im *Impact) measure(ctx context.Context, cfg StatusConfig, words explain.Vocabulary) error {
	if im.Approximate {
		return nil
	}
	members, err := readMembers(ctx, cfg, Predicate{Filter: im.Filter, words: words})
	if err != nil {
		return err
	}
	im.setMembers(members)
	if len(members) == 0 {
		return nil
	}
	return im.setAmounts(ctx, cfg.Pool)
}
