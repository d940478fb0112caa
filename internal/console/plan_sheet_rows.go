package console

import (
	"context"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// sheetPlanView is the preview of an answer sheet. It lists every row, because each has its own answer.
type sheetPlanView struct {
	planView
	SheetRows []sheetRow
}

// sheetRow is a row of the template "sheet-rows".
type sheetRow struct {
	bulk.PlannedRow
	Effects []sheetEffect
	// Order is zero unless the plan records the row's answer.
	Order inspect.Summary
}

// sheetEffect is what an answer does to one step.
type sheetEffect struct {
	planCell
	Step bulk.PlannedStep
}

// sheetRows returns the rows of a table whose plan is for an answer sheet.
func (c *Console) sheetRows(ctx context.Context, t *planTable) ([]sheetRow, error) {
	var keys []sagastore.Key
	for _, row := range t.Plan.Rows {
		if row.Unused == "" {
			keys = append(keys, row.Key())
		}
	}
	orders, err := inspect.Summaries(ctx, c.StatusConfig, keys)
	if err != nil {
		return nil, err
	}
	summaries := summariesByKey(orders)
	rows := make([]sheetRow, len(t.Plan.Rows))
	for i, row := range t.Plan.Rows {
		rows[i] = sheetRow{PlannedRow: row, Order: summaries[row.Key()]}
		for _, step := range row.Steps {
			rows[i].Effects = append(rows[i].Effects, sheetEffect{t.cellOf(step), step})
		}
	}
	return rows, nil
}
