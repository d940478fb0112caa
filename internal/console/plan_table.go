package console

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// maxPlanRows is the number of affected orders that a plan lists. It lists as many skipped ones.
const maxPlanRows = 25

// planTable is a plan as the templates "plan-totals" and "plan-table" show it. Its rows are bounded, but
// its counts and totals cover the whole plan.
type planTable struct {
	scope // of the listed orders
	Plan  bulk.Plan
	// Affected and Skipped count the orders that the plan changes, and those that it matches but leaves alone.
	Affected, Skipped int
	Columns           []planColumn
	Rows              []planRow
	Notes             []planNote
	// Totals are the amounts that the Transfer moves if there is one, and else the value of the affected orders.
	Totals   []bulk.Total
	Transfer bulk.Transfer
	Calls    callCount

	labels map[string]wording.Labels
}

// planRow is an order in a plan.
type planRow struct {
	bulk.PlannedAggregate
	Status wording.Status // empty if nothing has been sent for the order yet
	Cells  [][]planCell   // by column
	// Remark replaces the cells of an order that has none.
	Remark string
	// Totals is the order's share of the table's.
	Totals []bulk.Total
}

// newPlanTable returns the table of a plan. leftOut are orders that the user selected, but that the plan
// does not mention.
func (c *Console) newPlanTable(ctx context.Context, plan bulk.Plan, leftOut ...inspect.Summary) (planTable, error) {
	labels, err := inspect.LabelsOf(ctx, c.Store.Definitions)
	if err != nil {
		return planTable{}, err
	}
	t := planTable{Plan: plan, Totals: plan.Totals, labels: labels}
	t.scope, err = c.readScope(ctx, listedTypes(plan, leftOut)...)
	if err != nil {
		return t, err
	}
	t.Transfer, err = plan.Transfer(ctx, c.Pool, labels)
	if err != nil {
		return t, err
	}
	hasNoTotal := func(key sagastore.Key) bool { return !t.HasTotal(key.Type) }
	if slices.ContainsFunc(slices.Collect(maps.Keys(t.Transfer.Sagas)), hasNoTotal) {
		t.Transfer = bulk.Transfer{}
	}
	if t.Transfer.Noun != "" {
		t.Totals, err = inspect.Totals(ctx, c.Pool, slices.Concat(slices.Collect(maps.Values(t.Transfer.Sagas))...))
		if err != nil {
			return t, err
		}
	}
	t.addColumns()
	t.addRows(leftOut)
	t.addNotes()
	err = c.loadRowDetails(ctx, &t)
	return t, err
}

// listedTypes returns the aggregate type of each order that a table may list.
func listedTypes(plan bulk.Plan, leftOut []inspect.Summary) (types []string) {
	for _, order := range plan.Aggregates {
		types = append(types, order.Aggregate)
	}
	for _, order := range leftOut {
		types = append(types, order.Aggregate)
	}
	return types
}

// addRows lists the affected orders, and then the skipped ones.
func (t *planTable) addRows(leftOut []inspect.Summary) {
	var affected, skipped []bulk.PlannedAggregate
	for _, order := range t.Plan.Aggregates {
		if len(order.Sagas) > 0 {
			affected = append(affected, order)
		} else {
			skipped = append(skipped, order)
		}
	}
	for _, order := range leftOut {
		step := bulk.PlannedStep{Effect: t.Plan.LeftOut, Reason: whyLeftOut(t.Plan.Action, order)}
		skipped = append(skipped, bulk.PlannedAggregate{Aggregate: order.Aggregate, AggregateID: order.ID, Steps: []bulk.PlannedStep{step}})
	}
	t.Affected = len(affected)
	t.Skipped = len(skipped)
	for _, order := range affected[:min(len(affected), maxPlanRows)] {
		t.Rows = append(t.Rows, t.affectedRow(order))
	}
	for _, order := range skipped[:min(len(skipped), maxPlanRows)] {
		effect := t.cellOf(bulk.PlannedStep{Effect: t.Plan.LeftOut}).Text
		t.Rows = append(t.Rows, planRow{PlannedAggregate: order, Remark: effect + ": " + order.Steps[0].Reason})
	}
}

func whyLeftOut(action bulk.Action, order inspect.Summary) string {
	switch {
	case action != bulk.Cancel:
		return "nothing to " + action.Verb() + " with these filters"
	case order.Status == wording.Undone, order.Status == wording.PartlyUndone:
		return "already " + strings.ToLower(order.Status.Title())
	case order.State == saga.Failing.String(), order.State == saga.Compensating.String():
		return "already being undone"
	}
	return "nothing to cancel with these filters"
}

func (t *planTable) affectedRow(order bulk.PlannedAggregate) planRow {
	row := planRow{PlannedAggregate: order}
	if !slices.ContainsFunc(order.Steps, func(s bulk.PlannedStep) bool { return s.Destination != "" }) {
		row.Remark = "No calls" // a note has the reason
		return row
	}
	for _, column := range t.Columns {
		row.Cells = append(row.Cells, t.cellsOf(order, column.Destination))
	}
	return row
}

// loadRowDetails sets the rows' statuses and amounts.
func (c *Console) loadRowDetails(ctx context.Context, t *planTable) error {
	keys := make([]sagastore.Key, len(t.Rows))
	for i, row := range t.Rows {
		keys[i] = row.Key()
	}
	orders, err := inspect.Summaries(ctx, c.StatusConfig, keys)
	if err != nil {
		return err
	}
	summaries := summariesByKey(orders)
	for i := range t.Rows {
		row := &t.Rows[i]
		row.Status = summaries[row.Key()].Status
		sagas := row.Sagas
		if t.Transfer.Noun != "" {
			sagas = t.Transfer.Sagas[row.Key()]
		}
		if len(sagas) == 0 || !t.HasTotal(row.Aggregate) {
			continue
		}
		row.Totals, err = inspect.Totals(ctx, c.Pool, sagas)
		if err != nil {
			return err
		}
	}
	return nil
}

// Unlisted returns the number of affected orders without a row.
func (t planTable) Unlisted() int { return max(t.Affected-maxPlanRows, 0) }

// MoreSkipped reports whether some skipped orders have no row.
func (t planTable) MoreSkipped() bool { return t.Skipped > maxPlanRows }

// SkippedAs says what becomes of the orders that the plan leaves alone, as in "and 3 skipped".
func (t planTable) SkippedAs() string {
	switch t.Plan.LeftOut {
	case bulk.StaysInDoubt:
		return "left in doubt"
	case bulk.Unchanged:
		return "unchanged"
	default:
		return "skipped"
	}
}

// Span returns the number of columns between a row's status and its amount.
func (t planTable) Span() int { return max(len(t.Columns), 1) }

// AmountTitle says what the amounts are. It returns "" if the table has none.
func (t planTable) AmountTitle() string {
	return cmp.Or(wording.Capitalize(t.Transfer.Noun), t.TotalHeading())
}

// Duration returns the minimum duration under the rate limits, or "" if there is none.
func (t planTable) Duration() string {
	if t.Plan.Seconds == 0 {
		return ""
	}
	return wording.Duration(time.Duration(t.Plan.Seconds) * time.Second)
}

// HasStoredUndos reports whether a row has an undo request that is stored for later.
func (t planTable) HasStoredUndos() bool {
	return slices.ContainsFunc(t.Rows, func(row planRow) bool { return len(row.StoredUndos()) > 0 })
}

// HasUndos reports whether a row has an undo request to show.
func (t planTable) HasUndos() bool {
	return slices.ContainsFunc(t.Rows, func(row planRow) bool { return len(row.Undos()) > 0 })
}

// Amount completes the label of the button that confirms the plan, as in "worth 612.50 EUR" or "with
// 612.50 EUR in refunds". It returns "" if the plan affects no order that has a total.
func (t planTable) Amount() string {
	if t.Transfer.Noun == "" {
		return worth(t.Totals)
	}
	calls := wording.Plural(t.Transfer.Noun)
	if t.Totals[0].Currency == "" {
		return "with " + calls + " of unknown value"
	}
	return "with " + inspect.DescribeTotals(t.Totals) + " in " + calls
}

// worth completes a phrase about orders with their value, or returns "" if there are no orders.
func worth(totals []bulk.Total) string {
	switch {
	case len(totals) == 0:
		return ""
	case totals[0].Currency == "": // unknown amounts come last
		return "of unknown value"
	}
	return "worth " + inspect.DescribeTotals(totals)
}
