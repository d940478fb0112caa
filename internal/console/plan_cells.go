package console

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/wording"
)

// planCell is what a plan does to one or more steps of an order at a destination.
type planCell struct {
	Text string
	// Caution marks what an operator might not expect.
	Caution bool
	Times   int
}

// planColumn is a destination in a plan.
type planColumn struct {
	Destination string
	Calls       []callCount // by noun
}

// callCount counts a plan's calls.
type callCount struct {
	Noun   string
	Number int
	// AtMost is set if some calls depend on the result of a lookup.
	AtMost bool
	// Later counts those of the calls that wait for a blocked step.
	Later int
}

func (c *callCount) add(step bulk.PlannedStep) {
	c.Number++
	c.AtMost = c.AtMost || step.Effect == bulk.InDoubt || step.Effect == bulk.UndoInDoubt
	if step.Effect == bulk.UndoLater {
		c.Later++
	}
}

func (c callCount) String() string {
	text := wording.Quantity(c.Number, c.Noun)
	if c.AtMost {
		text = "Up to " + text
	}
	if c.Later > 0 {
		text += " (" + wording.Number(c.Later) + " later)"
	}
	return text
}

// callsOf returns the nouns of the calls that a step may send, in order.
func (t *planTable) callsOf(step bulk.PlannedStep) []string {
	do := t.labels[step.Destination].DoNoun()
	undo := t.labels[step.Destination].UndoNoun()
	switch step.Effect {
	case bulk.Call, bulk.Repeat, bulk.InDoubt:
		return []string{do}
	case bulk.Undo, bulk.UndoLater, bulk.UndoInDoubt:
		return []string{undo}
	case bulk.UndoAndDo:
		return []string{undo, do}
	case bulk.AlreadyDone, bulk.Reclassify, bulk.Manual, bulk.Record, bulk.Skip, bulk.Unchanged, bulk.StaysInDoubt, bulk.StaysInEffect,
		bulk.MayStay:
	}
	return nil
}

// addColumns adds the destinations in the order of their first steps, and counts their calls.
func (t *planTable) addColumns() {
	for _, order := range t.Plan.Aggregates {
		for _, step := range order.Steps {
			if step.Destination == "" || len(order.Sagas) == 0 {
				continue
			}
			at := slices.IndexFunc(t.Columns, func(c planColumn) bool { return c.Destination == step.Destination })
			if at < 0 {
				at = len(t.Columns)
				t.Columns = append(t.Columns, planColumn{Destination: step.Destination})
			}
			for _, noun := range t.callsOf(step) {
				t.Columns[at].count(noun, step)
				t.Calls.add(step)
			}
		}
	}
}

func (c *planColumn) count(noun string, step bulk.PlannedStep) {
	at := slices.IndexFunc(c.Calls, func(count callCount) bool { return count.Noun == noun })
	if at < 0 {
		at = len(c.Calls)
		c.Calls = append(c.Calls, callCount{Noun: noun})
	}
	c.Calls[at].add(step)
}

// Receivers returns the number of destinations that may be called.
func (t planTable) Receivers() int {
	n := 0
	for _, column := range t.Columns {
		if len(column.Calls) > 0 {
			n++
		}
	}
	return n
}

// cellsOf returns what an order's steps at a destination do.
func (t *planTable) cellsOf(order bulk.PlannedAggregate, destination string) []planCell {
	var cells []planCell
	for _, step := range order.Steps {
		if step.Destination != destination {
			continue
		}
		cell := t.cellOf(step)
		at := slices.IndexFunc(cells, func(c planCell) bool { return c.Text == cell.Text && c.Caution == cell.Caution })
		if at < 0 {
			at = len(cells)
			cells = append(cells, cell)
		}
		cells[at].Times++
	}
	return cells
}

func (t *planTable) cellOf(step bulk.PlannedStep) planCell {
	calls := strings.Join(t.callsOf(step), ", then ")
	switch step.Effect {
	case bulk.Call, bulk.Undo, bulk.UndoAndDo:
		return planCell{Text: wording.Capitalize(calls), Caution: step.Reason != ""}
	case bulk.Repeat:
		return planCell{Text: wording.Capitalize(calls) + " again", Caution: true}
	case bulk.UndoLater:
		return planCell{Text: wording.Capitalize(calls) + " later", Caution: true}
	case bulk.InDoubt, bulk.UndoInDoubt:
		return planCell{Text: "Check, then " + calls, Caution: true}
	case bulk.MayStay:
		return planCell{Text: "May stay in effect", Caution: true}
	case bulk.Reclassify:
		return planCell{Text: "Apply the new rules"}
	case bulk.Manual:
		return planCell{Text: "Left to you", Caution: true}
	case bulk.StaysInEffect:
		return planCell{Text: "Stays in effect", Caution: true}
	case bulk.Record:
		return planCell{Text: "Record"}
	case bulk.AlreadyDone:
		return planCell{Text: "Already sent"}
	case bulk.Unchanged, bulk.StaysInDoubt:
		return planCell{Text: wording.Capitalize(string(step.Effect))}
	case bulk.Skip:
	}
	return planCell{Text: "Skipped"}
}

// planNote explains the steps that have the same effect for the same reason.
type planNote struct {
	planCell
	Destination string
	Reason      string
	Subjects    string // the orders, or else the number of events
}

const reasonInDoubt = "the earlier request may have taken effect. Ebb looks it up or resends it under the same key, or else asks you"

// standardReasons explains the effects that need no reason of their own.
var standardReasons = map[bulk.Effect]string{
	bulk.InDoubt:     reasonInDoubt,
	bulk.UndoInDoubt: reasonInDoubt,
	bulk.Repeat:      "the earlier call cannot be undone, so it will take effect twice",
	bulk.AlreadyDone: "the destination has received these events before",
}

// addNotes explains every step that is not simply sent, including those of orders without a row.
func (t *planTable) addNotes() {
	orders := map[bulk.PlannedSteps][]string{}
	for _, order := range t.Plan.Aggregates {
		seen := map[bulk.PlannedSteps]bool{}
		for _, step := range order.Steps {
			group := step.Group()
			if !seen[group] {
				orders[group] = append(orders[group], order.AggregateID)
			}
			seen[group] = true
		}
	}
	for _, group := range t.Plan.Steps {
		note := planNote{
			Destination: group.Destination, Reason: cmp.Or(group.Reason, standardReasons[group.Effect]),
			Subjects: wording.Quantity(group.Steps, "event"),
		}
		if note.Reason == "" {
			continue
		}
		group.Steps = 0
		note.planCell = t.cellOf(bulk.PlannedStep{Destination: group.Destination, Effect: group.Effect, Reason: group.Reason})
		if ids := orders[group]; len(ids) > 0 {
			note.Subjects = summarizeNames(ids, len(ids))
		}
		t.Notes = append(t.Notes, note)
	}
}
