package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/sheet"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// PlannedRow is what a plan does with a row of an answer sheet.
type PlannedRow struct {
	// Line is 0 for a call in doubt that has no row.
	Line int `json:"line,omitempty"`
	// Aggregate is the type. If the row's question is not open, it is empty, and AggregateID is the row's own cell.
	Aggregate   string         `json:"source,omitempty"`
	AggregateID string         `json:"aggregateId,omitempty"`
	Answer      explain.Action `json:"answer,omitempty"`
	// Unused is why the plan does not record the answer.
	Unused string `json:"unused,omitempty"`
	// IsMistake reports whether the row is unused although it is neither blank nor out of date.
	IsMistake bool `json:"mistake,omitempty"`
	// Steps has the recorded step, and then the work that follows from it.
	Steps []PlannedStep `json:"steps,omitempty"`
}

// Key returns the key of the row's aggregate.
func (r PlannedRow) Key() sagastore.Key { return sagastore.Key{Type: r.Aggregate, ID: r.AggregateID} }

// rowRank orders the rows of a plan by how much they need an operator's attention.
type rowRank int

const (
	rankMistake rowRank = iota
	rankRefund
	rankCharge
	rankUndo
	rankCall
	rankRecord
	rankUnused
	rankMissing
)

func (r PlannedRow) rank(labels map[string]wording.Labels) rowRank {
	switch {
	case r.IsMistake:
		return rankMistake
	case r.Line == 0:
		return rankMissing
	case r.Unused != "":
		return rankUnused
	}
	rank := rankRecord
	for _, step := range r.Steps {
		movesMoney := labels[step.Destination].Effect != ""
		undoes := step.undoes() || step.Effect == UndoInDoubt
		calls := step.Effect == Call || step.Effect == InDoubt
		switch {
		case undoes && movesMoney:
			rank = min(rank, rankRefund)
		case calls && movesMoney:
			rank = min(rank, rankCharge)
		case undoes:
			rank = min(rank, rankUndo)
		case calls:
			rank = min(rank, rankCall)
		}
	}
	return rank
}

// listRows sets the rows and notes of a plan for a sheet. It returns sheet.ErrInvalid if a row was unreadable, or no question is open.
func (p *planner) listRows(ctx context.Context) error {
	var rows []PlannedRow
	unmatched := p.sheet.rowsByQuestion()
	for _, call := range p.calls {
		rows = append(rows, p.describeRows(call, unmatched[call.question()])...)
		delete(unmatched, call.question())
	}
	closed := 0
	for _, row := range p.sheet.Answers {
		if unmatched[row.Question] == nil {
			continue
		}
		planned := PlannedRow{Line: row.Line, AggregateID: row.AggregateID, Answer: row.Action}
		if sheet.IsQuestionID(row.Question) {
			planned.Unused = "its question is no longer open"
			closed++
		} else {
			planned.Unused = fmt.Sprintf("the question %.40q is unknown; copy it from a sheet that Ebb wrote", row.Question)
			planned.IsMistake = true
		}
		rows = append(rows, planned)
	}

	mistakes := p.sheet.mistakes(rows)
	if len(p.sheet.unreadable) > 0 || len(p.calls) == 0 && len(mistakes) > 0 {
		return &sheet.MistakesError{Mistakes: mistakes}
	}
	if len(p.calls) == 0 {
		return fmt.Errorf("%w: none of its questions is open; they have been answered, or their calls may have been sent since, "+
			"so start again with a new sheet", sheet.ErrInvalid)
	}
	if len(mistakes) > 0 {
		p.plan.Notes = append(p.plan.Notes, "Rows that are not used because of a mistake: "+wording.Number(len(mistakes))+".")
	}
	if closed > 0 {
		p.plan.Notes = append(p.plan.Notes, "Rows that are ignored, because their questions are no longer open: "+wording.Number(closed)+".")
	}

	labels, err := inspect.LabelsOf(ctx, p.cfg.Store.Definitions)
	if err != nil {
		return err
	}
	slices.SortStableFunc(rows, func(a, b PlannedRow) int {
		return cmp.Or(cmp.Compare(a.rank(labels), b.rank(labels)), cmp.Compare(a.Line, b.Line))
	})
	p.plan.Rows = rows
	return nil
}

// describeRows returns what the plan does with a call's rows. It returns a row without a line if there are none.
func (p *planner) describeRows(call doubtfulCall, rows []sheet.Answer) []PlannedRow {
	key := p.aggregates[call.Saga]
	planned := PlannedRow{Aggregate: key.Type, AggregateID: key.ID}
	steps := p.effects[call.SelectedStep]
	if p.skipped[call.SelectedStep] {
		planned.Unused = steps[0].Reason
		planned.IsMistake = len(rows) > 0 && !errors.Is(p.answers[call.SelectedStep].refusal, errBlank)
	} else {
		planned.Steps = steps
	}
	if len(rows) == 0 {
		return []PlannedRow{planned}
	}
	var described []PlannedRow
	for _, row := range rows {
		planned.Line = row.Line
		planned.Answer = row.Action
		described = append(described, planned)
	}
	return described
}

// mistakes returns those of the sheet's unreadable rows and of its planned ones, by line.
func (s *Sheet) mistakes(rows []PlannedRow) []sheet.Mistake {
	mistakes := slices.Clone(s.unreadable)
	for _, row := range rows {
		if row.IsMistake {
			mistakes = append(mistakes, sheet.Mistake{Line: row.Line, Reason: row.Unused})
		}
	}
	slices.SortStableFunc(mistakes, func(a, b sheet.Mistake) int { return cmp.Compare(a.Line, b.Line) })
	return mistakes
}
